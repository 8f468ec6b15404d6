import Basics
import Posix

/// Finds out when each of the project's sources has last changed. A file tells that itself, unless it has been deleted. So
/// the names are kept from one command to the next.
package struct SourceRecord {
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
        let listed = Set(project.paths)
        var changes: [String: Int64] = [:]
        var deletions: [String: Int64] = [:]
        let knownFolders = Set(
            Set(earlier.keys.map { File.split($0).folder }).flatMap { [$0] + Self.folders(above: $0) }
        )
        // These files have to count as new again at the next update.
        var unrecorded: Set<String> = []
        for path in listed.union(earlier.keys) {
            if (try? FileInfo(at: path)) == nil {
                let time = earlier[path].flatMap(\.self) ?? Self.latestTimeOfDeletion(of: path)
                if time > start { changes[path] = time }
                if time > start || listed.contains(path) { deletions[path] = time }
            } else if listed.contains(path) {
                // A file keeps its times when its folder is moved into the project.
                let isNew = earlier[path] == nil && !earlier.isEmpty
                let moved = isNew ? Self.folders(above: path).prefix { !knownFolders.contains($0) } : []
                let time = ([path] + moved).compactMap(Self.timeOfChange).max() ?? 0
                if time > start { changes[path] = time }
                if time > start, !moved.isEmpty { unrecorded.insert(path) }
            }
        }
        try write(listed.subtracting(unrecorded), below: project.root, deletions: deletions)
        return changes
    }

    private static func folders(above path: String) -> [String] {
        Array(File.ancestry(of: path).dropFirst())
    }

    /// A link changes when it is pointed elsewhere, and with the file that it leads to.
    private static func timeOfChange(of path: String) -> Int64? {
        let own = FileInfo.changeMilliseconds(of: path, followingLinks: false)
        guard (try? FileInfo(at: path, followingLinks: true))?.kind == .regular else { return own }
        return [own, FileInfo.changeMilliseconds(of: path)].compactMap(\.self).max()
    }

    /// A deletion changes the nearest folder that is left.
    private static func latestTimeOfDeletion(of path: String) -> Int64 {
        folders(above: path).compactMap { FileInfo.changeMilliseconds(of: $0) }.first ?? 0
    }

    /// Each entry is the time of the deletion, if any, then the path below the root with its leading slash, and a null byte.
    private func write(_ names: some Sequence<String>, below root: String, deletions: [String: Int64])
        throws(SystemCallError)
    {
        var bytes: [UInt8] = []
        for name in Array(names) + deletions.keys {
            if let time = deletions[name] { bytes += String(time).utf8 }
            bytes += name.utf8.dropFirst(root == "/" ? 0 : root.utf8.count)
            bytes.append(0)
        }
        try File.replace(path, with: bytes, isDurable: false)
    }

    private func read(below root: String) throws(SystemCallError) -> [String: Int64?] {
        var entries: [String: Int64?] = [:]
        guard exists else { return entries }
        for entry in try File.read(path, limitInBytes: Self.limitInBytes).split(separator: 0) {
            let time = entry.prefix { $0 != UInt8(ascii: "/") }
            let name = String(decoding: entry.dropFirst(time.count + 1), as: UTF8.self)
            entries[Directory.path(of: name, in: root)] = .some(Int64(String(decoding: time, as: UTF8.self)))
        }
        return entries
    }
}
