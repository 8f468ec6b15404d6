import Basics
import ControlAPI
import Posix
import Supervision
import WireCalls

/// An address that a program has asked for and not got. The program has the kernel's error; this says why.
struct RefusedPort {
    let asked: SocketAddress
    let transport: IPProtocol
    let error: SystemCallError

    /// Returns what blocks the address, with advice; nil if that would add nothing to the program's own error.
    func explanation(for node: NodeName, _ book: SocketBook) -> LastExit.Explanation? {
        let (number, isShared) = (asked.port ?? 0, book.loopback.hosts == nil)
        let port = "\(transport.rawValue.uppercased()) port \(number)"
        let ownAddress =
            "Make the program listen on all addresses, or on the node's own address, "
            + "which you can pass to it with the placeholder {{host}}"
        let separate = "put `hosts: separate` and `worker: {port: \(number)}` into cluster.yaml"
        if error.isPermissionDenied {
            let advice =
                isShared ? "Use port 1024 or higher, or \(separate)" : ownAddress
            return .init("may not listen on \(port), which is reserved for root", advice: advice)
        }
        if error.isMissingAddress, asked.ipFamily == .ipv4 {
            let summary: Sentence = "cannot listen on \(asked.host), which is not an address of this machine"
            return .init(summary, advice: ownAddress)
        }
        guard error.isAddressInUse else { return nil }
        if isShared, transport == .tcp, book.aliases.published[number] != nil {
            return .init(
                "cannot listen on \(port), because that port is listed under `publish`",
                advice: "Delete that entry, or \(separate)"
            )
        }
        let destination = book.destination(asked, transport, from: node)
        if let other = book.socket(transport, at: destination.address)?.node ?? otherNode(than: node, book),
            other != node
        {
            let advice =
                isShared
                ? "Make the program listen on the port in the environment variable PORT. "
                    + "If all nodes need port \(number), \(separate)"
                : ownAddress
            return .init(
                "cannot listen on \(port), because \(node: other) is using it",
                advice: advice
            )
        }
        guard book.socket(transport, at: destination.address) == nil,
            let inode = try? TCPSocket.inode(serving: destination.address, transport)
        else { return nil }
        let holder = (try? PortHolder.find(inode: inode)).map { "pid \($0.pid) (\(ReadableText.harmless($0.command)))" }
        return .init(
            "cannot listen on \(port), because \(holder ?? "another user's process") is using it",
            advice: "End that process, or give the nodes another port"
        )
    }

    /// Returns a node whose socket is at one of the addresses that a wildcard would include.
    private func otherNode(than node: NodeName, _ book: SocketBook) -> NodeName? {
        guard asked.isAny, book.loopback.isPlain else { return nil }
        return book.nodes.first { other in
            other != node
                && book.sockets(of: other).contains { $0.transport == transport && $0.asked.port == asked.port }
        }
    }
}
