import ClusterConfig
import ClusterFiles
import Posix

/// Tells which files of a node belong to a database that the node has written to, although they are unchanged themselves.
///
/// A database keeps its latest writes in a journal. A new main file beside the old journal loses them or is corrupt, and so
/// is an old main file beside a new journal.
struct Journals {
    /// What SQLite, DuckDB and their like append to the name of the main file.
    private static let suffixes = ["-wal", "-journal", "-shm", ".wal", ".journal"]
    /// The endings of journals that serve a whole folder.
    private static let endings: Set<Substring> = ["wal", "aof", "journal", "jdb"]

    private let folder: String
    private let installed: InstalledFiles
    /// Whether the node has written a journal, for each folder that was searched.
    private var searched: [String: Bool] = [:]

    init(in folder: String, _ installed: InstalledFiles) {
        self.folder = folder
        self.installed = installed
    }

    /// Whether an update has to leave this path alone.
    mutating func protect(_ path: String) throws(SystemCallError) -> Bool {
        if FileKind.isCodeOrSettings(path) { return false }
        let main = Self.suffixes.first(where: path.hasSuffix).map { String(path.dropLast($0.count)) } ?? path
        // Readers write to SQLite's shared memory, too.
        for relative in [main] + Self.suffixes.map({ main + $0 }) where relative != path && !relative.hasSuffix("-shm")
        {
            if try isWritten(relative) { return true }
        }
        if FileKind.isCode(path, mode: (try? FileInfo(at: "\(folder)/\(path)"))?.mode ?? 0) { return false }
        // The node's own folder holds much besides a database, so only the names of LevelDB count there.
        let isOfLevelDB =
            path == "CURRENT" || path.hasPrefix("MANIFEST-") || [".ldb", ".sst"].contains(where: path.hasSuffix)
        return path.contains("/") || isOfLevelDB ? try hasJournal(in: File.split(path).folder) : false
    }

    private mutating func hasJournal(in place: String) throws(SystemCallError) -> Bool {
        if let known = searched[place] { return known }
        var isFound = false
        if try FileInfo.ifExists(at: "\(folder)/\(place)")?.kind == .folder {
            let names = try Directory.list("\(folder)/\(place)")
            for name in names where !isFound && Self.isJournal(name, among: names) {
                isFound = try isWritten(place == "." ? name : "\(place)/\(name)")
            }
        }
        searched[place] = isFound
        return isFound
    }

    /// LevelDB and RocksDB give their journals names such as `000003.log`, and keep a file CURRENT beside them.
    private static func isJournal(_ name: String, among names: [String]) -> Bool {
        let parts = name.split(separator: ".")
        return endings.contains(parts.last ?? "")
            || parts.count == 2 && parts[1] == "log" && Int(parts[0]) != nil && names.contains("CURRENT")
    }

    private func isWritten(_ path: String) throws(SystemCallError) -> Bool {
        // A name that the suffix has made too long cannot exist.
        guard let info = try? FileInfo(at: "\(folder)/\(path)"), info.sizeInBytes > 0 else { return false }
        return try !installed.mayReplace(path, in: folder)
    }
}
