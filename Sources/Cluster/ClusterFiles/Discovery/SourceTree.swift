import ClusterConfig
import Posix

/// The files that a user edits, as they are at one moment. What cannot be read is left out.
package struct SourceTree {
    package static let maxFiles = 20_000
    private static let maxDepth = 32
    /// The endings of what programs and compilers write.
    private static let outputEndings: Set<Substring> = [
        "log", "out", "pid", "sock", "tmp", "db", "sqlite", "sqlite3", "db-wal", "db-shm", "db-journal", "wal", "rdb",
        "aof",
        "o", "a", "d", "so", "class", "jar", "pyc", "gcda", "tsbuildinfo",
    ]
    /// What builds read, besides code and settings.
    private static let buildEndings: Set<Substring> = [
        "cc", "cxx", "hh", "s", "zig", "erl", "nim", "scala", "proto", "sql", "html", "css", "mod", "sum", "gradle",
        "kts",
        "cmake", "mk", "Makefile",
    ]

    package private(set) var files: [String: FileInfo] = [:]
    /// The folders in which a change of these files shows.
    package private(set) var folders: Set<String> = []

    package init() {}

    package var isFull: Bool { files.count >= Self.maxFiles }

    /// Whether a file's name suggests that a person has written it.
    package static func isHandWritten(_ path: String) -> Bool {
        let ending = File.split(path).name.split(separator: ".").last ?? ""
        return NodeTemplate.isCode(path) || NodeTemplate.isSettings(path) || buildEndings.contains(ending)
    }

    /// Whether a change of a file with this name is certainly no edit.
    package static func isOutput(_ name: String) -> Bool {
        NodeTemplate.isLitter(name) || NodeTemplate.isWrittenByNodes(name)
            || name.contains(".") && outputEndings.contains(name.split(separator: ".").last ?? "")
    }

    /// Returns the paths that are new, changed or gone since an earlier moment.
    package func changes(since earlier: SourceTree) -> Set<String> {
        Set(files.filter { earlier.files[$0.key] != $0.value }.keys).union(
            earlier.files.keys.filter { files[$0] == nil }
        )
    }

    /// Adds one file, which need not exist, or the names in one folder.
    ///
    /// - Parameter directory: the top folder to watch. A build may replace any folder between it and the path.
    package mutating func add(_ path: String, below directory: String) {
        files[path] = try? FileInfo(at: path, followingLinks: true)
        var folder = files[path]?.kind == .folder ? path : File.split(path).folder
        while folders.insert(folder).inserted, folder.isBelow(directory) { folder = File.split(folder).folder }
    }

    /// - Parameter isNode: true if node-1 runs in the template's folder, and so may write its data there.
    package mutating func addTemplate(at root: String, isNode: Bool, below directory: String) {
        add(root, below: directory)
        files[root] = nil
        walk(root, nil) { name, info in
            info.kind == .folder || !isNode || Self.isHandWritten(name) || info.mode & 0o111 != 0
        }
    }

    /// Adds what a build may read: not what git ignores, nor the nodes' folders, nor what looks like output.
    package mutating func addProject(at directory: String) {
        walk(directory, GitIgnore(above: directory)) { name, info in
            guard !name.hasPrefix("."), !Self.isOutput(name) else { return false }
            return info.kind != .folder || NodeName.number(ofName: name) == nil && name != Layout.failedRunsName
        }
    }

    private mutating func walk(
        _ folder: String,
        _ ignore: GitIgnore?,
        level: Int = 0,
        isWanted: (String, FileInfo) -> Bool
    ) {
        guard level < Self.maxDepth, let names = try? Directory.list(folder) else { return }
        // These mark a compiler's cache and a virtual environment.
        if level > 0, names.contains("CACHEDIR.TAG") || names.contains("pyvenv.cfg") { return }
        var ignore = ignore
        if names.contains(".gitignore") { ignore?.enter(folder) }
        folders.insert(folder)
        for name in names where !isFull && name != "node_modules" && name != ".git" && !NodeTemplate.isLitter(name) {
            let path = "\(folder)/\(name)"
            guard !NodeTemplate.isWrittenByNodes(name), let info = try? FileInfo(at: path, followingLinks: true),
                isWanted(name, info), ignore?.ignores(path, isFolder: info.kind == .folder) != true
            else { continue }
            if info.kind == .folder { walk(path, ignore, level: level + 1, isWanted: isWanted) }
            if info.kind == .regular { files[path] = info }
        }
    }
}
