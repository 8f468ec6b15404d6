import Basics
import ClusterFiles
import ControlAPI
import EventLoop
import Posix
import WireModel

/// Keeps a wire process running while the nodes need one, and knows why there is none otherwise.
final class WireSupervisor {
    /// How often the wire process may exit within ``exitWindow``. Beyond that it would only crash again.
    private static let maxExits = 20
    private static let exitWindow: Duration = .seconds(1)

    private unowned let cluster: Cluster
    private lazy var reports = WireReports(cluster)
    private(set) lazy var process = WireHandle(
        cluster.layout,
        cluster.loop,
        received: { [unowned self] in reports.received($0, &$1) },
        exited: { [unowned self] in processExited() }
    )
    private var recentExits: [Instant] = []
    /// The latest sync request that the wire process has answered.
    var lastSynced = 0
    /// Whether the connections of new processes are intercepted.
    private(set) var isActive = false
    /// Why connections are not intercepted, although nodes run programs of the user's own.
    private var obstacle: String?

    init(_ cluster: Cluster) {
        self.cluster = cluster
    }

    // MARK: Questions

    /// Whether faults depend on the wire. Otherwise the nodes apply them.
    var isNeeded: Bool { cluster.observer != nil || cluster.setup.plan.observesConnections }

    /// What `status` says if the wire is missing.
    var notes: [String] {
        obstacle.map { ["messages and faults need the connections of the nodes to be observed: \($0)"] } ?? []
    }

    /// - Parameter purpose: what the client wants, such as `faults`.
    /// - Throws: if the nodes run programs of the user's own, and their connections are not observed.
    func require(for purpose: String) throws(APIError) {
        guard isNeeded, !isActive else { return }
        let why = obstacle ?? "the wire process has not started"
        throw APIError(.conflict, "\(purpose) need the connections of the nodes to be observed: \(why)")
    }

    /// - Throws: unless a wire process that follows all orders of this release carries the connections.
    func requireCurrentProcess(for purpose: String) throws(APIError) {
        try require(for: purpose)
        if isActive, !process.isOutdated { return }
        let need = isActive ? "a newer wire process than the upgrade has kept" : "`wire: all` in cluster.yaml"
        throw APIError(.conflict, "\(purpose) need \(need); start again with: supervisor down --keep && supervisor up")
    }

    /// Whether the wire process has answered this sync request or a later one; true without a wire.
    func hasSynced(_ request: Int) -> Bool { !isActive || lastSynced >= request }

    // MARK: Start

    /// Takes over the wire process of an earlier daemon, or starts one if the nodes need it.
    func takeOverOrStart(after record: ClusterRecord?) {
        let plan = cluster.setup.plan
        let isWanted = plan.observesConnections
        if process.takeOver() {
            isActive = isWanted
        } else if isWanted, let record, WireRecovery(cluster).hasUnfilteredNodes(in: record) {
            obstacle =
                "the nodes were started without that; start them again with: supervisor down --keep && supervisor up"
        } else if isWanted, cluster.setup.canStart {
            startProcess()
        }
        if isNeeded, plan.wire == .off {
            obstacle = "`wire: off` in cluster.yaml forbids it"
        }
    }

    private func startProcess() {
        do throws(WireObstacle) {
            try process.start()
            isActive = true
            obstacle = nil
            for calls in cluster.interception.nodes.all { calls.shareWithWire() }
            process.send(.faults(cluster.faults))
            process.send(.sync(request: cluster.lastSync))
        } catch {
            isActive = false
            obstacle = "\(error)"
            DaemonLog.write("cannot observe connections: \(error)")
            // The nodes of an earlier daemon are known only in the next turn.
            cluster.loop.schedule(at: cluster.loop.now) { [weak cluster] in
                if let cluster { WireRecovery(cluster).restartUnansweredNodes() }
            }
        }
    }

    /// Finishes a start or a takeover, once the wire process has returned everything that it kept.
    func handoverCompleted() {
        if process.isOfOtherVersion {
            // The nodes survive the replacement, because the old process has returned their intercepted calls.
            process.end()
            processExited()
        }
        process.send(.faults(cluster.faults))
        let recovery = WireRecovery(cluster)
        recovery.restartUnansweredNodes()
        if isActive { recovery.closeUnobservedConnections() }
    }

    // MARK: Exit

    /// Starts another wire process, unless it keeps exiting. All relayed connections have ended, and the programs dial
    /// again.
    private func processExited() {
        cluster.interception.wireExited()
        guard cluster.shutdown == nil, isActive else { return }
        cluster.events.record(.warning, message: "the wire process has exited; connections between nodes were closed")
        let now = cluster.loop.now
        recentExits = recentExits.filter { now - $0 < Self.exitWindow } + [now]
        if recentExits.count <= Self.maxExits { return startProcess() }
        isActive = false
        obstacle = "the wire process keeps exiting; \(cluster.layout.daemonLogPath) may say why"
        DaemonLog.write("the wire process has exited \(recentExits.count) times within \(Self.exitWindow); giving up")
    }

    /// Ends the wire process, because all nodes have stopped.
    func stop() {
        isActive = false
        cluster.interception.nodes.removeAll()
        cluster.interception.traps.releaseAll()
        process.end()
    }
}
