import ClusterConfig
import Posix
import Supervision
import WireCalls

/// A port of a node, as the node knows it and as a client of the hunt reaches it.
struct NodePort {
    let node: NodeName
    let number: Int
    /// The host and the port for a request, such as `localhost:4001`.
    let authority: String
    /// Where to connect, in order.
    let addresses: [SocketAddress]
    /// The token that the node asks of its clients.
    var token: String?

    init(_ number: Int, of node: NodeSettings, _ loopback: Loopback) {
        (self.node, self.number) = (node.name, number)
        authority = "\(node.host):\(number)"
        addresses = loopback.actualAddresses(of: node.name, port: UInt16(clamping: number))
    }
}
