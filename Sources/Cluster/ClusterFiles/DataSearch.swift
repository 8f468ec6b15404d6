import Basics
import ClusterConfig
import Posix

/// Looks for data that a node may find although its own folder is new.
///
/// A database in a new node can still have old data. The data may be in the role's `directory`, behind a symbolic link
/// of the template, or at a path such as `--dir ../data`. `down` deletes none of these. We cannot know
/// which files a program reads in those places, so the search treats every file as possible data. The exceptions are
/// programs, files whose names show another purpose, and files that git could restore.
///
/// Many nodes often share one place, so a search remembers its results. Use a new search for each request.
package final class DataSearch {
    /// The search of one place gives up after this many entries, and then reports the folder that it has reached.
    private static let maxEntries = 20_000
    private static let gitTimeout: Duration = .seconds(2)

    private let layout: Layout
    private lazy var userData = UserData(around: layout)
    /// The result for each place that has been searched.
    private var results: [String: String?] = [:]
    /// The files that git could restore, by the folder in which git was asked.
    private var unchangedFiles: [String: Set<String>] = [:]

    package init(in layout: Layout) {
        self.layout = layout
    }

    /// Returns a file outside the node's own folder that may hold the node's data; nil if there is none.
    ///
    /// - Parameter node: the node's settings, with the placeholders filled in.
    package func firstFile(of node: NodeSettings) -> String? {
        let named = NamedPaths(of: node, in: layout)
        // Scripts and configuration files mention many files that a program only reads, so only their folders and
        // databases are searched.
        let mentioned = places(NamedPaths(inFilesOf: node, named: named, in: layout)).filter { path in
            NameHint.isDatabase(path) || (try? FileInfo(at: path))?.kind == .folder
        }
        for place in directory(of: node) + places(named) + mentioned {
            let result = results[place] ?? firstFile(in: place, of: node)
            results[place] = .some(result)
            if let result { return result }
        }
        return nil
    }

    private func directory(of node: NodeSettings) -> [String] {
        let directory = node.worksOutsideItsFolder(in: layout) ? [node.workingPath(in: layout)] : []
        return (directory + node.linkedFolders(in: layout)).map(Directory.resolved)
    }

    private func places(_ named: NamedPaths) -> [String] {
        named.existing.filter { path in
            let mayHoldData = path == layout.directory || NameHint.isDatabase(path) || userData.contains(path)
            return mayHoldData && !layout.isInNodeFolder(path) && !NameHint.isLog(path)
        }
    }

    /// Returns a file at or below a path that may hold a node's data; nil if there is none.
    package func firstFile(in place: String, of node: NodeSettings) -> String? {
        // These files and folders of the project are meant for the supervisor.
        let ignored = [layout.configFile, "hunt", node.template.folder].compactMap(\.self).map(layout.path).map(
            File.normalised
        )
        var pending = [place]
        var entryCount = 0
        while let path = pending.popLast() {
            entryCount += 1
            if entryCount > Self.maxEntries { return File.split(path).folder }
            guard let info = try? FileInfo(at: path, followingLinks: true) else { continue }
            if info.kind == .regular, info.sizeInBytes > 0, FileKind.couldBeData(path), !File.beginsLikeProgram(path) {
                if !isUnchangedInGit(path, below: path == place ? File.split(place).folder : place) { return path }
            }
            guard info.kind == .folder else { continue }
            // A folder that cannot be read belongs to a server that runs as another user.
            guard let names = try? Directory.list(path) else { return path }
            if DependencyFolder.isMarked(entries: names) { continue }
            let entries = names.sorted(by: >).map { Directory.path(of: $0, in: path) }
            pending += entries.filter { SourceTree.mayHoldSources($0) && !ignored.contains($0) }
        }
        return nil
    }

    private func isUnchangedInGit(_ path: String, below folder: String) -> Bool {
        let unchanged =
            unchangedFiles[folder]
            ?? GitListing.unchangedFiles(in: folder, until: MonotonicClock.now() + Self.gitTimeout)
        unchangedFiles[folder] = unchanged
        return unchanged.contains(path)
    }
}
