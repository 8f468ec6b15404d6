import Basics
import ClusterFiles
import EventLoop
import Posix
import Supervision
import WireCalls

/// Finds the links of all nodes when they are observed without a wire.
///
/// Asking the nodes in their own protocol would leave traces: a node of the teaching network answers only at an address
/// that it then keeps and passes on. Instead this reads the kernel's table of connections: a node has dialled another
/// if one of its sockets is connected to that node's port.
///
/// The kernel does not announce new connections. So this checks soon after a node has changed, then in longer and
/// longer pauses until no link is missing, and for each status request. What built-in workers report about their links
/// only tells when to check.
final class KernelLinks {
    private static let firstPause: Duration = .milliseconds(10)
    private static let maxPause: Duration = .seconds(1)
    /// The pause after a check is at least this many times the duration of the check, to leave time for the daemon's
    /// other work.
    private static let throttleFactor = 10
    /// The longest such pause. A check also seems to take long if the daemon was suspended during it.
    private static let maxThrottledPause: Duration = .seconds(10)

    private unowned let mesh: MeshTracker
    private let nodes: NodeRegistry
    private let book: SocketBook
    private let loop: EventLoop
    private var formation: ClusterFormation { mesh.current.formation }
    private lazy var timer = DeadlineTimer(loop) { [unowned self] in checkAndReschedule() }
    private var pause = KernelLinks.firstPause
    private var checkedAt: Instant?
    /// The duration of the last check.
    private var cost: Duration = .zero
    private var links: [NodeName: Set<NodeName>] = [:]

    init(_ mesh: MeshTracker, _ nodes: NodeRegistry, _ book: SocketBook, _ loop: EventLoop) {
        self.mesh = mesh
        self.nodes = nodes
        self.book = book
        self.loop = loop
    }

    /// A node became ready or unready, or a built-in worker has reported a change of its links.
    func changed() {
        pause = Self.firstPause
        mesh.change { $0.isQuiet = false }
        if formation.linksExpected > 0 { scheduleCheck() } else { timer.cancel() }
    }

    /// Checks the links, unless the last check is recent.
    func refresh() {
        guard formation.readyCount > 1 else { return }
        if let checkedAt, loop.now - checkedAt < Self.maxPause { return }
        check()
    }

    /// Schedules the next check. An earlier one stays, so that steady changes do not put it off for ever.
    private func scheduleCheck() {
        timer.set(to: min(timer.deadline, loop.now + Self.throttled(pause: pause, cost: cost)))
    }

    /// Returns the pause before the next check.
    ///
    /// - Parameters:
    ///   - pause: the desired pause.
    ///   - cost: the duration of the last check.
    static func throttled(pause: Duration, cost: Duration) -> Duration {
        max(pause, min(cost * throttleFactor, maxThrottledPause))
    }

    /// Continues while links are missing, unless the programs seem to make none.
    private func checkAndReschedule() {
        check()
        pause = min(pause * 2, Self.maxPause)
        if formation.links == formation.linksExpected { return }
        if pause == Self.maxPause, !mesh.current.hasHadLinks {
            mesh.change { $0.isQuiet = true }
        } else {
            scheduleCheck()
        }
    }

    private func check() {
        checkedAt = loop.now
        let start = MonotonicClock.now()
        defer { cost = MonotonicClock.now() - start }
        do throws(SystemCallError) {
            let found = try findLinks()
            if found != links { pause = Self.firstPause }
            links = found
            mesh.change { $0.observed(found) }
        } catch {
            DaemonLog.write("cannot inspect the nodes' connections: \(error)")
        }
    }

    /// Returns the nodes that each node has dialled.
    private func findLinks() throws(SystemCallError) -> [NodeName: Set<NodeName>] {
        var targets: [UInt64: NodeName] = [:]
        for socket in try TCPSocket.connected() {
            targets[socket.inode] = book.node(listeningAt: socket.remote)
        }
        var links: [NodeName: Set<NodeName>] = [:]
        for node in nodes.all {
            guard let process = node.process, !process.isReaped else { continue }
            let sockets = ProcessTree.members(under: process.pid).flatMap(TCPSocket.inodes)
            links[node.name] = Set(sockets.compactMap { targets[$0] }).subtracting([node.name])
        }
        return links
    }
}
