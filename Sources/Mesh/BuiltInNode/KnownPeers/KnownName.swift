import Gossip
import Posix
import WebSocket

/// Decides which known peers a host name in the settings stands for.
///
/// Several nodes may share a host name, as in a headless service of Kubernetes. If each node dialled only one address
/// of that name, it could reach itself, or the mesh could split into unconnected groups. So the node treats every IP
/// address of the name as a separate known peer.
struct KnownName {
    let address: NodeAddress
    /// The peers to dial. At first this is only the host name. Once a DNS lookup shows that several nodes share the
    /// name, there is one entry for each of their IP addresses.
    private(set) var peers: [NodeAddress]

    init(_ address: NodeAddress) {
        self.address = address
        peers = [address]
    }

    /// Updates ``peers`` from the result of a DNS lookup. An empty result is ignored, because the name server may be
    /// temporarily unavailable.
    ///
    /// - Parameter isOwn: returns whether this node seems to listen at an address.
    mutating func resolved(to answer: [SocketAddress], isOwn: (SocketAddress) -> Bool) {
        let all = Set(answer)
        let others = all.filter { !isOwn($0) }
        // A single node may have one address of each family.
        let repeatsFamily = all.count > Set(all.map(\.ipFamily)).count
        let hasOwnAndOthers = !others.isEmpty && others != all
        let wasShared = peers != [address]
        guard !all.isEmpty, repeatsFamily || hasOwnAndOthers || wasShared else { return }
        // With `ip_nonlocal_bind`, every address seems to be this machine's. The handshakes then show which one is.
        peers = (others.isEmpty ? all : others).map(\.host).sorted().map(address.pinned)
    }
}
