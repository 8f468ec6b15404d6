import ClusterConfig
import Posix

/// The addresses that a test may know from the user's own cluster, and that have to lead to the copy instead.
struct OriginalAddresses {
    var hosts: HostBlock?
    /// The copy's port for each port that a node has under `up`, if the copy runs on free ports.
    var movedPorts: [Int: Int]
    var aliases: RecordedAliases
}

/// Translates the addresses that only stand for a node's own.
extension SocketBook {
    package var aliases: AliasTable { recordedAliases?.current ?? toldAliases }

    /// Returns the published address that a dialled one stands for.
    ///
    /// A node that dials a port of `publish` gets straight to the other node, so that faults apply to that connection.
    func resolveAlias(_ dialled: SocketAddress, _ transport: IPProtocol) -> SocketAddress {
        let port = dialled.port ?? 0
        if case .ipv4(let number, _) = dialled, let node = original?.hosts?.node(at: number) {
            return loopback.address(of: node, port: port)
        }
        if transport == .tcp, dialled.isLocalhost {
            if let (node, inner) = aliases.published[port] {
                return loopback.hosts == nil
                    ? moved(dialled.with(port: inner)) : loopback.address(of: node, port: inner)
            }
            // Only the user's own cluster has that node. Nobody can listen on port 0.
            if original?.aliases.current.published[port] != nil { return dialled.with(port: 0) }
        }
        return moved(dialled)
    }

    private func moved(_ address: SocketAddress) -> SocketAddress {
        guard let port = original?.movedPorts[Int(address.port ?? 0)], address.isOfThisMachine else { return address }
        return address.with(port: UInt16(clamping: port))
    }

    /// Returns where to forward a connection to a port of `publish`; nil if that is no longer published.
    package func target(ofPublishedPort port: UInt16) -> SocketAddress? {
        guard aliases.published[port] != nil else { return nil }
        let targets = SocketAddress.loopbacks(port: port).map { destination($0, .tcp, from: nil) }
        return (targets.first { $0.binding != nil } ?? targets.first)?.address
    }
}
