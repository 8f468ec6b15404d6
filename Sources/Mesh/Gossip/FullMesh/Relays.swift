/// The known tunnels from public nodes to private ones, and the choice of the node that forwards a transaction.
///
/// Private nodes are not linked with each other, and not always with every public node. A push reaches only the nodes
/// that are linked with its sender. For each of the others, exactly one node is the relay: among all nodes that can
/// reach the target, the one with the highest hash of relay and target (rendezvous hashing, Thaler and Ravishankar,
/// 1998).
///
/// Nodes that know the same tunnels choose the same relay. If a node's knowledge is out of date, the target may get a
/// second copy, or have to wait for anti-entropy.
struct Relays: Sendable {
    private let own: NodeIdentity
    private let limit: Int
    /// The private nodes to which each public peer reports a tunnel.
    private var tunnels: [NodeIdentity: Set<String>] = [:]
    /// The private nodes to which this node has a tunnel.
    private(set) var ownTunnels: Set<String> = []

    init(own: NodeIdentity, limits: GossipLimits) {
        self.own = own
        limit = limits.maxTunnels
    }

    // MARK: Tunnels

    /// Replaces the known tunnels of a public peer.
    mutating func reported(_ names: some Sequence<String>, by peer: NodeIdentity) {
        tunnels[peer] = Set(names.prefix(limit))
    }

    mutating func opened(_ names: [String], by peer: NodeIdentity) {
        let room = max(0, limit - tunnels[peer, default: []].count)
        tunnels[peer, default: []].formUnion(names.prefix(room))
    }

    mutating func closed(_ names: [String], by peer: NodeIdentity) {
        tunnels[peer]?.subtract(names)
    }

    mutating func lost(_ peer: NodeIdentity) {
        tunnels[peer] = nil
    }

    /// Records this node's new tunnel to a private node.
    /// - Returns: whether to tell the other public nodes.
    mutating func ownTunnelOpened(_ name: String) -> Bool {
        guard ownTunnels.count < limit else { return false }
        return ownTunnels.insert(name).inserted
    }

    mutating func ownTunnelClosed(_ name: String) -> Bool {
        ownTunnels.remove(name) != nil
    }

    // MARK: Relaying

    /// Whether any private nodes are known. Without private nodes, every push reaches every node.
    var isNeeded: Bool { !ownTunnels.isEmpty || tunnels.contains { !$0.value.isEmpty } }

    /// Returns whether this node forwards a transaction from `sender` to `target`.
    /// - Parameters:
    ///   - isSenderPrivate: if true, only public nodes with a tunnel to the sender have the transaction; otherwise all
    ///     have it.
    ///   - isTargetPrivate: if true, only public nodes with a tunnel to the target can forward the transaction.
    func relays(from sender: NodeIdentity, isSenderPrivate: Bool, to target: NodeIdentity, isTargetPrivate: Bool)
        -> Bool
    {
        if isSenderPrivate {
            if !isTargetPrivate && hasTunnel(target, to: sender.id) { return false }
        } else {
            if !isTargetPrivate || hasTunnel(sender, to: target.id) { return false }
        }
        let ownRank = rank(own, target)
        return !tunnels.keys.contains { peer in
            guard peer != sender, peer != target else { return false }
            let isCandidate =
                (!isSenderPrivate || hasTunnel(peer, to: sender.id))
                && (!isTargetPrivate || hasTunnel(peer, to: target.id))
            return isCandidate && (rank(peer, target), peer) > (ownRank, own)
        }
    }

    private func hasTunnel(_ peer: NodeIdentity, to name: String) -> Bool {
        tunnels[peer]?.contains(name) ?? false
    }

    private func rank(_ relay: NodeIdentity, _ target: NodeIdentity) -> UInt64 {
        "\(relay.id) \(target.id)".fingerprint
    }
}
