import Basics
import CommandKit
import ControlAPI
import Posix

/// Tells the user that other machines can reach their program.
enum OpenPorts {
    private static let maxShownAddresses = 3

    /// Returns one note for all the nodes; nil if they listen only on the loopback.
    static func note(on nodes: [NodeStatus]) throws(Failure) -> String? {
        var addresses = nodes.flatMap { $0.listens ?? [] }.compactMap {
            SocketAddress(literalWithPort: $0.actual ?? "\($0.host):\($0.port)")
        }
        // Without the wire, only the kernel knows the sockets. It cannot tell which UDP sockets only send.
        let unobserved = nodes.filter { $0.listens == nil }.compactMap { $0.pid.flatMap(Int32.init(exactly:)) }
        if !unobserved.isEmpty {
            addresses += try reporting(
                TCPSocket.addressesServed(by: unobserved.flatMap { ProcessTree.members(under: $0) })
            ).tcp
        }
        let open = addresses.filter { !$0.unmapped.isLoopback }.map { "\($0)" }.distinct
        guard !open.isEmpty else { return nil }
        let rest = open.count > maxShownAddresses ? ["\(open.count - maxShownAddresses) more"] : []
        return "other machines can reach your program, because it listens on "
            + "\(ReadableText.list(Array(open.prefix(maxShownAddresses)) + rest)). To prevent that, let it listen on 127.0.0.1"
    }
}
