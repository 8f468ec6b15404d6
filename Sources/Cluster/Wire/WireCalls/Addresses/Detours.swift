import Posix

/// Remembers what the latest redirected sockets have dialled, so that `getpeername` can say it.
///
/// The wire does not see sockets close, so entries expire by age: when the newer table is full, it replaces the older one.
struct Detours {
    static let generationSize = 8_192

    private var newer: [UInt64: Detour] = [:]
    private var older: [UInt64: Detour] = [:]

    var all: [Detour] { Array(older.values) + newer.values }

    subscript(inode: UInt64) -> Detour? { newer[inode] ?? older[inode] }

    mutating func insert(_ detour: Detour) {
        if newer.count >= Self.generationSize { older = exchange(&newer, with: [:]) }
        newer[detour.inode] = detour
    }

    /// Returns what a socket has dialled to get its present peer; nil if that was the peer itself. Asking keeps the entry
    /// for another generation.
    mutating func dialled(by inode: UInt64, connectedTo peer: SocketAddress) -> SocketAddress? {
        guard let detour = self[inode], detour.actual == peer else { return nil }
        insert(detour)
        return detour.dialled
    }
}
