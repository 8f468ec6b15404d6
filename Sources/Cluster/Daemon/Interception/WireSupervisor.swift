import Basics
import ClusterFiles
import ControlAPI
import EventLoop
import Posix
import Supervision
import WireCalls
import WireModel

/// Keeps a wire process running while the nodes need one, and knows why there is none otherwise.
final class WireSupervisor {
    /// How often the wire process may exit within ``exitWindow``. Beyond that it would only crash again.
    private static let maxExits = 20
    private static let exitWindow: Duration = .seconds(1)

    private unowned let cluster: Cluster
    private var recovery: WireRecovery { WireRecovery(interception: cluster.interception, events: cluster.events) }
    private lazy var reports = WireReports(cluster)
    private(set) lazy var process = WireHandle(
        cluster.layout,
        cluster.loop,
        received: { [unowned self] in reports.received($0, &$1) },
        exited: { [unowned self] in processExited() }
    )
    /// Whether the process of an earlier daemon has yet to return everything that it has kept.
    private(set) var hasTakenOver = false
    private var recentExits: [Instant] = []
    /// The latest sync request that the wire process has answered.
    var lastSynced = 0
    /// The bytes that the wire process has counted, by node.
    var traffic = TrafficPoll<[String: PeerTraffic]>()
    /// Whether a wire process carries what new processes send each other.
    private(set) var isActive = false
    /// Whether a wire process has the address book, and so can carry datagrams.
    private(set) var sharesBook = false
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

    /// What `status` says if other nodes can reach a program that it calls private.
    var unguarded: [String] {
        if isActive, process.knowsPlaces { return [] }
        let names = cluster.nodes.filter { !$0.settings.place.canBeDialled && cluster.observer?[$0.name] != nil }.map(
            \.name
        )
        if names.isEmpty { return [] }
        let reason =
            isActive
            ? "for datagrams, because the upgrade has kept an older wire process; start again with: "
                + "supervisor down --keep && supervisor up"
            : "without the wire"
        return ["other nodes can still reach \(ReadableText.few(names)): being private is not enforced \(reason)"]
    }

    /// What an outdated wire process lets pass.
    var unreached: [String] {
        guard isActive, !process.carriesDatagrams else { return [] }
        return [
            "the upgrade has kept an older wire process, which carries no datagrams; start again with: "
                + "supervisor down --keep && supervisor up"
        ]
    }

    /// - Throws: if a wire is missing that the drivers need, or that gives the nodes separate hosts.
    func requireForNodes() throws(APIError) {
        try cluster.observer?.drivers.requireWire()
        guard cluster.setup.plan.hosts == .separate,
            let reason = isActive ? Loopback.obstacle : obstacle ?? "its process has not started"
        else { return }
        throw APIError(
            .configuration,
            "`hosts: separate` needs the wire, which cannot run here: \(reason)\n"
                + "Or share the machine's addresses: delete `hosts` and `worker.port`, and use {{port}}"
        )
    }

    /// - Parameter purpose: what the client wants, such as `faults`.
    /// - Throws: if the nodes run programs of the user's own, and their connections are not observed.
    func require(for purpose: String) throws(APIError) {
        guard isNeeded, !isActive else { return }
        let why = obstacle ?? "the wire process has not started"
        throw APIError(.conflict, "\(purpose) need the connections of the nodes to be observed: \(why)")
    }

    /// - Throws: unless a wire process with at least this ``WireReport/revision`` carries the connections.
    func requireProcess(since revision: Int, for purpose: String) throws(APIError) {
        try require(for: purpose)
        if isActive, process.revision >= revision { return }
        let need = isActive ? "a newer wire process than the upgrade has kept" : "`wire: all` in cluster.yaml"
        throw APIError(.conflict, "\(purpose) need \(need); start again with: supervisor down --keep && supervisor up")
    }

    /// Whether the wire process has answered this sync request or a later one; true without a wire.
    func hasSynced(_ request: Int) -> Bool { !isActive || lastSynced >= request }

    /// Tells the wire process whether a client reads the messages.
    func shareWatch() {
        if process.revision >= 6 { process.send(.watched(cluster.messages.isWatched)) }
    }

    func requestTraffic() {
        if process.countsBytes { traffic.request(now: cluster.loop.now) { process.send(.reportTraffic) } }
    }

    func forgetTraffic(of node: String) {
        if process.countsBytes { process.send(.forgetTraffic(node: node)) }
    }

    /// Keeps the address book of the wire process equal to the daemon's.
    func share(_ change: BookChange) {
        switch change {
        case .connected: if !process.knowsDetours { return }
        case .placed, .rebound, .crossed, .unplugged: if !process.knowsPlaces { return }
        default: break
        }
        if sharesBook { process.send(.book(change.json)) }
    }

    private func shareBook() {
        guard !sharesBook, process.carriesDatagrams else { return }
        sharesBook = true
        for change in cluster.interception.book.contents { share(change) }
    }

    // MARK: Start

    /// Takes over the wire process of an earlier daemon, or starts one if the nodes need it.
    func takeOverOrStart(after record: ClusterRecord?) {
        let plan = cluster.setup.plan
        let isWanted = plan.needsWireProcess
        if process.takeOver() {
            (isActive, hasTakenOver) = (isWanted, true)
        } else if plan.observesConnections, let record, WireRecovery.hasUnfilteredNodes(in: record, cluster.layout) {
            obstacle =
                "the nodes were started without that; start them again with: supervisor down --keep && supervisor up"
        } else if isWanted, cluster.setup.canStart {
            startProcess()
        }
        if isNeeded, !isWanted, plan.wire == .off {
            obstacle = "`wire: off` in cluster.yaml forbids it"
        }
    }

    /// Waits until the process of an earlier daemon has returned the nodes' calls. Until then it has their only
    /// descriptors, and the address book is incomplete.
    func awaitHandover() { process.readReports { !hasTakenOver } }

    private func startProcess() {
        do throws(WireObstacle) {
            try process.start(testingInterception: cluster.setup.plan.observesConnections)
            isActive = true
            obstacle = nil
            shareBook()
            for calls in cluster.interception.nodes.all { calls.shareWithWire() }
            process.send(.faults(cluster.faults))
            process.send(.sync(request: cluster.lastSync))
        } catch {
            isActive = false
            obstacle = "\(error)"
            DaemonLog.write("cannot observe connections: \(error)")
            // The nodes of an earlier daemon are known only in the next turn.
            cluster.loop.schedule(at: cluster.loop.now) { [weak cluster] in
                if let cluster { cluster.wire.recovery.restartUnanswered(among: cluster.nodes) }
            }
        }
    }

    /// Finishes a start or a takeover, once the wire process has returned everything that it kept.
    func handoverCompleted() {
        if process.isOfOtherVersion || cluster.setup.plan.hasNetwork && !process.knowsPlaces {
            // The nodes survive the replacement, because the old process has returned their intercepted calls.
            process.end()
            processExited()
        }
        process.send(.faults(cluster.faults))
        shareWatch()
        recovery.restartUnanswered(among: cluster.nodes)
        // A new wire process reports at once, when the first nodes are just starting and have nothing to repair.
        guard exchange(&hasTakenOver, with: false), isActive else { return }
        shareBook()
        // The book names only unusual places, and the earlier daemon may have had other ones.
        for node in cluster.nodes { share(.placed(node: node.number, node.settings.place)) }
        // The wire process does not know of exits that no daemon has seen.
        for node in cluster.nodes where node.process == nil { cluster.interception.exited(node) }
        recovery.enterUnknownListeners()
        recovery.closeUnobservedConnections()
    }

    // MARK: Exit

    /// Starts another wire process, unless it keeps exiting. All relayed connections have ended, and the programs dial
    /// again.
    private func processExited() {
        sharesBook = false
        traffic = TrafficPoll()
        cluster.interception.wireExited()
        cluster.observer?.drivers.wireExited()
        guard cluster.shutdown == nil, isActive else { return }
        cluster.events.record(
            .warning,
            message: "the wire process has exited; connections between nodes were closed, and bytes count from 0 again"
        )
        let now = cluster.loop.now
        recentExits = recentExits.filter { now - $0 < Self.exitWindow } + [now]
        if recentExits.count <= Self.maxExits { return startProcess() }
        isActive = false
        obstacle = "the wire process keeps exiting; \(cluster.layout.daemonLogPath) may say why"
        DaemonLog.write("the wire process has exited \(recentExits.count) times within \(Self.exitWindow); giving up")
    }

    /// Ends the wire process, because all nodes have stopped.
    func stop() {
        (isActive, sharesBook) = (false, false)
        cluster.interception.nodes.removeAll()
        cluster.interception.traps.releaseAll()
        process.end()
    }
}
