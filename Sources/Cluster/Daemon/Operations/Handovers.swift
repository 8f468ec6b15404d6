import ClusterFiles
import ControlAPI
import DaemonNetwork
import Posix
import Supervision

/// Makes sure that a removal deletes no transaction.
///
/// When a removed node's process has exited, its pool file gets a second name in `.supervisor`. A running node, the
/// *heir*, reads that file and stores what it lacks. Only then is the file deleted. If there is no heir, or the heir fails,
/// or the daemon is killed, the file stays until `down`.
final class Handovers {
    /// The pool of a node that is being removed.
    final class Progress {
        /// The node's state before the removal stopped it.
        fileprivate let state: NodeState
        fileprivate(set) var isAwaitingHeir = false
        fileprivate(set) var kept: [KeptPool] = []

        fileprivate init(from state: NodeState) {
            self.state = state
        }
    }

    /// The states in which a node hands over its pool automatically. The pool of a stopped, paused or failed node is
    /// only kept, and the user decides whether to send it.
    private static let activeStates: [NodeState] = [.starting, .ready, .unready, .backoff]

    private let layout: Layout
    private let files: RemovedPools
    private let nodes: NodeRegistry
    private let network: Network
    private let events: EventLog
    private let waiters: Waiters
    /// The data of a hunt or a check is not the user's.
    private let isNeeded: Bool
    private var expected: [String: Progress] = [:]
    private var pathsInUse: Set<String> = []

    init(_ parts: SharedParts) {
        layout = parts.layout
        files = RemovedPools(layout)
        nodes = parts.nodes
        network = parts.network
        events = parts.events
        waiters = parts.waiters
        isNeeded = !parts.hasLives
    }

    /// A note for each kept pool, for `status`.
    var notes: [String] {
        ((try? files.paths()) ?? []).filter { !pathsInUse.contains($0) }.map {
            "a removed node's pool is kept until `down`, or until you delete the file. If you have not sent it again:\n"
                + RemovedPools.command(toSend: $0)
        }
    }

    /// Call this before the removal stops the node.
    func expect(_ node: Node) -> Progress {
        let progress = expected[node.name] ?? Progress(from: node.state)
        expected[node.name] = progress
        return progress
    }

    /// Begins the handover of a node whose last process has exited.
    ///
    /// - Throws: if the pool could not be kept. The node's folder must then stay.
    func begin(_ node: Node) throws(SystemCallError) {
        let progress = expected.removeValue(forKey: node.name) ?? Progress(from: .stopped)
        guard isNeeded else { return }
        let staysInPlace = node.keepsFolder || node.folder == .original
        if !staysInPlace { progress.kept = try keepSetAsidePools(of: node.name) }
        guard try files.sizeOfPool(of: node.name) != nil else { return }
        let pool = layout.poolPath(of: node.name)
        let others = nodes.all.filter { $0 !== node }
        switch heir(of: node, in: progress.state, among: others) {
        case .found(let heir):
            let path = staysInPlace ? pool : try files.keep(pool, of: node.name)
            send(path, to: heir, progress) { [self, name = node.name] failure in
                if staysInPlace { return }
                guard let failure else { return DaemonLog.noting { try File.remove(path) } }
                progress.kept.append(reportKept(path, of: name, because: failure))
            }
        case .missing(let reason):
            if staysInPlace || files.hasTwin(node.name, among: others.map(\.name)) { return }
            progress.kept.append(reportKept(try files.keep(pool, of: node.name), of: node.name, because: reason))
        }
    }

    /// Keeps a node's edited and rescued pool files. No other node imports them automatically, because only the user
    /// knows whether an edited transaction belongs in the mesh.
    private func keepSetAsidePools(of node: String) throws(SystemCallError) -> [KeptPool] {
        try files.setAsidePools(of: node).map { pool throws(SystemCallError) in
            reportKept(try files.keep(pool, of: node), of: node, because: "it had set \(File.split(pool).name) aside")
        }
    }

    private enum Heir {
        case found(Node)
        case missing(reason: String)
    }

    /// The daemon could carry a pool across a partition, too, but the partition would then not be a true one.
    private func heir(of node: Node, in state: NodeState, among others: [Node]) -> Heir {
        guard Self.activeStates.contains(state) else { return .missing(reason: "it was not running") }
        let ready = others.filter { $0.state == .ready }
        if ready.isEmpty { return .missing(reason: "no other node is ready") }
        let reachable = ready.filter { !network.faults.isCut(node.name, $0.name) }
        if reachable.isEmpty { return .missing(reason: "faults cut it off from the other nodes") }
        let able = reachable.filter { $0.driver.member?.takesOrders == true }
        let best = able.first { $0.driver.member?.isUpToDateAndWell == true } ?? able.first
        return best.map(Heir.found) ?? .missing(reason: "the program of the other nodes cannot take over a pool")
    }

    private func send(
        _ path: String,
        to heir: Node,
        _ progress: Progress,
        done: @escaping (_ failure: String?) -> Void
    ) {
        var hasAnswered = false
        var failure: String? = "\(heir.name) stopped answering while it took them over"
        progress.isAwaitingHeir = true
        pathsInUse.insert(path)
        heir.driver.member?.takeOver(path) { [waiters, name = heir.name] problem in
            hasAnswered = true
            failure = problem.map { "\(name) could not take them all (\($0))" }
            waiters.hasChanged = true
        }
        waiters.once({ hasAnswered || heir.state != .ready }) { [self] in
            pathsInUse.remove(path)
            done(failure)
            progress.isAwaitingHeir = false
            // The request that waits for this may have been checked already in this turn.
            waiters.loop.schedule(at: waiters.loop.now) { [waiters] in waiters.hasChanged = true }
        }
    }

    private func reportKept(_ path: String, of node: String, because reason: String) -> KeptPool {
        let kept = KeptPool(node: node, reason: reason, path: path, command: RemovedPools.command(toSend: path))
        events.record(.warning, node: node, message: kept.text.replacing("\n", with: ". "))
        return kept
    }
}
