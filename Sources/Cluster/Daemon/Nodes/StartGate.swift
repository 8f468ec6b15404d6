import Basics
import ControlAPI
import EventLoop
import Planning
import Posix
import Supervision

/// Holds the nodes that want a process, until ``Admission`` lets them start.
package final class StartGate {
    /// What a node that wants a process has to do.
    package enum Answer {
        case start
        /// The node is a job with `job: once` that must not run.
        case skipJob
        case refuse(reason: Sentence)
    }

    /// How often to check whether a known peer listens. Without the wire, no event reports that.
    private static let portCheckInterval: Duration = .milliseconds(20)
    private static let portTimeout: Duration = .seconds(10)

    private let nodes: NodeRegistry
    private let loop: EventLoop
    private let events: EventLog
    private var waiting: [(node: Node, id: SpawnID)] = []
    private lazy var portCheck = DeadlineTimer(loop) { [unowned self] in reconsider() }
    /// The nodes whose old processes hold ports that others may need.
    private var moving: [Node] = []
    /// The nodes that are restarted together, and may still have their old processes.
    private var exiting: [Node] = []
    /// The nodes whose files a power cut has yet to put back, once for each cut.
    private var held: [Node] = []
    /// Has ``releaseWaiting()`` called, as soon as no event is being handled.
    let reconsider: () -> Void
    /// Returns why a node's new settings would start it without its data; nil if they would not.
    var dataLeftBehind: (Node) -> Sentence? = { _ in nil }
    /// False once the cluster is going down.
    var isOpen = true

    init(_ nodes: NodeRegistry, _ loop: EventLoop, _ events: EventLog, reconsider: @escaping () -> Void) {
        self.nodes = nodes
        self.loop = loop
        self.events = events
        self.reconsider = reconsider
    }

    /// Decides whether a node may start a new process now. If the node has to wait, the gate adds the node to its
    /// queue, and this method returns nil.
    /// ``releaseWaiting()`` later passes the answer to ``Node/follow(_:for:)``.
    ///
    /// A restart that need not wait takes no timer and no turn of the loop.
    func admit(_ node: Node, _ id: SpawnID) -> Answer? {
        // The last process may have written its data only as it stopped, after the update had looked.
        if let reason = node.ledger.copyFailure ?? dataLeftBehind(node) { return .refuse(reason: reason) }
        if node.isWanted, mayStart(node) { return startOrSkip(node) }
        waiting.append((node, id))
        return nil
    }

    /// Answers the nodes that no longer have to wait.
    func releaseWaiting() {
        if areMovesOver { moving = [] }
        while let node = exiting.last, node.state != .stopping {
            exiting.removeLast()
            if exiting.isEmpty { waiting = waiting.sorted(on: \.node.name) }
        }
        while let index = waiting.firstIndex(where: { !$0.node.isWanted || mayStart($0.node) }) {
            let (node, id) = waiting.remove(at: index)
            let answer = node.isWanted ? startOrSkip(node) : .refuse(reason: "the request to start it was withdrawn")
            node.follow(answer, for: id)
        }
    }

    /// Starts no process until these nodes have left their old ports.
    func awaitMoves(of nodes: [Node]) { moving += nodes }

    /// Starts no process until these nodes have exited, and then starts them by number, as `up` does. Otherwise hundreds
    /// of nodes might dial a known peer that is not back yet.
    func awaitExits(of nodes: [Node]) { exiting += nodes }

    /// Gives these nodes no process until ``endHold(of:)``.
    func hold(_ nodes: [Node]) { held += nodes }

    func endHold(of nodes: [Node]) {
        for node in nodes {
            if let index = held.firstIndex(where: { $0 === node }) { held.remove(at: index) }
        }
        reconsider()
    }

    var areMovesOver: Bool { !moving.contains { $0.wanted.leavesPorts(of: $0.settings) } }

    /// Gives up the start of a node that waits.
    func refuse(_ node: Node, _ reason: Sentence) {
        guard let index = waiting.firstIndex(where: { $0.node === node }) else { return }
        node.follow(.refuse(reason: reason), for: waiting.remove(at: index).id)
    }

    /// Gives a job with `job: once` a process only if it has a permit.
    ///
    /// Every kind of start calls this method: a request by the user, an automatic restart and a reset. So this one
    /// check covers all of them.
    private func startOrSkip(_ node: Node) -> Answer {
        guard node.settings.job == .once, node.permit == nil else { return .start }
        if node.hasFailedJob { return .refuse(reason: JobObstacle.failure.announcement(of: node)) }
        if !node.wanted.runsOnRequest {
            events.record(.warning, node: node.name, message: JobObstacle.existingCluster.announcement(of: node))
        }
        return .skipJob
    }

    private func mayStart(_ node: Node) -> Bool {
        if held.contains(where: { $0 === node }) { return false }
        // A restarting database gets its process even during a shutdown, because apps have yet to save to it.
        let isAllowed = isOpen || node.returnDeadline != nil
        switch isAllowed && exiting.isEmpty && areMovesOver ? nodes.admission.decision(on: node) : .wait {
        case .start: return true
        case .wait: return false
        case .startIfListening(let peers):
            if !portCheck.isSet { portCheck.set(after: Self.portCheckInterval) }
            return peers.contains(where: seemsToListen)
        }
    }

    /// Whether the node listens, or has had ``portTimeout`` to do so: a program may use no TCP port, and some kernels hide
    /// their listeners.
    private func seemsToListen(_ node: Node) -> Bool {
        guard node.state == .starting, let uptime = node.lifecycle.uptime(at: loop.now) else { return false }
        let addresses = node.addresses(of: node.settings.port)
        return uptime >= Self.portTimeout || addresses.contains { (try? AcceptQueue.count(at: $0)) != nil }
    }
}

extension Node: AdmissionCandidate {
    package var hasProcess: Bool { process != nil }
    package var skipsTurn: Bool { !options.restartsInTurn && history.exitedAt != nil }
    package var startCondition: StartCondition? { driver.startCondition }
}
