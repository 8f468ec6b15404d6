import Basics
import ClusterFiles
import ControlAPI
import DaemonNetwork
import EventLoop
import Supervision
import Transport
import WebSocket

/// A WebSocket connection over which a program reports to its ``ReportingNode``; see docs/reference/node-link.md.
final class NodeLink: ConnectionOwner, MemberLink {
    private static let registrationTimeout: Duration = .seconds(5)
    /// The built-in node closes its link after a larger message, and the transactions behind that one would be lost.
    private static let maxOrderBytes = 1 << 20
    /// How long a ready program may take to answer its first `sync`, for which commands wait.
    private static let syncTimeout: Duration = .seconds(5)

    private unowned let drivers: Drivers
    private var loop: EventLoop { drivers.transport.loop }
    private let connection: Connection
    private let pid: Int32
    private var registration: WorkerRegistration?
    /// The node that has registered.
    private var name: NodeName?
    /// Nil before the registration, and once the link is retired.
    private weak var driver: ReportingNode?
    /// Submitted transactions that the program has not answered yet, by request number.
    private var submissions: [Int: NodeDriver.Answer] = [:]
    private var nextRequest = 1
    /// Nil unless the program answers questions about its pool.
    private(set) var questions: PoolQuestions?
    private(set) var traffic = TrafficPoll<PeerTraffic>()
    private(set) var lastSynced = 0 { didSet { driver?.answered() } }
    private lazy var syncTimer = DeadlineTimer(loop) { [unowned self] in
        if lastSynced == 0, driver?.mayIgnoreSync == true { refuse("sync was not answered with synced") }
    }

    /// - Parameter pid: the process at the other end, according to the kernel.
    init(_ connection: Connection, from pid: Int32, _ drivers: Drivers) {
        self.drivers = drivers
        self.connection = connection
        self.pid = pid
        loop.schedule(after: Self.registrationTimeout) { [weak self] in
            guard let self, registration == nil else { return }
            refuse("no registration within \(Self.registrationTimeout)")
        }
    }

    // MARK: From the program

    func received(_ payload: UnsafeRawBufferPointer, _ kind: MessageKind, on connection: Connection) {
        do {
            let message = kind == .text ? try WorkerMessage(parsing: payload) : nil
            guard let name else { return register(message) }
            if let message {
                try received(message, from: name)
            } else if questions?.take(bytes: payload) != true {
                try driver?.reported(messages: payload)
            }
        } catch {
            refuse(
                "the node has sent an invalid message to the supervisor",
                .invalidPayload,
                detail: "the message is not valid (\(error))"
            )
        }
    }

    private func register(_ message: WorkerMessage?) {
        guard case .register(let found) = message else { return refuse("the first message has to be a registration") }
        guard let name = NodeName(text: found.node), let driver = drivers.reporting[name], driver.owns(pid) else {
            return refuse("process \(pid) tried to register under a node name that is not its own")
        }
        registration = found
        self.name = name
        // The link stays open without a driver, because the node would only connect again.
        if driver.needsSameVersion, !found.isCompatible {
            return driver.refuseIncompatibleProgram(version: found.version)
        }
        self.driver = driver
        if found.isCompatible { questions = PoolQuestions(to: name) { [weak self] in self?.send($0) } }
        driver.registered(found, on: self)
    }

    private func received(_ message: WorkerMessage, from name: NodeName) throws(DamagedMessageBatch) {
        switch message {
        case .register: refuse("registered already")
        case .peers(let joined, let left): driver?.reported(joined: joined, left: left)
        case .pool(let pool, let problems, let goal, let rejected):
            driver?.member?.rejectedCount = rejected
            driver?.reported(pool, problems: problems, catchingUpTo: goal)
        case .answered(let request, let answer): questions?.received(answer, to: request)
        case .tookOver(let path, let failure): driver?.member?.tookOver(path, failure: failure)
        case .sent(let peer, let kind, let text): try driver?.reported(message: text, kind: kind, to: peer)
        case .heartbeat: driver?.heartbeat()
        case .traffic(let counts): reported(counts)
        case .synced(let request): lastSynced = request
        case .submitted(let request, .stored(let id, let isDuplicate)):
            submissions.removeValue(forKey: request)?(.success(Receipt(id: id, node: name, isDuplicate: isDuplicate)))
        case .submitted(let request, .failed(let code, let message)):
            let error = APIError(APIError.Code(rawValue: code) ?? .rejected, Sentence(message))
            submissions.removeValue(forKey: request)?(.failure(error))
        }
    }

    /// Keeps the counts by the names of the nodes, without those of peers outside the cluster.
    private func reported(_ counts: PeerTraffic) {
        var named = PeerTraffic()
        for peer in counts.peers {
            // A removed node has no entry in `names`, but the bytes that it has exchanged still count.
            guard let name = drivers.nodes.names[peer] ?? NodeName(text: peer) else { continue }
            named[name.text].add(counts[peer])
        }
        traffic.answered(named)
        driver?.answered()
    }

    private func refuse(_ reason: String, _ code: CloseCode = .policyViolation, detail: String? = nil) {
        let sender = driver ?? drivers.reporting.values.first { $0.owns(pid) }
        sender?.violatedProtocol(
            "the node used SUPERVISOR_SOCKET incorrectly, so the supervisor closed that connection: "
                + (detail ?? reason),
            on: self
        )
        DaemonLog.write("closed the link of process \(pid): \(detail ?? reason)")
        connection.close(code, reason: reason)
    }

    func ended(_ connection: Connection, _ end: ConnectionEnd) {
        guard let name else { return }
        // This comes first, so that a transaction that is submitted again goes to another node.
        driver?.linkEnded()
        questions?.close()
        let problem: Sentence = "\(node: name) disconnected before it answered; it may have stored the transaction"
        for answer in submissions.values { answer(.failure(APIError(.notStored, problem, mayBeStored: true))) }
    }

    /// Ignores further reports. Answers to submissions still count.
    ///
    /// - Parameter reason: why the connection is closed; nil if it ends by itself.
    func retire(reason: String? = nil) {
        driver = nil
        if let reason { connection.close(.goingAway, reason: reason) }
    }

    // MARK: To the program

    func welcome(_ faults: WorkerFaults, heartbeats interval: Duration?, reportRate: Int?) {
        send(.welcome(heartbeatSeconds: interval?.seconds, faults: faults, messagesPerSecond: reportRate))
    }

    func submit(_ message: String, answer: @escaping NodeDriver.Answer) throws(APIError) {
        let order = SupervisorMessage.submit(request: nextRequest, message: message).json.bytes()
        guard order.count <= Self.maxOrderBytes else {
            throw APIError(.rejected, "the transaction is too large: \(message.utf8.count) bytes")
        }
        submissions[nextRequest] = answer
        connection.send(text: order)
        nextRequest += 1
    }

    /// The link keeps the order of messages, so the answer arrives after the reports of all that happened before.
    func sync(request: Int) {
        if lastSynced == 0, !syncTimer.isSet { syncTimer.set(after: Self.syncTimeout) }
        send(.sync(request: request))
    }

    var takesMeshOrders: Bool { registration?.isCompatible == true }

    func requestTraffic() {
        if registration?.countsBytes == true { traffic.request(now: loop.now) { send(.reportTraffic) } }
    }

    func send(_ message: SupervisorMessage) { connection.send(text: message.json.bytes()) }
}
