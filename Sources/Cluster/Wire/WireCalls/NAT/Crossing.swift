import Posix
import Supervision

/// The published addresses of a packet that crosses a NAT or a firewall, at its sender, its receiver or both.
package struct Crossing: Codable, Equatable, Sendable {
    let from: NodeName
    /// Nil for a program of this machine that is no node.
    let to: NodeName?
    /// The sender's socket.
    let inner: SocketAddress
    /// The source that the receiver sees. It differs from ``inner`` once the packet has left a NAT.
    var source: SocketAddress
    let target: SocketAddress
    /// The receiver's socket. It differs from ``target`` once a NAT has let the packet in.
    var innerTarget: SocketAddress

    var outbound: NATTable.Flow { NATTable.Flow(inner: inner, port: source.port ?? 0, remote: target) }

    /// A connection, as the tables of its two ends have it.
    var flows: [(node: NodeName?, flow: NATTable.Flow)] {
        [(from, outbound), (to, NATTable.Flow(inner: innerTarget, port: target.port ?? 0, remote: source))]
    }

    /// Returns whether two packets travel between the same two ports, in opposite directions.
    package func opposes(_ other: Crossing) -> Bool { source == other.target && target == other.source }
}

extension SocketBook {
    /// Returns whether a node is private or behind a NAT.
    package func isGuarded(_ node: NodeName) -> Bool { !places.isEmpty && places[node]?.canBeDialled == false }

    /// Returns the outer address of a node's NAT, with port 0; nil if it has none.
    package func gateway(of node: NodeName) -> SocketAddress? {
        guard let gateways = loopback.gateways, places[node]?.nat != nil else { return nil }
        return .ipv4(gateways.address(of: node), port: 0)
    }

    func node(behind address: SocketAddress) -> NodeName? {
        guard case .ipv4(let number, _) = address, let node = loopback.gateways?.node(at: number) else { return nil }
        return places[node]?.nat == nil ? nil : node
    }

    /// Returns whether a NAT or a firewall lies between a node and a destination.
    func crosses(from sender: NodeName, to destination: Destination) -> Bool {
        if places.isEmpty || destination.node == .client { return false }
        let address = destination.address
        guard let to = destination.node else {
            // A gateway has no IPv6 address, and cannot reach other machines. The resolver counts as the node's own.
            return gateway(of: sender) != nil && address.ipFamily == .ipv4 && address.port != NameService.port
                && address.isOfThisMachine
        }
        return to == sender ? node(behind: address) != nil : isGuarded(sender) || isGuarded(to)
    }

    /// - Parameter asked: the address of the sender's socket, as its program knows it.
    func crossing(from sender: NodeName, at asked: SocketAddress, to destination: Destination, dialled: SocketAddress)
        -> Crossing
    {
        var target = loopback.asked(for: dialled.asPeer)
        if let binding = destination.binding {
            let published = loopback.published(binding.asked, by: binding.node)
            target = published.isAny ? target.with(port: published.port ?? 0) : published
        }
        let inner = loopback.published(asked, by: sender).asSource(towards: target)
        return Crossing(
            from: sender,
            to: destination.node,
            inner: inner,
            source: inner,
            target: target,
            innerTarget: target
        )
    }
}
