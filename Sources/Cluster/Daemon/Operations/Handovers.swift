import ClusterFiles
import ControlAPI
import DaemonNetwork
import Posix
import Supervision

/// Makes sure that a removal deletes no transaction.
///
/// When a removed node's process has exited, its pool file gets a second name in `.supervisor`. A running node, the
/// *heir*, reads that file and stores what it lacks. Only then is the file deleted. If the heir fails, another node takes
/// its place. If no heir succeeds, or the daemon is killed, the file stays until `down`.
final class Handovers {
    /// The pool of a node that is being removed.
    final class Progress {
        /// The node's state before the removal stopped it.
        fileprivate let state: NodeState
        /// Its entry in the census; nil if the node is not expected to hand anything over.
        fileprivate var handover: PoolCensus.Handover?
        /// The nodes that were asked to take over the pool.
        fileprivate var heirs: [Node] = []
        fileprivate(set) var isAwaitingHeir = false
        fileprivate(set) var kept: [KeptPool] = []

        fileprivate init(from state: NodeState) {
            self.state = state
        }
    }

    /// The states in which a node hands over its pool automatically. The pool of a stopped, paused or failed node is
    /// only kept, and the user decides whether to send it.
    private static let activeStates: [NodeState] = [.starting, .ready, .unready, .backoff]
    /// If the file itself is the problem, every heir fails. So a large cluster does not try all its nodes.
    private static let maxHeirs = 3

    private let layout: Layout
    private let pools: PoolCensus
    private let files: RemovedPools
    private let nodes: NodeRegistry
    private let network: Network
    private let events: EventLog
    private let waiters: Waiters
    /// The data of a hunt or a check is not the user's.
    private let isNeeded: Bool
    private var expected: [NodeName: Progress] = [:]

    init(_ parts: SharedParts) {
        layout = parts.layout
        pools = parts.pools
        files = RemovedPools(layout)
        nodes = parts.nodes
        network = parts.network
        events = parts.events
        waiters = parts.waiters
        isNeeded = !parts.isHuntCopy
    }

    /// Call this before the removal stops the node.
    func expect(_ node: Node) -> Progress {
        let progress = expected[node.name] ?? Progress(from: node.state)
        expected[node.name] = progress
        // From now on the node no longer counts as a part of the mesh, which must not seem converged without it.
        let hasTransactions = pools.lastPool(of: node)?.transactions ?? 0 > 0
        if isNeeded, progress.handover == nil, Self.activeStates.contains(progress.state), hasTransactions {
            progress.handover = pools.beginHandover(of: node)
        }
        return progress
    }

    /// Begins the handover of a node whose last process has exited.
    ///
    /// - Throws: if the pool could not be kept. The node's folder must then stay.
    func begin(_ node: Node) throws(SystemCallError) {
        let progress = expected.removeValue(forKey: node.name) ?? Progress(from: .stopped)
        guard isNeeded else { return }
        defer { if !progress.isAwaitingHeir { end(progress) } }
        let staysInPlace = node.keepsFolder || node.folder == .original
        if !staysInPlace { progress.kept = try keepSetAsidePools(of: node.name) }
        guard try files.sizeOfPool(of: node.name) != nil else { return }
        let pool = layout.poolPath(of: node.name)
        switch heir(of: node, progress) {
        case .found(let heir):
            let path = staysInPlace ? pool : try files.keep(pool, of: node.name)
            if progress.handover == nil { progress.handover = pools.beginHandover(of: node) }
            send(path, of: node, to: heir, progress) { [self] failure in
                if staysInPlace { return }
                guard let failure else { return DaemonLog.noting { try File.remove(path) } }
                progress.kept.append(reportKept(path, of: node.name, because: failure))
            }
        case .missing(let reason):
            let others = nodes.all.filter { $0 !== node }
            if staysInPlace || files.hasTwin(node.name, among: others.map(\.name)) { return }
            progress.kept.append(reportKept(try files.keep(pool, of: node.name), of: node.name, because: reason))
        }
    }

    private func end(_ progress: Progress) {
        progress.isAwaitingHeir = false
        if let handover = progress.handover.take() { pools.end(handover) }
    }

    /// Keeps a node's edited and rescued pool files. No other node imports them automatically, because only the user
    /// knows whether an edited transaction belongs in the mesh.
    private func keepSetAsidePools(of node: NodeName) throws(SystemCallError) -> [KeptPool] {
        try files.setAsidePools(of: node).map { pool throws(SystemCallError) in
            reportKept(
                try files.keep(pool, of: node),
                of: node,
                because: "some of them had been set aside earlier, in the file \(File.split(pool).name), which the "
                    + "node does not read"
            )
        }
    }

    private enum Heir {
        case found(Node)
        case missing(reason: Sentence)
    }

    /// The daemon could carry a pool across a partition, too, but the partition would then not be a true one.
    private func heir(of node: Node, _ progress: Progress) -> Heir {
        guard Self.activeStates.contains(progress.state) else { return .missing(reason: "it was not running") }
        // A node stores a handed-over pool without asking its validator.
        guard node.settings.validator == node.settings.mesh.validator else {
            return .missing(reason: "the validator has not checked them")
        }
        let ready = nodes.all.filter { $0 !== node && $0.state == .ready }
        if ready.isEmpty { return .missing(reason: "no other node was ready to take them") }
        let isReachable = { (other: Node) in other !== node && !self.network.faults.isCut(node.name, other.name) }
        guard ready.contains(where: isReachable) else {
            return .missing(reason: "faults cut it off from the other nodes")
        }
        let best = pools.readyMembers.first { other in
            isReachable(other) && other.driver.member?.takesOrders == true && !progress.heirs.contains { $0 === other }
        }
        return best.map(Heir.found) ?? .missing(reason: "the other nodes run a program that cannot take them over")
    }

    private func send(
        _ path: String,
        of node: Node,
        to heir: Node,
        _ progress: Progress,
        done: @escaping (_ failure: Sentence?) -> Void
    ) {
        var hasAnswered = false
        var failure: Sentence? = "\(node: heir.name) stopped answering while it took them over"
        progress.isAwaitingHeir = true
        progress.heirs.append(heir)
        progress.handover?.heir = heir.name
        progress.handover?.path = path
        heir.driver.member?.takeOver(path) { [waiters, name = heir.name] problem in
            hasAnswered = true
            failure = problem.map { "\(node: name) could not take them all (\($0))" }
            waiters.hasChanged = true
        }
        waiters.once({ hasAnswered || heir.state != .ready }) { [self] in
            if failure != nil, progress.heirs.count < Self.maxHeirs,
                case .found(let next) = self.heir(of: node, progress)
            {
                return send(path, of: node, to: next, progress, done: done)
            }
            done(failure)
            end(progress)
            waiters.checkInNextTurn()
        }
    }

    private func reportKept(_ path: String, of node: NodeName, because reason: Sentence) -> KeptPool {
        let kept = KeptPool(node: node, reason: reason, path: path, command: RemovedPools.command(toSend: path))
        events.record(.warning, node: node, message: kept.text.transformed { $0.replacing("\n", with: ". ") })
        return kept
    }
}
