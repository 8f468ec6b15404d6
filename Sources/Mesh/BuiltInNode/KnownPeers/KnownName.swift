import Gossip
import Posix
import WebSocket

/// Decides which known peers a host name in the settings stands for.
///
/// Several nodes may share a name, as in a headless service of Kubernetes. One link for that name is not enough: a node
/// may reach itself, and four nodes may form two pairs. So each address of a shared name is a known peer of its own.
struct KnownName {
    let address: NodeAddress
    /// The name itself until a lookup shows that it is shared; then the name pinned to each of its addresses.
    private(set) var peers: [NodeAddress]

    init(_ address: NodeAddress) {
        self.address = address
        peers = [address]
    }

    /// Records the answer of a lookup. An empty answer changes nothing, since the name server may just be down.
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
