import Basics
import ClusterConfig
import ClusterFiles
import ControlAPI
import Daemon
import EventLoop
import NodeDisk
import Posix
import Supervision
import Transport
import WireCalls

/// Builds a ``Cluster`` on this machine and its disk, and runs its loop.
struct RunningDaemon {
    /// Enough for the exits and the heartbeats of all nodes. A busy daemon must read these before it judges a deadline.
    private static let eventsPerTurn = 8_192

    /// How long to wait at exit for clients that are slow to read the last events, logs and responses.
    private static let readerTimeout: Duration = .seconds(2)
    /// How long new folders wait for the mesh to form before they are brought to the disk.
    private static let maxDelayOfSync: Duration = .seconds(5)

    private let platform: LinuxPlatform
    private let server: ControlServer
    private let signals: SignalSource
    private let hosts: HostClaim?
    private let gateways: HostClaim?

    /// - Parameter isForStopping: whether the daemon only stops the nodes of an earlier one.
    init(_ layout: Layout, isForStopping: Bool) throws(APIError) {
        DaemonLog.noting(Bin(layout).finishInterruptedSwap)
        var record = try StateMigration(layout: layout).load()
        if !isForStopping, record?.hasIncompatibleNodes(in: layout) == true { throw .incompatibleCluster }
        let shell = CurrentProcess.environment()
        let variables = record?.variables(under: shell) ?? shell
        var setup: ClusterSetup =
            isForStopping ? .forStopping(layout, variables: variables) : try .load(layout, variables: variables)
        // The copy of `hunt` or `check` has a loopback of its own, so its addresses are in nobody's way.
        let needsHosts =
            setup.plan.hosts == .separate && setup.canStart && (try? TemporaryRoot(around: layout))?.isForRun != false
        hosts = needsHosts ? try HostClaim(layout, recorded: record?.hosts) : nil
        setup.plan.hostBlock = hosts?.block ?? record?.hosts ?? setup.plan.hostBlock
        let plan = setup.plan
        // Even a copy reserves its gateway addresses, because servers outside the cluster see them as source addresses.
        gateways = setup.canStart && plan.hasNAT ? try HostClaim(layout, recorded: nil) : nil
        if setup.canStart {
            try record?.requireFile(for: plan, in: layout)
            try record?.assignRoles(by: plan, in: layout)
            record?.holdBackNodes(movedBy: plan, in: layout)
            try Preflight.checkRestart(of: record, by: plan, in: layout, Loopback(hosts: plan.separateHosts))
        }
        do throws(SystemCallError) {
            var stopped: [NodeName] = []
            if isForStopping, var known = record, !DescriptorNeed(known.nodes.count, of: plan).fits() {
                stopped = try LowDescriptorStop(layout: layout).perform(on: &known, by: plan)
                record = known
            }
            let transport = try Self.listen(in: layout, nodes: plan.nodeNumbers.count)
            let copy = try CopyCleaner(of: layout)
            let parts = SharedParts(
                plan,
                layout,
                transport.loop,
                environment: variables,
                mayStart: setup.canStart,
                copy: copy,
                gateways: gateways?.block
            )
            let (templates, program) = (Templates(setup.templates, layout), try CurrentProcess.executablePath())
            platform = try LinuxPlatform(parts, templates, transport, program: program)
            let sync = FolderSync(program: program, layout, parts.loop) {
                [waiters = parts.waiters, mesh = parts.mesh] in
                waiters.once({ mesh.progress(during: nil).isUp }, orAfter: Self.maxDelayOfSync, then: $0)
            }
            let store = DiskStore(layout, parts.applied, templates, sync, copy: copy)
            let cluster = Cluster(parts, platform, store, bootID: try ProcessIdentity.currentBootID())
            cluster.shutdown.stoppedBefore = stopped
            cluster.ended = { Self.close(parts, keepingState: $0) }
            server = ControlServer(cluster, transport)
            signals = try SignalSource([.terminate, .interrupt], loop: parts.loop) { [server] signal in
                DaemonLog.write("\(signal): stopping all nodes, keeping their data")
                server.goDown(keepingData: true) { _ in }
            }
            DaemonLog.noting { () throws(SystemCallError) in try FolderAccess.closeOpenFolders(in: layout) }
            if setup.canStart { server.page.open(plan, last: record?.page, on: transport) }
            if let record, !setup.canStart {
                cluster.compatibility = record.compatibility
                cluster.earlierVariables = record.variables
            }
            cluster.page = server.page.address ?? record?.page
            parts.network.start(after: record, mayStartWire: setup.canStart)
            if let record { try cluster.restore(record) }
            parts.network.awaitHandover()
        } catch {
            throw APIError(.internalError, "\(error)")
        }
    }

    private static func listen(in layout: Layout, nodes: Int) throws(SystemCallError) -> Transport {
        let paths = try SocketPlace(layout).prepare()
        var limits = TransportLimits()
        limits.acceptedConnections = nodes + ClientConnections.maxTotal
        let transport = Transport(loop: try EventLoop(eventsPerTurn: Self.eventsPerTurn), limits: limits)
        // A client may be one of many on a busy machine, or a person who types. Only this user can connect.
        transport.mainListener.isPatient = true
        for path in paths { try transport.listen(privatelyAt: path) }
        return transport
    }

    func run() {
        let parts = server.parts
        parts.events.record(.supervisor, message: "the supervisor is running")
        platform.logRotator.startWatching(parts.layout.daemonLogPath)
        if parts.activity.current == .running { DaemonLog.noting(watchFolders) }
        // Subscribes to messages for the page of a failed `run`. Built-in nodes report them only to subscribers.
        if parts.copy?.root.recordsMessages == true { parts.messages.readerJoined(rate: .max) {} }
        var isOrphaned = false
        DaemonLog.noting {
            try whenOwnerExits {
                isOrphaned = true
                server.goDown(keepingData: false) { _ in }
            }
        }
        DaemonLog.noting {
            try withExtendedLifetime((hosts, gateways)) { () throws(SystemCallError) in try parts.loop.run() }
            try server.transport.writeRest(until: MonotonicClock.now() + Self.readerTimeout)
        }
        signals.cancel()
        if isOrphaned, let root = parts.copy?.root { DaemonLog.noting(root.delete) }
    }

    private func watchFolders() throws(SystemCallError) {
        let (cluster, nodes) = (server.cluster, server.parts.nodes)
        // The loop keeps the watch.
        let watch = try ClusterFolderMonitor(cluster.parts, FileRepair(cluster.parts, cluster.saver, platform))
        watch.foldersChanged = { [deleted = cluster.deletedNodes] in
            deleted.removeIfFolderIsLost(nodes.all.filter { !$0.lifecycle.isAtRest })
        }
        watch.willAbandon = { [hooks = cluster.hooks] in hooks.cancel(because: APIError.goingDown.message) }
    }

    /// Runs an action when the command that has made this temporary cluster is gone.
    private func whenOwnerExits(_ action: @escaping () -> Void) throws(SystemCallError) {
        let loop = server.parts.loop
        guard let root = server.parts.copy?.root else { return }
        if let owner = try root.owner() {
            // The loop keeps the source.
            _ = try ChildExitSource(owner, loop: loop) { _ in action() }
        } else {
            loop.schedule(at: loop.now, action)
        }
    }

    /// Deletes the daemon's own files, and stops the loop.
    private static func close(_ parts: SharedParts, keepingState: Bool) {
        // The events come before the lock is deleted, because another daemon may write them after that.
        parts.events.close()
        if parts.copy == nil {
            let cursors = LastCursors(event: parts.events.lastCursor, message: parts.messages.lastCursor)
            DaemonLog.noting { try cursors.save(in: parts.layout) }
        }
        DaemonFiles(layout: parts.layout).remove(keepingState: keepingState)
        // The responses are sent before the next turn.
        parts.loop.schedule(at: parts.loop.now, parts.loop.stop)
    }
}
