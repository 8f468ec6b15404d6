import Basics
import ClusterConfig
import ClusterFiles
import ControlAPI
import EventLoop
import Posix
import Transport
import WireCalls

// The daemon is one thread with one event loop. A request or an exit becomes an event for a node's NodeLifecycle, the Node
// carries out the actions that it returns, and the end of the turn answers the requests that waited for the change.
//
//     API, Page         ControlServer answers commands at the control socket, and browsers at the PageListener
//     Cluster           Cluster owns the nodes and all the parts below; it adds nodes, resets them and shuts down
//     StartChecks       Preflight refuses a start that cannot succeed
//     Nodes             Node spawns, signals and restarts one node's processes, and knows its program through a NodeDriver
//     ReportingNodes    the driver of programs that report to the daemon, such as the built-in node
//     ObservedNodes     the driver of all other programs; OwnPrograms explains their exits
//     Faults            faults of links, clocks and disks; Interception leads connections through the wire process
//     NodeFolders, StateFiles, Logs    what the daemon writes
//     Takeover          ends an earlier daemon, and adopts its nodes

/// The long-lived process of a cluster: supervises its nodes and serves the control socket.
package enum DaemonProcess {
    /// Runs until the cluster is down, and returns the exit code of the process.
    ///
    /// Reports the result of the start as described at ``StartReport``. SIGTERM and SIGINT act like `down --keep`.
    package static func run(_ options: DaemonOptions) -> Int32 {
        CurrentProcess.ignoreBrokenPipes()
        CurrentProcess.raiseDescriptorLimit()
        let layout = Layout.ofWorkingDirectory(file: options.configFile)
        let report = StartReport(options.readiness)
        do throws(APIError) {
            try enter(options.directory)
            if let predecessor = options.predecessor { try Takeover(layout: layout).end(predecessor) }
            let lock = try DaemonLock.acquire(layout)
            let handover = RootHandover(layout)
            defer { DaemonLog.noting { try handover?.perform { DaemonLog.write("\($0)") } } }
            let daemon = try start(layout, isForStopping: options.isForStopping)
            report.ready()
            daemon.run()
            _ = consume lock
            return 0
        } catch {
            report.failed(error)
            DaemonLog.write("cannot start: \(error)")
            return error.code == .configuration ? 4 : 1
        }
    }

    /// Makes the cluster's directory the working directory, so that the daemon finds it again after a move.
    private static func enter(_ directory: String) throws(APIError) {
        do {
            try CurrentProcess.changeWorkingDirectory(to: directory)
        } catch {
            throw APIError(.internalError, "\(error)")
        }
    }

    /// Cleans up after a failed start, unless there is a state file of an earlier daemon.
    private static func start(_ layout: Layout, isForStopping: Bool) throws(APIError) -> RunningDaemon {
        do throws(APIError) {
            return try RunningDaemon(layout, isForStopping: isForStopping)
        } catch {
            if !layout.hasRecord { DaemonFiles(layout: layout).remove(keepingState: false) }
            throw error
        }
    }
}

/// The parts of a running daemon.
private struct RunningDaemon {
    /// How long to wait at exit for clients that are slow to read the last events, logs and responses.
    private static let readerTimeout: Duration = .seconds(2)

    private let loop: EventLoop
    private let cluster: Cluster
    private let server: ControlServer
    private let signals: SignalSource
    private let hosts: HostClaim?
    private let gateways: HostClaim?

    /// - Parameter isForStopping: whether the daemon only stops the nodes of an earlier one.
    init(_ layout: Layout, isForStopping: Bool) throws(APIError) {
        var record = try StateMigration(layout: layout).load()
        var setup = isForStopping ? try ClusterSetup.forStopping(layout) : try ClusterSetup.load(layout)
        // The copy of `hunt` or `check` has a loopback of its own, so its addresses are in nobody's way.
        let needsHosts =
            setup.plan.hosts == .separate && setup.canStart && (try? TemporaryRoot(around: layout))?.isForRun != false
        hosts = needsHosts ? try HostClaim(layout, recorded: record?.hosts) : nil
        setup.plan.hostBlock = hosts?.block ?? record?.hosts ?? setup.plan.hostBlock
        // Servers of the machine see the gateways, so even a copy needs addresses of its own for them.
        let hasNAT = setup.canStart && setup.plan.overrides.values.contains { $0.nat != nil }
        gateways = hasNAT ? try HostClaim(layout, recorded: nil) : nil
        let need = record.map { DescriptorNeed($0.nodes.count, of: setup.plan) }
        if let record, setup.canStart {
            try need?.check()
            try Preflight(layout, setup, Loopback(hosts: setup.plan.separateHosts)).checkRestart(of: record)
        }
        do throws(SystemCallError) {
            var stopped: [String] = []
            if isForStopping, need?.fits() == false, var known = record {
                stopped = try LowDescriptorStop(layout: layout, policy: setup.plan.lifecycle.stop).perform(on: &known)
                record = known
            }
            let socketPaths = try SocketPlace(layout).prepare()
            loop = try EventLoop()
            var limits = TransportLimits()
            limits.acceptedConnections = setup.plan.nodeNumbers.count + ClientConnections.maxTotal
            let transport = Transport(loop: loop, limits: limits)
            for path in socketPaths { try transport.listen(privatelyAt: path) }
            let cluster = try Cluster(layout, setup, transport, gateways: gateways?.block)
            cluster.stoppedBefore = stopped
            let server = ControlServer(cluster, transport)
            signals = try SignalSource([.terminate, .interrupt], loop: loop) { signal in
                DaemonLog.write("\(signal): stopping all nodes, keeping their data")
                server.goDown(keepingData: true) { _ in }
            }
            if setup.canStart { server.page.open(setup.plan, last: record?.page, on: transport) }
            cluster.page = server.page.address ?? record?.page
            // Before any node is started or adopted: their connections may have to be intercepted.
            cluster.wire.takeOverOrStart(after: record)
            if let record { try Restoration(cluster, record).perform() }
            cluster.wire.awaitHandover()
            self.cluster = cluster
            self.server = server
        } catch {
            throw APIError(.internalError, "\(error)")
        }
    }

    func run() {
        cluster.began()
        var isOrphaned = false
        DaemonLog.noting {
            try whenOwnerExits {
                isOrphaned = true
                server.goDown(keepingData: false) { _ in }
            }
        }
        DaemonLog.noting {
            try withExtendedLifetime(hosts) { () throws(SystemCallError) in try loop.run() }
            try server.transport.writeRest(until: MonotonicClock.now() + Self.readerTimeout)
        }
        signals.cancel()
        if isOrphaned, let root = cluster.copy?.root { DaemonLog.noting(root.delete) }
    }

    /// Runs an action when the command that has made this temporary cluster is gone.
    private func whenOwnerExits(_ action: @escaping () -> Void) throws(SystemCallError) {
        guard let root = cluster.copy?.root else { return }
        if let owner = try root.owner() {
            // The loop keeps the source.
            _ = try ChildExitSource(owner, loop: loop) { _ in action() }
        } else {
            loop.schedule(at: loop.now, action)
        }
    }
}

/// The options of `supervisor daemon`.
package struct DaemonOptions: Equatable, Sendable {
    /// The canonical path of the cluster's directory.
    package var directory: String
    /// The configuration file, if it is not `cluster.yaml`.
    package var configFile: String?
    /// Whether the daemon only stops the nodes of an earlier one, even if the configuration is invalid.
    package var isForStopping: Bool
    /// The running daemon that this one replaces.
    package var predecessor: Int32?
    /// An inherited descriptor for the daemon's ``StartReport``.
    package var readiness: Int32?

    package init(
        directory: String,
        configFile: String? = nil,
        isForStopping: Bool,
        predecessor: Int32? = nil,
        readiness: Int32? = nil
    ) {
        self.directory = directory
        self.configFile = configFile
        self.isForStopping = isForStopping
        self.predecessor = predecessor
        self.readiness = readiness
    }
}

/// Tells the process that started the daemon whether the start succeeded.
///
/// It writes to the inherited pipe or socket, then closes it:
/// - `ready`, followed by a line feed: the control socket answers, and the nodes of an earlier daemon are restored.
/// - `error CODE MESSAGE`, followed by a line feed: the daemon ends. CODE is one of ``ControlAPI/APIError/Code``; `conflict`
///   means that another daemon holds the lock. MESSAGE is for people; it may have several lines, and ends where the pipe
///   ends.
struct StartReport: ~Copyable {
    private let descriptor: FileDescriptor?

    /// - Parameter number: the descriptor, which this value will close; nil if nobody waits.
    init(_ number: Int32?) {
        descriptor = number.map { FileDescriptor(owning: $0) }
    }

    consuming func ready() {
        write("ready\n")
    }

    consuming func failed(_ error: APIError) {
        write("error \(error.code.rawValue) \(error.message)\n")
    }

    private func write(_ text: String) {
        // The parent may have exited; the daemon continues.
        try? descriptor?.writeAll(Array(text.utf8))
    }
}
