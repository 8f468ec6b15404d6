import Posix

/// Finds out when each of the project's sources has last changed. A file tells that itself, unless it has been deleted. So
/// the names are kept from one command to the next.
package struct KnownSourceFiles {
    private struct Entry {
        var deletedAt: Int64?
    }

    private static let limitInBytes = 64 << 20

    private let layout: Layout
    /// `down` deletes files with such names, in every release.
    private var path: String { "\(layout.stateFolder)/.sources.tmp" }

    package init(_ layout: Layout) {
        self.layout = layout
    }

    /// Whether an earlier command has saved the list of sources. Without that list, an update cannot detect deleted
    /// files.
    package var exists: Bool { (try? FileInfo(at: path)) != nil }

    /// Returns the sources that have changed or gone after a time, each with its time in milliseconds since 1970. Records
    /// the present names.
    package func update(to project: ProjectSources, findingChangesAfter start: Int64) throws(SystemCallError)
        -> [String: Int64]
    {
        let earlier = try read(below: project.root)
        var changes: [String: Int64] = [:]
        var entries: [String: Entry] = [:]
        let knownFolders = Set(Set(earlier.keys.map { File.split($0).folder }).flatMap(File.ancestry))
        for (path, info) in project.tree.files {
            // A file keeps its times when its folder is moved into the project.
            let isNew = earlier[path] == nil && !earlier.isEmpty
            let moved = isNew ? Array(File.ancestry(of: path).dropFirst().prefix { !knownFolders.contains($0) }) : []
            // A link changes when it is pointed elsewhere, and with the file that it leads to.
            let ownTimes = ([path] + moved).compactMap { FileInfo.changeMilliseconds(of: $0, followingLinks: false) }
            let time = ownTimes.reduce(info.changedMilliseconds, max)
            if time > start { changes[path] = time }
            // A moved file has to count as new again at the next update.
            if time <= start || moved.isEmpty { entries[path] = Entry() }
        }
        let unlisted = Set(earlier.keys).union(project.tracked).subtracting(project.tree.files.keys)
        for path in unlisted where (try? FileInfo(at: path)) == nil {
            // A deletion changes the nearest folder that is left.
            let folderTimes = File.ancestry(of: path).lazy.compactMap { FileInfo.changeMilliseconds(of: $0) }
            let time = earlier[path]?.deletedAt ?? folderTimes.first ?? 0
            if time > start { changes[path] = time }
            if time > start || project.tracked.contains(path) { entries[path] = Entry(deletedAt: time) }
        }
        try write(entries, below: project.root)
        return changes
    }

    /// Each entry is the time of the deletion, if any, then the path below the root with its leading slash, and a null byte.
    private func write(_ entries: [String: Entry], below root: String) throws(SystemCallError) {
        let rootLength = root == "/" ? 0 : root.utf8.count
        let texts = entries.map { "\($1.deletedAt?.description ?? "")\(Substring($0.utf8.dropFirst(rootLength)))\0" }
        try File.replace(path, with: Array(texts.joined().utf8), isDurable: false)
    }

    private func read(below root: String) throws(SystemCallError) -> [String: Entry] {
        var entries: [String: Entry] = [:]
        guard exists else { return entries }
        for entry in try File.read(path, limitInBytes: Self.limitInBytes).split(separator: 0) {
            let digits = entry.prefix { $0 != UInt8(ascii: "/") }
            let path = Directory.path(of: String(decoding: entry.dropFirst(digits.count + 1), as: UTF8.self), in: root)
            entries[path] = Entry(deletedAt: Int64(String(decoding: digits, as: UTF8.self)))
        }
        return entries
    }
}
