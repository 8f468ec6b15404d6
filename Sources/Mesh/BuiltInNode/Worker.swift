import Basics
import ControlAPI
import EventLoop
import Gossip
import Posix
import Transport
import WebSocket

// The program `node-worker`. Worker passes the events of its connections to a GossipNode (Worker+Connections), carries
// out the node's actions (Worker+Gossip), stores each turn's transactions (Worker+Transactions), and streams stored ones to
// peers that lack them (Worker+Transfers).
//
//     Start/            reads the command line and the settings, and runs the worker
//     Pool/             keeps the transactions in transactions.json; Worker+Pool schedules its work
//     Validator/        runs the user's program that decides which transactions get in
//     Answers/          answers the submitters when their transactions are on the disk
//     Feed/             sends stored and new transactions to the programs that read them
//     HTTPServer/       answers HTTP requests, among them those for health and metrics
//     HTTPLinks/        carries links over HTTP instead of WebSocket
//     KnownPeers/       finds the nodes that share a name, and warns of peers that cannot be reached
//     AccessControl/    refuses web pages, other clusters, other users, and clients without the token
//     SupervisorLink/   reports to the daemon, and receives its requests
//     Faults/           cuts links, and delays or drops their messages

/// Runs a node as a process: connects the gossip state machine to the event loop, the pool file and the network.
///
/// The state machine collects the transactions of each turn of the loop in a batch. At the end of the turn the worker
/// appends the batch to the pool file in one write, and pushes it to peers. Every connection then sends its output in
/// one write. The submitters are answered in a later turn, when the disk has the batch.
final class Worker {
    let settings: WorkerSettings
    let loop: EventLoop
    let transport: Transport
    let log: Log
    let requestGuard: RequestGuard
    var accessPolicy: AccessPolicy
    let started: Instant
    var node: GossipNode
    let folder: PoolFolder
    var poolFile: PoolFile
    var problems = NodeProblems()
    /// The pools of removed nodes that this node has yet to take over, oldest first.
    var handovers: [Handover] = []
    /// Nil unless a supervisor has started the node.
    var cluster: ClusterMark?
    var supervisor: SupervisorLink?
    var validator: Validator?
    /// The pending dials by connection, and the connection of each pending dial.
    var dials: [UInt64: PendingDial] = [:]
    var dialConnections: [DialID: Connection] = [:]
    var httpLinks = HTTPLinkTable()
    /// The submitters that wait for an answer, by the request number given to the state machine.
    var waiting: [UInt64: RequestOrigin] = [:]
    var nextRequest: UInt64 = 1
    var pendingAnswers = PendingAnswers()
    /// The pool downloads in progress, by connection.
    var downloads: [UInt64: PoolDownload] = [:]
    var readers = FeedReaders()
    var cursors: FeedCursors
    /// How fast each link has taken the transactions that its peer lacked.
    var paces: [LinkID: TransferPace] = [:]
    /// The field `Host` of the request that is being upgraded to WebSocket.
    var hostOfUpgrade: String?
    var metrics = WorkerMetrics()
    /// The bytes that no open WebSocket connection counts; see ``traffic``.
    var pastTraffic = PeerTraffic()
    var isStopping = false
    /// The current faults of this node's links. Without faults the value is nil, so that a message costs only one
    /// check.
    var faults: LinkFaults?
    /// The messages to report; nil while nobody watches, so that a message costs only one check.
    var reports: MessageRecorder?
    lazy var reportTimer = DeadlineTimer(loop) { [unowned self] in sendReports() }
    /// Whether to wait for the supervisor's welcome, with its faults, before opening links.
    var awaitsFaults: Bool
    lazy var delayTimer = DeadlineTimer(loop) { [unowned self] in endDelays() }
    /// Whether to tell the supervisor about changed peers at the end of the turn.
    var hasPeersChanged = false
    /// Schedules the next call of `tick`.
    private lazy var gossipTimer = DeadlineTimer(loop) { [unowned self] in execute(node.tick(now: loop.now)) }
    /// Makes clients wait for slow peers.
    var flow = FlowControl()
    lazy var flowTimer = DeadlineTimer(loop) { [unowned self] in flowTimedOut() }
    lazy var synchroniseTimer = DeadlineTimer(loop) { [unowned self] in beginSynchronisation() }
    lazy var synchronisationResults = CallbackSource { [unowned self] in synchronisationEnded() }
    /// How often and why known peers could not be reached since the last time.
    var failedDials: [NodeAddress.Key: DialFailures] = [:]
    var recoveryTimer: TimerID?

    /// The limits of the connections. Some are reserved for peers and health checks, however many clients there are.
    private static var transportLimits: TransportLimits {
        var limits = TransportLimits()
        limits.reservedConnections = 128
        return limits
    }

    /// How long to wait for links to close when the node stops.
    private static let stopGrace: Duration = .seconds(1)

    init(
        _ settings: WorkerSettings,
        loop: EventLoop,
        node: GossipNode,
        folder: consuming PoolFolder,
        poolFile: consuming PoolFile
    ) {
        self.settings = settings
        self.loop = loop
        self.node = node
        self.folder = folder
        self.poolFile = poolFile
        cursors = FeedCursors(of: settings.name)
        log = Log(level: settings.logLevel)
        requestGuard = RequestGuard(settings)
        accessPolicy = AccessPolicy(settings, requestGuard)
        transport = Transport(loop: loop, limits: Self.transportLimits)
        transport.secret = settings.secret
        transport.localTrust = accessPolicy.localTrust
        started = loop.now
        awaitsFaults = settings.awaitsFaults
        cluster = settings.cluster
        transport.delegate = self
        transport.turnEnds = { [unowned self] in endTurn() }
        transport.report = { [unowned self] problem in
            log.write(.warn, problem)
            problems.noteIncident(problem, now: self.loop.now)
        }
        problems.leftovers = self.folder.leftovers
    }

    /// Creates the worker of a node with its own event loop, and loads the pool.
    convenience init(_ settings: WorkerSettings) throws(WorkerFailure) {
        var random = SystemRandomNumberGenerator()
        var node = GossipNode(
            GossipNode.Settings(
                identity: NodeIdentity(id: settings.name, incarnation: random.next()),
                address: settings.address,
                knownPeers: settings.knownPeers,
                topology: settings.topology,
                validatedMesh: settings.validator == nil ? nil : settings.cluster?.id ?? ""
            ),
            seed: random.next()
        )
        let folder = try PoolFolder(locking: settings.folder)
        var pool = try PoolLoader(path: folder.poolPath).load(into: &node)
        pool.file.makeCopy(in: folder.targetFolder)
        let repair = pool.repair.take()
        // Create the loop after loading the pool, since its clock starts here. Otherwise the first dials would time out
        // at once after a long load.
        let loop = try WorkerFailure.callingSystem(try EventLoop())
        self.init(settings, loop: loop, node: node, folder: folder, poolFile: pool.file)
        for remark in settings.remarks {
            log.write(.warn, "odd line in .env", ["line": "\(remark.line)", "reason": remark.reason])
        }
        if case .relaidOut(_, duplicates: 1..., _) = repair { problems.lossyRepair = repair }
        if let repair { log.write(.warn, "repaired transactions.json", ["repair": "\(repair)"]) }
    }

    // MARK: Start and stop

    /// Listens on the node's addresses, connects to the supervisor and joins the mesh.
    func start() throws(WorkerFailure) {
        for address in settings.listen {
            do {
                try transport.listen(on: address)
            } catch {
                let cause =
                    error.isMissingAddress
                    ? "; this machine has no such address, so set BIND to one that it has"
                    : Self.holder(of: settings.port)
                throw .port("cannot listen on \(address): \(error)\(cause)")
            }
        }
        if transport.localTrust == .ownUser, !transport.canTellUsers {
            transport.localTrust = .everybody
            log.write(.warn, "this machine hides the owners of sockets, so only a token can keep its other users out")
        }
        try listenForChecks()
        if let path = settings.supervisorSocket {
            supervisor = SupervisorLink(path: path, worker: self)
            supervisor?.connect()
        }
        log.write(
            .info,
            "started",
            ["node": settings.name, "address": settings.address?.text ?? "none", "transactions": "\(node.pool.count)"]
        )
        if let failure = poolFile.failure { poolFailed(failure) }
        validator = settings.validator.map { Validator($0, of: self) }
        validator?.start()
        checkPoolRegularly()
        if !awaitsFaults { joinMesh() }
    }

    /// Returns the end of an error message that names the process using a port.
    private static func holder(of port: UInt16) -> String {
        switch try? PortHolder.find(port: port) {
        case .process(let holder): "; process \(holder.pid) (\(holder.command)) has it"
        case .hidden: "; a process of another user has it"
        case .nobody, nil: ""
        }
    }

    /// Joins the mesh after the supervisor has sent the faults, so that they apply from the first link on.
    func joinWithFaults() {
        guard awaitsFaults else { return }
        awaitsFaults = false
        if !isStopping { joinMesh() }
    }

    /// Closes every link, and stops the loop once all links are closed or ``stopGrace`` has passed.
    func stop(_ reason: String) {
        guard !isStopping else { return }
        isStopping = true
        log.write(.info, "stopping", ["reason": reason])
        checkPool()
        validator?.stop()
        if !node.batch.isEmpty { commitTransactions() }
        sendAllAnswers()
        supervisor?.reportPool()
        transport.stopListening()
        sendReportsNow()
        for link in node.links.all { carrier(of: link.id)?.close(.goingAway) }
        for connection in dialConnections.values { connection.drop() }
        loop.schedule(after: Self.stopGrace) { [unowned self] in loop.stop() }
        stopIfDone()
    }

    func stopIfDone() {
        if isStopping && node.links.count == 0 { loop.stop() }
    }

    /// Synchronises the pool file after the loop has ended.
    func finish() {
        do throws(SystemCallError) {
            try poolFile.synchronise()
            try ensurePoolIsIntact()
            log.write(.info, "stopped", ["transactions": "\(node.pool.count)"])
        } catch {
            log.write(.error, "cannot synchronise transactions.json", ["error": "\(error)"])
        }
    }

    // MARK: Turns

    private func endTurn() {
        validator?.turnEnded()
        if !node.batch.isEmpty { commitTransactions() }
        continueHandover()
        if hasPeersChanged {
            hasPeersChanged = false
            supervisor?.peersChanged()
        }
        let hasMoreForReaders = readers.count > 0 && continueFeeds()
        let needsAnotherTurn = hasMoreForReaders || !handovers.isEmpty
        let nextPiece = min(continueTransfers(), needsAnotherTurn ? loop.now : .distantFuture)
        // A stopping node has no later turn for its answers.
        if isStopping { sendAllAnswers() } else if !pendingAnswers.isEmpty { sendAnswers() }
        log.flush()
        gossipTimer.set(to: isStopping ? .distantFuture : min(node.nextDeadline, nextPiece))
    }
}

/// A dial that has neither opened nor failed yet.
struct PendingDial {
    let dial: DialID
    let address: NodeAddress
    /// The HANDSHAKE in the opening request, if there is one.
    let greeting: [UInt8]?
    /// When the dial began, in microseconds since 1970.
    let begunAt = Timestamp.microsecondsNow()
}
