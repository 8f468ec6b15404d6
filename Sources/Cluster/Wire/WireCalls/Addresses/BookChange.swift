import ClusterFiles
import ControlAPI
import Posix
import Supervision

/// A socket of a node. ``Loopback`` explains its addresses; none of them is in mapped form.
package struct Binding: Codable, Equatable, Sendable {
    /// How the socket has got its port.
    package enum Origin: String, Codable, Sendable {
        /// The program has named it.
        case program
        /// The program has named it for a TCP socket that does not listen, or not yet.
        case reserved
        /// The program has bound port 0, or listens without having bound.
        case kernel
        /// A UDP socket has sent without having bound.
        case sending
    }

    package let node: NodeName
    package let transport: IPProtocol
    package let asked: SocketAddress
    package let actual: SocketAddress
    package let origin: Origin
    package let inode: UInt64
    /// The actual address to which a UDP socket is connected. It receives from no other.
    var peer: SocketAddress?
    /// Whether a UDP socket has SO_REUSEADDR only because the wire has set it.
    var isExclusive = false

    package init(
        node: NodeName,
        _ transport: IPProtocol,
        asked: SocketAddress,
        actual: SocketAddress,
        origin: Origin,
        inode: UInt64
    ) {
        self.node = node
        self.transport = transport
        self.asked = asked
        self.actual = actual
        self.origin = origin
        self.inode = inode
    }
}

/// A socket that is connected to another address than its program has dialled.
package struct Detour: Codable, Equatable, Sendable {
    let inode: UInt64
    let dialled: SocketAddress
    let actual: SocketAddress
}

/// Something that users have to know about the traffic of some nodes.
package struct Remark: Codable, Hashable, Sendable {
    let parts: [SentencePart]
    /// The remark ends with a process of these nodes.
    let nodes: [NodeName]
    /// Whether it names traffic that faults do not reach.
    package let limitsFaults: Bool
    /// Whether it names a Unix socket outside a temporary copy. A hunt then runs only one copy at a time.
    let isAboutSharedSocket: Bool

    package var sentence: Sentence { Sentence(parts: parts) }
}

/// A change of the ``SocketBook``. The daemon and the wire process send these to each other to keep their books equal.
package enum BookChange: Codable, Equatable {
    case loopback(Loopback)
    /// The node exists, and is expected at the ports that cluster.yaml declares.
    case added(node: NodeName, ports: [Int])
    /// The node has another place in the network than the usual one.
    case placed(node: NodeName, NetworkPlace)
    case aliased(node: NodeName, NodeAliases)
    /// The node's NAT or firewall has forgotten all that has passed it.
    case rebound(node: NodeName)
    /// A connection crosses a NAT or a firewall; nil once it has closed.
    case crossed(connection: Int, Crossing?)
    /// A node has had a socket at this published address, and is expected there again.
    case expected(node: NodeName, SocketAddress)
    case bound(Binding)
    case connected(Detour)
    case boundUnixSocket(node: NodeName, path: String)
    case usedOutsideServer(node: NodeName, SocketAddress)
    case remark(Remark)
    /// The node has lost its power, and with it the bytes that it had not sent.
    case unplugged(node: NodeName)
    /// The node's sockets are closed.
    case exited(node: NodeName)
    case removed(node: NodeName)
}
