import ClusterFiles
import ControlAPI
import Posix
import Supervision

/// Tells the user about an endless loop of transactions that the wire process has found, and saves the pools from it.
final class TransactionLoop {
    private static let advice = "restore the nodes' transactions from before the loop with: supervisor restore"

    private let layout: Layout
    private let events: EventLog
    private let pools: SavedPools
    private let canBeChecked: Bool
    /// The nodes that take part; empty without a loop.
    private var senders: [NodeName] = []
    /// Whether the copies on disk are from this run of the cluster.
    private var hasSaved = false

    /// - Parameter canBeChecked: false for a cluster with roles, which `check` refuses.
    init(_ layout: Layout, _ events: EventLog, canBeChecked: Bool) {
        self.canBeChecked = canBeChecked
        self.layout = layout
        self.events = events
        pools = SavedPools(layout)
    }

    /// - Parameter earlier: the pools from before the loop, by node.
    func reported(senders: [NodeName], pools earlier: [NodeName: [UInt8]]) {
        let begins = self.senders.isEmpty && !senders.isEmpty
        self.senders = senders.sorted()
        guard begins else { return }
        // Keeps the copies from an earlier loop: until the user restores them, the live pools are damaged.
        let kept = exchange(&hasSaved, with: true) ? savedNodes : []
        for (node, pool) in earlier where !kept.contains(node) { DaemonLog.noting { try pools.save(pool, of: node) } }
        for note in notes(failed: []) { events.record(.warning, node: self.senders.first, message: note) }
    }

    /// What `status` says: during the loop, and afterwards if a node may have failed because of its pool.
    func notes(failed: [NodeName]) -> [Sentence] {
        guard !senders.isEmpty else {
            if failed.isEmpty || !savedNodes.intersection(failed).contains(where: hasDamagedPool) { return [] }
            return ["a loop of TRANSACTIONs may have damaged transactions.json; \(Self.advice)"]
        }
        let finding: [Sentence] = [
            "endless loop: \(Sentence.few(senders.map(Sentence.node))) keep sending each other the same TRANSACTION, "
                + "so the supervisor is slowing it down",
            "a node must not forward a TRANSACTION that it already has (rule 20)"
                + (canBeChecked ? "; test that with: supervisor check --only 20" : ""),
        ]
        return finding + (savedNodes.isEmpty ? [] : ["fix the program, then \(Self.advice)"])
    }

    /// Whether the pool's file is truncated. A saved copy alone proves nothing: it may be old, and the node may have failed
    /// for another reason.
    private func hasDamagedPool(_ node: NodeName) -> Bool {
        let path = "\(layout.nodePath(node))/transactions.json"
        guard let pool = try? File.read(path, limitInBytes: PoolHistory.maxBytes) else { return true }
        return pool.last { $0 > UInt8(ascii: " ") } != UInt8(ascii: "]")
    }

    private var savedNodes: Set<NodeName> {
        var nodes: [NodeName] = []
        DaemonLog.noting { nodes = try pools.nodes() }
        return Set(nodes)
    }
}
