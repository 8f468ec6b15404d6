import Posix

/// The files of a copy as they were before any node ran. It undoes what a life has changed outside the nodes' folders.
///
/// A copied file has the time of its original, so every write shows in its metadata, and an unchanged file costs one lstat.
package struct CopyBaseline {
    private struct Entry {
        let path: String
        var info: FileInfo
        var target: String?
        var children: [Entry] = []

        var files: [Entry] { info.kind == .regular ? [self] : children.flatMap(\.files) }
    }

    private let enclosure: Enclosure
    private let directory: String
    private var top: [Entry] = []
    /// Maps each file that differs from the snapshot to its saved copy.
    private var sources: [String: String] = [:]

    /// Looks at the files as they are now.
    package init(of enclosure: Enclosure, _ layout: Layout) throws(SystemCallError) {
        self.enclosure = enclosure
        directory = layout.directory
        top = try ([enclosure.mirror] + (enclosure.seal?.privateFolders ?? [])).map(scan)
    }

    /// Makes the present files the baseline. The snapshot stays as it is, because other copies share it.
    package mutating func keepChanges(copyingTo folder: String) throws(SystemCallError) {
        let before = Dictionary(top.flatMap(\.files).map { ($0.path, $0.info) }) { first, _ in first }
        top = try top.map(\.path).map(scan)
        for file in top.flatMap(\.files) where file.info != before[file.path] {
            let source = sources[file.path] ?? "\(folder)/\(sources.count)"
            try Directory.createParents(of: source)
            try File.setMode(of: folder, to: 0o700)
            try File.remove(source)
            try File.copy(file.path, to: source)
            sources[file.path] = source
        }
    }

    /// Deletes new files, and replaces changed and deleted ones by those of the snapshot. No process of the copy may run.
    package mutating func restore() throws(SystemCallError) {
        var entries = top
        for index in entries.indices { try restore(&entries[index]) }
        top = entries
    }

    private func scan(_ path: String) throws(SystemCallError) -> Entry {
        var entry = Entry(path: path, info: try FileInfo(at: path))
        if entry.info.kind == .symbolicLink { entry.target = try Directory.linkTarget(path) }
        if entry.info.kind == .folder {
            entry.children = try Directory.list(path).filter { !stays($0, in: path) }.map { "\(path)/\($0)" }.map(scan)
        }
        return entry
    }

    /// Whether an entry is left alone: the daemon renews it itself, or it is the cache of a compiler.
    private func stays(_ name: String, in folder: String) -> Bool {
        if folder == directory, CopyContents.isClustersOwn(name) || name == "cluster.yaml" { return true }
        // The tag is that of the Cache Directory Tagging Specification, which Cargo follows.
        return name == "__pycache__" || "\(folder)/\(name)" == enclosure.seal?.cacheFolder
            || DependencyFolder.isCache("\(folder)/\(name)")
    }

    private func restore(_ entry: inout Entry) throws(SystemCallError) {
        let found = try FileInfo.ifExists(at: entry.path)
        if entry.info.kind == .folder { return try restoreFolder(&entry, found) }
        if found == entry.info { return }
        // An unchanged folder may be read-only.
        Directory.makeWritable(File.split(entry.path).folder)
        try Tree.deleteAny(entry.path)
        if let target = entry.target {
            try Directory.createLink(entry.path, to: target)
        } else {
            let original = enclosure.snapshot + entry.path.dropFirst(enclosure.mirror.count)
            try File.copy(sources[entry.path] ?? original, to: entry.path)
        }
        entry.info = try FileInfo(at: entry.path)
    }

    private func restoreFolder(_ folder: inout Entry, _ found: FileInfo?) throws(SystemCallError) {
        let isChanged = found != folder.info
        if found?.kind != .folder {
            try File.remove(folder.path)
            try Directory.create(folder.path)
        } else if isChanged {
            let (path, known) = (folder.path, Set(folder.children.map(\.path)))
            try Tree.empty(path) { known.contains("\(path)/\($0)") || stays($0, in: path) }
        }
        // Skip the links of an unchanged folder: a link cannot change unless its folder does.
        for index in folder.children.indices where isChanged || folder.children[index].target == nil {
            try restore(&folder.children[index])
        }
        if !isChanged, try FileInfo(at: folder.path) == folder.info { return }
        try File.setMetadata(of: folder.path, like: folder.info)
        folder.info = try FileInfo(at: folder.path)
    }
}
