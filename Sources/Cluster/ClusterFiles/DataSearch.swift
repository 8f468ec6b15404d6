import Basics
import ClusterConfig
import Posix

/// Looks for data that a node may find although its own folder is new.
///
/// A new folder does not prove that a store is empty. The store may work in a `directory`, or its command may name a
/// place such as `--dir ../data`, and both outlast `down`. We cannot know which files a program reads there, so the
/// search errs on the side of caution: any file may be data, unless its name says otherwise, or git could restore it.
package struct DataSearch {
    /// The search gives up after this many entries, and then reports the folder that it has reached.
    private static let maxEntries = 20_000
    private static let gitTimeout: Duration = .seconds(2)

    /// The files and folders of the project that are meant for the supervisor.
    private let ownPaths: [String]
    private let isWanted: (_ path: String) -> Bool
    private var entryCount = 0
    /// The place that is being searched, and its unchanged files. Git is asked only when a file looks like data.
    private var root = ""
    private var unchangedFiles: Set<String>?

    /// Returns a file outside the node's own folder that may hold the node's data; nil if there is none.
    ///
    /// - Parameter node: the node's settings, with the placeholders filled in.
    package static func firstFile(of node: NodeSettings, in layout: Layout) -> String? {
        var search = DataSearch(for: node, layout, isWanted: NameHint.couldBeData)
        return search.firstFile(inAnyOf: places(of: node, in: layout))
    }

    /// Returns an SQLite database that a job may write to by itself; nil if there is none. The other files that a job
    /// names are usually its input.
    package static func firstDatabase(of job: NodeSettings, in layout: Layout) -> String? {
        var search = DataSearch(for: job, layout, isWanted: NameHint.isDatabase)
        return search.firstFile(inAnyOf: places(of: job, in: layout)).flatMap { NameHint.isDatabase($0) ? $0 : nil }
    }

    /// Returns a file in the node's `directory` that may hold its data; nil if there is none.
    package static func firstFile(inDirectoryOf node: NodeSettings, in layout: Layout) -> String? {
        guard node.worksOutsideItsFolder(in: layout) else { return nil }
        var search = DataSearch(for: node, layout, isWanted: NameHint.couldBeData)
        return search.firstFile(in: Directory.resolved(node.workingPath(in: layout)))
    }

    private init(for node: NodeSettings, _ layout: Layout, isWanted: @escaping (String) -> Bool) {
        ownPaths = [layout.configFile, layout.path(of: "hunt"), layout.path(of: node.template)].map(File.normalised)
        self.isWanted = isWanted
    }

    private static func places(of node: NodeSettings, in layout: Layout) -> [String] {
        let named = NamedPaths(of: node, in: layout)
        let userData = UserData(around: layout)
        // The node's folder does not exist yet, so `..` has to be removed before links are followed.
        let resolved = named.relative.union(named.absolute).map { Directory.resolved(File.normalised($0)) }
        let paths = resolved.filter { path in
            let mayHoldData = path == layout.directory || userData.contains(path)
            return mayHoldData && !layout.isInNodeFolder(path) && !NameHint.isLog(path)
        }
        let directory = node.worksOutsideItsFolder(in: layout) ? [Directory.resolved(node.workingPath(in: layout))] : []
        return (directory + paths.sorted()).distinct
    }

    private mutating func firstFile(inAnyOf places: [String]) -> String? {
        for place in places {
            if let file = firstFile(in: place) { return file }
        }
        return nil
    }

    private mutating func firstFile(in place: String) -> String? {
        guard let info = try? FileInfo(at: place) else { return nil }
        root = info.kind == .folder ? place : File.split(place).folder
        unchangedFiles = nil
        return firstFile(at: place, info)
    }

    private mutating func firstFile(at path: String, _ info: FileInfo) -> String? {
        entryCount += 1
        if entryCount > Self.maxEntries { return File.split(path).folder }
        switch info.kind {
        case .special, .symbolicLink: return nil
        case .folder: return firstFile(below: path)
        case .regular:
            let isExecutable = info.mode & 0o111 != 0 && NameHint(path) != .output
            return info.sizeInBytes > 0 && !isExecutable && mayBeData(path) ? path : nil
        }
    }

    private mutating func firstFile(below folder: String) -> String? {
        // A folder that cannot be read belongs to a server with a user of its own.
        guard let names = try? Directory.list(folder) else { return folder }
        if SourceTree.isCache(names) { return nil }
        for path in names.sorted().map({ Directory.path(of: $0, in: folder) }) {
            guard SourceTree.mayHoldSources(path), !ownPaths.contains(path),
                let info = try? FileInfo(at: path, followingLinks: true)
            else { continue }
            if let file = firstFile(at: path, info) { return file }
        }
        return nil
    }

    private mutating func mayBeData(_ path: String) -> Bool {
        guard isWanted(path) else { return false }
        let unchanged =
            unchangedFiles ?? GitListing.unchangedFiles(in: root, until: MonotonicClock.now() + Self.gitTimeout)
        unchangedFiles = unchanged
        return !unchanged.contains(path)
    }
}
