import Basics
import ClusterFiles
import ControlAPI
import Supervision

/// Knows where the cluster's transactions are: in ready nodes, in nodes that do not run, on their way from a removed node
/// to another, and in the files that removed nodes have left.
///
/// Equal pools on the ready nodes do not show that the mesh has everything. So `status` and `wait` ask here what else
/// there is, `remove` asks who should take over a pool, and the daemon asks before it cleans up after a failed start.
package final class PoolCensus {
    /// A removed node's pool on its way to another node, the *heir*.
    final class Handover {
        fileprivate let node: NodeName
        fileprivate let transactions: Int?
        /// Nil until the removed node has exited.
        var heir: NodeName?
        /// The file that the heir reads.
        var path: String?

        fileprivate init(of node: NodeName, transactions: Int?) {
            self.node = node
            self.transactions = transactions
        }
    }

    private let files: RemovedPools
    private let nodes: NodeRegistry
    private let mesh: MeshTracker
    private var handovers: [Handover] = [] {
        didSet { mesh.change { $0.hasHandovers = !handovers.isEmpty } }
    }

    init(_ layout: Layout, _ nodes: NodeRegistry, _ mesh: MeshTracker) {
        files = RemovedPools(layout)
        self.nodes = nodes
        self.mesh = mesh
    }

    // MARK: Ready nodes

    /// The ready nodes that report their own pools. Those that have caught up and have no problems come first.
    package var readyMembers: [Node] {
        let members = nodes.all.filter { $0.state == .ready && $0.driver.member != nil }
        let isWell = { (node: Node) in node.driver.member?.isUpToDateAndWell == true }
        return members.filter(isWell) + members.filter { !isWell($0) }
    }

    /// Returns the pool that a node has last reported, whatever its state is now.
    package func lastPool(of node: Node) -> PoolReport? { mesh.current.lastPools[node.name] }

    // MARK: Handovers

    func beginHandover(of node: Node) -> Handover {
        let handover = Handover(of: node.name, transactions: lastPool(of: node)?.transactions)
        handovers.append(handover)
        return handover
    }

    func end(_ handover: Handover) {
        handovers.removeAll { $0 === handover }
    }

    // MARK: All other places

    /// Whether a removed node has left a pool file, which may be the only copy of its transactions.
    package var hasRemovedPools: Bool { files.mayExist }

    /// The places that may have transactions which the ready nodes lack.
    package var otherPools: [OtherPool] { handovers.map(describe) + restingPools + keptFiles }

    private func describe(_ handover: Handover) -> OtherPool {
        let amount = handover.transactions.map { "its " + ReadableText.count($0, "transaction") } ?? "its pool"
        let note: Sentence =
            handover.heir.map {
                "\(node: handover.node) is removed, and is still handing over \(amount) to \(node: $0)"
            }
            ?? "\(node: handover.node) is being removed. After it has stopped, another node will take over \(amount)"
        return OtherPool(.handover, of: handover.node, transactions: handover.transactions, note: note)
    }

    private var keptFiles: [OtherPool] {
        let inUse = Set(handovers.compactMap(\.path))
        return ((try? files.paths()) ?? []).filter { !inUse.contains($0) }.compactMap { path in
            let note: Sentence =
                "the transactions of a removed node were saved in a file, which `down` will delete. "
                + "If you have not yet sent them to another node, type:\n"
                + Sentence(RemovedPools.command(toSend: path))
            return RemovedPools.node(ofPoolAt: path).map { OtherPool(.keptFile, of: $0, path: path, note: note) }
        }
    }

    /// The nodes that do not run, and that are known to have transactions which no ready node has.
    ///
    /// Counts and fingerprints cannot tell whether a smaller pool is a part of a larger one. So a node is not listed once
    /// the others have more transactions than it had.
    private var restingPools: [OtherPool] {
        let resting = nodes.all.filter { [.stopped, .paused, .failed].contains($0.state) }
        if resting.isEmpty { return [] }
        let ready = nodes.all.filter { $0.state == .ready }
        let readyPools = Set(ready.compactMap(lastPool))
        guard let most = readyPools.map(\.transactions).max() else { return [] }
        return resting.compactMap { node in
            guard let pool = lastPool(of: node) else {
                return hasLargerFile(node, than: ready)
                    ? describe(node, "its transactions.json is larger than that of any ready node") : nil
            }
            if pool.transactions > most {
                let seen = "it was last seen with \(ReadableText.count(pool.transactions, "transaction"))"
                return describe(node, "\(seen), but the ready nodes have \(most == 0 ? "none" : "at most \(most)")")
            }
            guard pool.transactions == most, most > 0, !readyPools.contains(pool) else { return nil }
            return describe(node, "it has at least one transaction that the ready nodes lack")
        }
    }

    /// A daemon that has taken over the cluster has never seen the pools of the nodes that did not run. Built-in nodes
    /// write the same transactions in the same form, so the sizes of their files can be compared instead.
    private func hasLargerFile(_ node: Node, than others: [Node]) -> Bool {
        let size = { (node: Node) in (try? self.files.sizeOfPool(of: node.name)) ?? 0 }
        guard (others + [node]).allSatisfy(\.settings.traits.comesWithSupervisor) else { return false }
        let ownSize = size(node)
        return ownSize > 0 && others.allSatisfy { size($0) < ownSize }
    }

    private func describe(_ node: Node, _ observation: String) -> OtherPool {
        let verb = node.state == .paused ? "resume" : "start"
        let note: Sentence =
            "\(node: node.name) \(node.state.predicate), and \(observation)\n"
            + "The other nodes can fetch its transactions only while it runs, "
            + "so type: supervisor \(verb) \(node: node.name)"
        return OtherPool(.restingNode, of: node.name, transactions: lastPool(of: node)?.transactions, note: note)
    }
}
