import Basics
import ControlAPI
import EventLoop
import Gossip
import Posix
import Supervision
import Transport
import WebSocket

/// The link to the supervisor: reports readiness, heartbeats, peers and the pool, and receives orders.
///
/// If the link breaks, the worker keeps serving the mesh and redials, so a restarted supervisor finds its nodes
/// again. The supervisor sends them SIGCONT so that they redial at once.
final class SupervisorLink {
    private let path: String
    private unowned let worker: Worker
    private var connection: Connection?
    private var isOpen = false
    private var pause = SupervisorLink.firstPause
    private var redial: TimerID?
    private var heartbeat: TimerID?
    private var heartbeatInterval: Duration?
    private var poolTimer: TimerID?
    /// The peers, in order, and the pool as last reported.
    private var reportedPeers: [String] = []
    private var reportedPool: WorkerMessage?

    private static let firstPause: Duration = .milliseconds(20)
    private static let maxPause: Duration = .milliseconds(500)
    /// How long to collect changes of the pool before reporting them together.
    private static let poolReportDelay: Duration = .milliseconds(20)
    /// Names of peers in one message. Peers choose their names and their number, so the limit keeps messages small
    /// enough for the supervisor to read.
    private static let namesPerMessage = 256

    init(path: String, worker: Worker) {
        self.path = path
        self.worker = worker
    }

    func isMine(_ candidate: Connection) -> Bool {
        connection === candidate
    }

    func connect() {
        guard !worker.isStopping else { return }
        connection = worker.transport.dial(unixPath: path, target: APICall(.link).target)
    }

    /// Redials at once after SIGCONT. The signal means that a supervisor has started or that this process was
    /// suspended.
    func redialNow() {
        pause = Self.firstPause
        guard connection == nil else { return }
        if let redial { worker.loop.cancel(redial) }
        redial = nil
        connect()
    }

    // MARK: Events

    func opened() {
        isOpen = true
        pause = Self.firstPause
        reportedPeers = Array(worker.node.peerNames.prefix(Self.namesPerMessage))
        let pool = currentPool
        reportedPool = .pool(pool)
        send(
            .register(
                WorkerRegistration(
                    node: worker.settings.name,
                    pid: Int(CurrentProcess.pid),
                    version: Version.current,
                    peers: reportedPeers,
                    pool: pool,
                    countsBytes: true,
                    compatibility: Version.compatibility
                )
            )
        )
        peersChanged()
        reportPool()
    }

    func received(_ payload: UnsafeRawBufferPointer) {
        do {
            switch try SupervisorMessage(parsing: payload) {
            case .welcome(let seconds, let faults, let messagesPerSecond):
                welcomed(heartbeatSeconds: seconds)
                worker.reportMessages(perSecond: messagesPerSecond)
                worker.apply(faults)
                worker.joinWithFaults()
            case .faults(let faults): worker.apply(faults)
            case .reportMessages(let rate): worker.reportMessages(perSecond: rate)
            case .reportTraffic:
                // `status` asks for the traffic, and should show the problems of this moment.
                worker.checkPool()
                reportPool()
                send(.traffic(worker.traffic))
            case .mesh(let order): carryOut(order)
            case .ask(let request, let question):
                answer(question, request: request)
            case .sync(let request):
                worker.checkPool()
                reportPool()
                worker.sendReportsNow()
                send(.synced(request: request))
            case .submit(let request, let message): submit(message, request: request)
            case .shutdown: worker.stop("ordered by the supervisor")
            }
        } catch {
            worker.log.write(.warn, "unreadable message from the supervisor", ["problem": "\(error)"])
        }
    }

    func ended(_ end: ConnectionEnd) {
        if isOpen { worker.log.write(.warn, "lost the supervisor", ["reason": "\(end)"]) }
        isOpen = false
        connection = nil
        worker.handovers = []
        worker.reportMessages(perSecond: nil)
        if let heartbeat { worker.loop.cancel(heartbeat) }
        heartbeat = nil
        redial = worker.loop.schedule(after: pause) { [weak self] in
            self?.redial = nil
            self?.connect()
        }
        pause = min(pause * 2, Self.maxPause)
    }

    private func welcomed(heartbeatSeconds: Double?) {
        worker.log.write(.debug, "registered with the supervisor")
        heartbeatInterval = heartbeatSeconds.map { .seconds($0) }
        scheduleHeartbeat()
    }

    private func carryOut(_ order: MeshOrder) {
        switch order {
        case .member(let port): worker.cluster?.ports.insert(port)
        case .takeOver(let path): worker.handovers.append(Handover(of: path))
        case .dial(let address):
            // A user who has emptied the list of known peers wants this node to dial nobody.
            if worker.settings.knownPeers.isEmpty { return }
            worker.execute(worker.node.rejoin(at: address, now: worker.loop.now))
        }
    }

    private func answer(_ question: PoolQuestion, request: Int) {
        guard let connection else { return }
        worker.answer(question, on: connection.id) { [unowned self] answer, bytes in
            send(.answered(request: request, answer))
            bytes?.withUnsafeBytes { connection.send(.binary, $0) }
        }
    }

    private func submit(_ message: String, request: Int) {
        let number = worker.expectAnswer(.supervisor(request))
        Array(message.utf8).withUnsafeBytes { worker.node.submitted($0, by: number) }
    }

    // MARK: Reports

    /// Answers a request to submit a transaction. Reports the pool first, so that a client that then waits for equal
    /// pools does not see an outdated report.
    func answer(_ request: Int, _ result: SubmissionResult) {
        if case .stored = result { reportPool() }
        send(.submitted(request: request, result))
    }

    func send(_ message: WorkerMessage) {
        guard isOpen else { return }
        connection?.send(text: message.json.bytes(.compact))
    }

    /// The number of bytes that the supervisor has not read yet.
    var backlog: Int { connection?.backlog ?? 0 }

    /// Sends a ``MessageBatch``.
    func send(messages batch: UnsafeRawBufferPointer) {
        guard isOpen else { return }
        connection?.send(.binary, batch)
    }

    func peersChanged() {
        guard isOpen else { return }
        // Once the supervisor knows of a new link, it may report the mesh as formed. So it has to know before that
        // whether this node is catching up.
        if case .pool(_, _, let reported, _) = reportedPool, reported != catchUpGoal { reportPool() }
        let peers = worker.node.peerNames
        let joined = peers.lacking(in: reportedPeers)
        let left = reportedPeers.lacking(in: peers)
        reportedPeers = peers
        for start in stride(from: 0, to: max(joined.count, left.count), by: Self.namesPerMessage) {
            let part = { (names: [String]) in Array(names.dropFirst(start).prefix(Self.namesPerMessage)) }
            send(.peers(joined: part(joined), left: part(left)))
        }
    }

    func poolChanged() {
        guard isOpen, poolTimer == nil else { return }
        poolTimer = worker.loop.schedule(after: Self.poolReportDelay) { [weak self] in
            guard let self else { return }
            poolTimer = nil
            reportPool()
        }
    }

    /// Reports the pool and the node's problems, if they have changed.
    func reportPool() {
        guard isOpen else { return }
        let report = WorkerMessage.pool(
            currentPool,
            problems: worker.problemSentences,
            catchingUpTo: catchUpGoal,
            rejected: worker.metrics.transactionsRejected
        )
        guard report != reportedPool else { return }
        reportedPool = report
        send(report)
    }

    private var catchUpGoal: Int? { worker.node.catchUpGoal(now: worker.loop.now) }

    private var currentPool: PoolReport {
        PoolReport(
            transactions: worker.node.pool.count,
            fingerprint: worker.node.pool.summary.fingerprintText
        )
    }

    /// Schedules the next heartbeat on a multiple of the interval. All workers on a machine then send heartbeats at the
    /// same time, along with the pings of their links, which wakes the supervisor less often.
    private func scheduleHeartbeat() {
        if let heartbeat { worker.loop.cancel(heartbeat) }
        heartbeat = heartbeatInterval.map { interval in
            let next = (worker.loop.now + .nanoseconds(1)).roundedUp(to: interval)
            return worker.loop.schedule(at: next) { [weak self] in
                guard let self else { return }
                send(.heartbeat)
                scheduleHeartbeat()
            }
        }
    }
}

extension [String] {
    /// Returns the names that the other list lacks. Both lists are sorted, so this takes one pass.
    fileprivate func lacking(in other: [String]) -> [String] {
        var position = 0
        return filter { name in
            while position < other.count, other[position] < name { position += 1 }
            return position == other.count || other[position] != name
        }
    }
}
