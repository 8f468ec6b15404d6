import ClusterConfig
import Posix
import Supervision

/// The files that a user edits, as they are at one moment. What cannot be read is left out.
package struct SourceTree {
    package static let maxFiles = 50_000
    private static let maxDepth = 32

    package private(set) var files: [String: FileInfo] = [:]
    /// The folders in which a change of these files shows.
    package private(set) var folders: Set<String> = []
    /// What the listing has shown about the files.
    package var evidence: [String: FileEvidence] = [:]
    /// Whether a listing was given up before its end.
    var wasAbandoned = false

    package init() {}

    /// Lists the files that the key `sources` names.
    package init(_ patterns: SourcePatterns) {
        for base in patterns.bases {
            if (try? FileInfo(at: base, followingLinks: true))?.kind == .folder {
                walk(base) { path, info in
                    info.kind == .folder
                        ? !patterns.rulesOut(path, foundIn: base) : patterns.includes(path, foundIn: base) == true
                }
            } else if patterns.includes(base, foundIn: File.split(base).folder) == true {
                add(base, below: base)
            }
        }
        evidence = files.mapValues { _ in .declared }
    }

    /// Whether files were left out, because there are too many or the listing took too long.
    package var isCut: Bool { wasAbandoned || max(files.count, folders.count, evidence.count) >= Self.maxFiles }

    /// False for the folders of nodes, of the supervisor, and of tools.
    static func mayHoldSources(_ path: String) -> Bool {
        let (parent, name) = File.split(path)
        guard NodeName(text: name) != nil else {
            return !([".git", ".supervisor", Layout.failedRunsName] + DependencyFolder.certainNames).contains(name)
        }
        // `conf/node-1` is the user's.
        return ["\(path)/\(NodeTemplate.idFile)", "\(parent)/.supervisor"].allSatisfy { (try? FileInfo(at: $0)) == nil }
    }

    /// Returns the paths that are new, changed or gone since an earlier moment.
    package func changes(since earlier: SourceTree) -> Set<String> {
        let gone = earlier.files.keys.filter { files[$0] == nil }
        return Set(gone + files.filter { earlier.files[$0] != $1 }.keys)
    }

    /// Whether any of these files differs on the disk from what it was at this moment.
    package func hasChanged(again paths: Set<String>) -> Bool {
        paths.contains { files[$0] != (try? FileInfo(at: $0, followingLinks: true)) }
    }

    /// Adds one file, which need not exist, or the names in one folder.
    ///
    /// - Parameter directory: the top folder to watch. A build may replace any folder between it and the path.
    package mutating func add(_ path: String, below directory: String) {
        add(path, try? FileInfo(at: path, followingLinks: true), below: directory)
    }

    mutating func add(_ path: String, _ info: FileInfo?, below directory: String) {
        files[path] = info
        var folder = info?.kind == .folder ? path : File.split(path).folder
        while folders.insert(folder).inserted, folder.isBelow(directory) { folder = File.split(folder).folder }
    }

    /// - Parameter isNode: true if node-1 runs in the template's folder, and so may write its data there.
    package mutating func addTemplate(at root: String, isNode: Bool, below directory: String) {
        add(root, below: directory)
        files[root] = nil
        walk(root) { path, info in
            !NodeTemplate.isWrittenByNodes(File.split(path).name)
                && (info.kind == .folder || !isNode || NameHint(path).isHandWritten
                    || FileKind.isCode(path, mode: info.mode))
        }
    }

    package mutating func merge(_ other: SourceTree) {
        files.merge(other.files) { _, new in new }
        folders.formUnion(other.folders)
        evidence.merge(other.evidence) { $0.union($1) }
        wasAbandoned = wasAbandoned || other.wasAbandoned
    }

    /// Follows symbolic links, except those that lead back to a folder above.
    private mutating func walk(_ folder: String, above: [String] = [], isWanted: (_ path: String, FileInfo) -> Bool) {
        guard above.count < Self.maxDepth, let real = try? Directory.canonicalPath(folder),
            !above.contains(where: { $0.isWithin(real) }), let names = try? Directory.list(folder),
            above.isEmpty || !DependencyFolder.isMarked(entries: names)
        else { return }
        folders.insert(folder)
        for name in names where !isCut && NameHint(name) != .litter {
            let path = Directory.path(of: name, in: folder)
            guard let info = try? FileInfo(at: path, followingLinks: true), isWanted(path, info) else { continue }
            if info.kind == .folder, Self.mayHoldSources(path) { walk(path, above: above + [real], isWanted: isWanted) }
            if info.kind == .regular { files[path] = info }
        }
    }
}
