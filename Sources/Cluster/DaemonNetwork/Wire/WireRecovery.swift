import Basics
import ClusterFiles
import Posix
import WireCalls

/// Finds the nodes and connections that have escaped the interception while no daemon ran, and brings them back under it.
struct WireRecovery {
    let endpoints: [Endpoint]
    let intercepted: [NodeCalls]
    let book: SocketBook
    let report: (NetworkEvent) -> Void

    /// Whether nodes run without the filter, which only a new process can get, because a daemon with `wire: off` has
    /// started them. The kernel's table shows their links, and the wire would not.
    static func hasUnfilteredNodes(in record: ClusterRecord, _ layout: Layout) -> Bool {
        guard let own = SystemCallFilters.count(of: CurrentProcess.pid) else { return false }
        return record.nodes.contains { node in
            guard let process = record.identity(of: node, in: layout), (try? process.isAlive()) == true else {
                return false
            }
            return SystemCallFilters.count(of: process.pid) == own
        }
    }

    /// Reports the nodes whose intercepted calls nobody can answer any more, because the previous daemon and the wire
    /// process were both killed. All their calls of `connect` fail.
    func reportUnanswered() {
        let own = SystemCallFilters.count(of: CurrentProcess.pid) ?? 0
        let answered = Set(intercepted.map(\.pid))
        let lost = endpoints.filter { node in
            node.pid.map { !answered.contains($0) && SystemCallFilters.count(of: $0) ?? 0 > own } == true
        }
        if !lost.isEmpty { report(.lostCalls(nodes: lost.map(\.name))) }
    }

    /// Enters the listeners that the address book lacks, because the wire process was not allowed to inspect their node.
    func enterUnknownListeners() {
        guard book.loopback.isPlain, !intercepted.isEmpty else { return }
        DaemonLog.noting {
            let unknown = try TCPSocket.serving(.tcp).filter { book.socket(.tcp, at: $0.local) == nil }
            for calls in intercepted {
                let node = calls.node
                let held = Set(ProcessTree.members(under: calls.pid).flatMap(TCPSocket.inodes))
                for socket in unknown where held.contains(socket.inode) {
                    let (address, inode) = (socket.local, socket.inode)
                    book.record(
                        .bound(
                            Binding(node: node, .tcp, asked: address, actual: address, origin: .program, inode: inode)
                        )
                    )
                }
            }
        }
    }

    /// Closes the connections that programs have made while no daemon ran. The programs dial again, and the new
    /// connections are observed.
    func closeUnobservedConnections() {
        if intercepted.isEmpty { return }
        DaemonLog.noting {
            let connected = try TCPSocket.connected()
            // Relayed connections stay open. One that comes from a node's listening port would look like a direct dial.
            let ofNodes = Set(intercepted.flatMap { ProcessTree.members(under: $0.pid) }.flatMap(TCPSocket.inodes))
            let relayed = Set(connected.filter { !ofNodes.contains($0.inode) }.map { [$0.remote, $0.local] })
            let dialled = connected.filter { !relayed.contains([$0.local, $0.remote]) }.compactMap { socket in
                book.node(listeningAt: socket.remote).map { (target: $0, inode: socket.inode) }
            }
            if dialled.isEmpty { return }
            for calls in intercepted {
                let count = calls.endConnections(Set(dialled.filter { $0.target != calls.node }.map(\.inode)))
                guard count > 0 else { continue }
                let what = ReadableText.count(count, "connection")
                report(.warning("closed \(what) made while no daemon ran, to observe the next ones", node: calls.node))
            }
        }
    }
}
