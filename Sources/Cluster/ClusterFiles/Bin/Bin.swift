import ControlAPI
import Posix

// Commands move deleted data into `.supervisor/bin`, so that `supervisor undelete` can restore it.
//
//     Bin            makes, lists and erases the entries
//     BinEntry       is a folder with what one command has deleted
//     Bin+Swapping   puts an entry back, so that the next daemon can finish what a killed one has begun
//
// A deletion has to work on a full disk. It therefore only renames files, and an entry's name holds its details.

/// What commands have deleted lately.
package struct Bin {
    package static let maxAgeInDays = 7
    /// Beyond this size of all entries, the oldest ones are erased. The newest stays, however large it is.
    package static let maxBytes = 10 << 30

    /// The prefix of an entry that is being erased. A half-erased entry must not be put back.
    private static let erasedPrefix = "erased."

    let layout: Layout
    package var path: String { "\(layout.stateFolder)/bin" }

    package init(_ layout: Layout) {
        self.layout = layout
    }

    /// Returns the entries that have any contents, the newest first.
    package func entries() throws(SystemCallError) -> [BinEntry] {
        var entries: [BinEntry] = []
        for entry in try allEntries() where try !entry.items().isEmpty { entries.append(entry) }
        return entries
    }

    /// Returns the entry with this number, or the newest one for nil.
    package func entry(_ number: Int?) throws(APIError) -> BinEntry {
        let entries = try withAPIError(.internalError, "cannot read the bin") { try self.entries() }
        if let entry = entries.first(where: { $0.number == number ?? $0.number }) { return entry }
        guard let number, !entries.isEmpty else {
            throw APIError(.conflict, "the bin is empty, so there is nothing to undelete")
        }
        throw APIError(.conflict, "the bin has no entry \(number)\nList its entries with: supervisor undelete --list")
    }

    func allEntries() throws(SystemCallError) -> [BinEntry] {
        try folderNames().compactMap { BinEntry(named: $0, in: path) }.sorted { $0.number > $1.number }
    }

    private func folderNames() throws(SystemCallError) -> [String] {
        guard try FileInfo.ifExists(at: path)?.kind == .folder else { return [] }
        return try Directory.list(path).filter { (try? FileInfo(at: "\(path)/\($0)"))?.kind == .folder }
    }

    /// Makes an empty entry. It gets the present state file, which describes the nodes that are about to be deleted.
    package func makeEntry(for command: BinEntry.Command) throws(SystemCallError) -> BinEntry {
        if try FileInfo.ifExists(at: path) == nil { try Directory.create(path, mode: 0o700) }
        let number = (try allEntries().first?.number ?? 0) + 1
        let entry = BinEntry(number: number, command: command, time: .now(), in: path)
        try Directory.create(entry.path, mode: 0o700)
        do {
            // The state file is only ever replaced, so a hard link keeps its present contents.
            if layout.hasRecord { try File.share(layout.statePath, as: entry.statePath) }
        } catch {
            try erase(entry)
            throw error
        }
        return entry
    }

    /// Erases expired entries, and then the oldest entries until the bin fits its size limit. The limit spares the newest.
    package func trim(at now: Timestamp = .now(), toBytes limit: Int = maxBytes) throws(SystemCallError) {
        for name in try folderNames() where name.hasPrefix(Self.erasedPrefix) { try Tree.delete("\(path)/\(name)") }
        let expiry = now.milliseconds - Int64(Self.maxAgeInDays) * 86_400_000
        for entry in try allEntries() where entry.time.milliseconds < expiry { try erase(entry) }
        let entries = try entries()
        // A single entry need not be measured.
        guard entries.count > 1 else { return }
        var total = 0
        for entry in entries {
            total += entry.sizeInBytes()
            if total > limit, entry != entries[0] { try erase(entry) }
        }
    }

    package func erase(_ entry: BinEntry) throws(SystemCallError) {
        let discarded = "\(path)/\(Self.erasedPrefix)\(File.split(entry.path).name)"
        try File.rename(entry.path, to: discarded)
        try Tree.delete(discarded)
        if try Directory.list(path).isEmpty { try Tree.delete(path) }
    }

    package func eraseAll() throws(SystemCallError) {
        for entry in try allEntries() { try erase(entry) }
        try Tree.deleteAny(path)
    }
}
