import Posix
import Supervision

/// Finds the programs' own sockets by their inodes, and remembers where they are.
final class ProgramSockets {
    private unowned let wire: WireProcess
    /// The result of the latest search, for each node and for the client.
    private var known: [NodeName: [UInt64: HeldSocket]] = [:]

    init(_ wire: WireProcess) {
        self.wire = wire
    }

    /// Returns a duplicate of a socket; nil if no process that the wire may trace holds it.
    func duplicate(_ inode: UInt64, of member: NodeName) -> FileDescriptor? {
        if let held = known[member]?[inode], let socket = held.duplicate() { return socket }
        let sockets = processes(of: member).flatMap(HeldSocket.all).map { ($0.inode, $0) }
        known[member] = Dictionary(sockets) { first, _ in first }
        guard let held = known[member]?[inode] else { return nil }
        return held.duplicate()
    }

    /// Returns false for a node of which the wire knows no process, so that a failed search says nothing about its sockets.
    func hasProcesses(_ member: NodeName) -> Bool {
        member == .client || !wire.firstProcesses(of: member).isEmpty
    }

    func forget() { known = [:] }

    private func processes(of member: NodeName) -> [Int32] {
        guard member == .client else { return wire.firstProcesses(of: member).flatMap(ProcessTree.members) }
        // The wire is not told about the client's processes, but they are among those with a filter on their calls.
        let pids = ((try? Directory.list("/proc")) ?? []).compactMap { Int32($0) }
        return pids.filter { SystemCallFilters.count(of: $0) != 0 }
    }
}
