import ControlAPI
import EventLoop
import Posix
import Supervision
import Time
import Transport

/// The open link to a built-in worker, with the latest reports and the pending requests.
final class WorkerLink {
    let connection: Connection
    let node: Node
    private var peerNames: SortedSet<PeerName>
    private(set) var pool: PoolReport
    /// Submitted transactions that the worker has not answered yet, by request number.
    private var submissions: [Int: (Result<String, APIError>) -> Void] = [:]
    private var nextRequest = 1
    /// The latest answered ``ControlAPI/SupervisorMessage/sync(request:)``.
    private(set) var lastSynced = 0
    private let version: String
    /// Whether the worker is of b6388ec, and has outlived an upgrade. It reports no messages, knows only cuts, delay and
    /// loss, and does not answer `sync`. It shows itself by confirming the faults of its welcome.
    private(set) var isOfFirstRelease = false

    /// A worker closes its link after a larger message, and the transactions behind that one would be lost.
    private static let largestOrderInBytes = 1 << 20
    /// A little longer than such a worker holds back the report of its pool.
    private static let poolReportDelay: Duration = .milliseconds(25)

    /// - Parameters:
    ///   - node: the node whose current process is at the other end.
    ///   - registration: the worker's first message.
    init(_ connection: Connection, _ node: Node, _ registration: WorkerRegistration) {
        self.connection = connection
        self.node = node
        peerNames = SortedSet(registration.peers.map(PeerName.init))
        pool = registration.pool
        version = registration.version
    }

    /// The worker's peers: the names of nodes of the cluster, by number; the addresses of others.
    var peers: [String] { peerNames.elements.map(\.text) }

    /// Welcomes the worker and marks the node as ready.
    func begin() {
        let interval = node.cluster.setup.plan.lifecycle.health?.interval.seconds
        send(
            .welcome(
                heartbeatSeconds: interval,
                faults: faults(),
                messagesPerSecond: node.cluster.reportRate
            )
        )
        if node.cluster.lastSync > 0 { sync(request: node.cluster.lastSync) }
        node.cluster.linksReported { $0.peersReported(by: node.name, peers) }
        node.cluster.formation.poolReported(by: node.name, pool)
        guard let process = node.process else { return }
        node.handle { $0.becameReady(process.spawn, at: node.loop.now) }
    }

    func received(_ message: WorkerMessage) {
        switch message {
        case .register:
            connection.close(.policyViolation, reason: "registered already")
        case .peers(let joined, let left):
            report(joined: joined, left: left)
        case .pool(let report):
            pool = report
            node.cluster.formation.poolReported(by: node.name, report)
            node.cluster.meshChanged()
        case .heartbeat:
            node.heartbeat()
        case .synced(let request):
            lastSynced = request
            node.cluster.meshChanged()
        case .faultsApplied(let revision):
            lastSynced = max(lastSynced, revision)
            node.cluster.meshChanged()
            guard !isOfFirstRelease else { return }
            isOfFirstRelease = true
            sync(request: node.cluster.lastSync)
        case .submitted(let request, let result):
            submissions.removeValue(forKey: request)?(result.outcome)
        }
    }

    private func report(joined: [String], left: [String]) {
        for peer in left { peerNames.remove(PeerName(peer)) }
        for peer in joined { peerNames.insert(PeerName(peer)) }
        node.cluster.linksReported { formation in
            for peer in left { formation.linkClosed(from: node.name, to: peer) }
            for peer in joined { formation.linkOpened(from: node.name, to: peer) }
        }
    }

    /// Sends a TRANSACTION message to the worker, which stores and forwards it.
    func submit(_ message: String, answer: @escaping (Result<String, APIError>) -> Void) {
        let order = SupervisorMessage.submit(request: nextRequest, message: message).json.bytes()
        guard order.count <= Self.largestOrderInBytes else {
            return answer(.failure(APIError(.rejected, "the transaction is too large: \(message.utf8.count) bytes")))
        }
        submissions[nextRequest] = answer
        connection.send(text: order)
        nextRequest += 1
    }

    /// Sends the worker its current faults.
    func sendFaults() {
        send(.faults(faults()))
    }

    private func faults(revision: Int = 0) -> WorkerFaults {
        var faults = node.cluster.faults(of: node)
        if version == Version.first { faults.revision = revision }
        return faults
    }

    /// Tells the worker how many of its messages to report.
    func sendReportRate() {
        if !isOfFirstRelease { send(.reportMessages(perSecond: node.cluster.reportRate)) }
    }

    /// Asks the worker to answer when it has carried out all earlier requests and reported all changes.
    func sync(request: Int) {
        guard isOfFirstRelease else { return send(.sync(request: request)) }
        // The worker confirms unchanged faults, too, so their revision can carry the number of the request.
        node.loop.schedule(after: Self.poolReportDelay) { [weak self] in
            if let self { send(.faults(faults(revision: request))) }
        }
    }

    /// The connection has closed. If its process is still running, the worker will reconnect.
    func ended() {
        let message = "\(node.name) disconnected before it answered; it may have stored the transaction"
        let lost = APIError(.notStored, message)
        for answer in submissions.values { answer(.failure(lost)) }
        submissions = [:]
        guard node.link === self else { return }
        node.link = nil
        guard let spawn = node.process?.spawn else { return }
        // After the other events of this turn: the process may have exited, which makes this report superfluous.
        node.loop.schedule(at: node.loop.now) { [node] in
            guard node.link == nil else { return }
            node.handle { $0.becameUnready(spawn, at: node.loop.now) }
        }
    }

    private func send(_ message: SupervisorMessage) {
        connection.send(text: message.json.bytes())
    }
}

/// The name of a peer. Shorter names sort first, so that node-2 comes before node-10.
private struct PeerName: Comparable, Sendable {
    let text: String

    init(_ text: String) {
        self.text = text
    }

    static func < (left: PeerName, right: PeerName) -> Bool {
        (left.text.utf8.count, left.text) < (right.text.utf8.count, right.text)
    }
}

extension SubmissionResult {
    fileprivate var outcome: Result<String, APIError> {
        switch self {
        case .stored(let id): .success(id)
        case .failed(let code, let message): .failure(APIError(APIError.Code(rawValue: code) ?? .rejected, message))
        }
    }
}

/// The WebSocket connections of all workers.
final class WorkerLinks {
    /// How long a worker may take to register.
    private static let registrationTimeout: Duration = .seconds(5)

    private unowned let cluster: Cluster
    private var links: [UInt64: WorkerLink] = [:]
    /// Connections whose worker has not registered yet, with the client's process id.
    private var unregistered: [UInt64: Int32] = [:]

    init(_ cluster: Cluster) {
        self.cluster = cluster
    }

    /// Prepares for the worker's registration on a connection that is being upgraded.
    func expect(_ connection: Connection, from pid: Int32) {
        unregistered[connection.id] = pid
        cluster.loop.schedule(after: Self.registrationTimeout) { [weak self, weak connection] in
            guard let connection, self?.unregistered[connection.id] != nil else { return }
            connection.close(.policyViolation, reason: "no registration within \(Self.registrationTimeout)")
        }
    }

    func received(_ payload: UnsafeRawBufferPointer, on connection: Connection) {
        let message: WorkerMessage
        do {
            message = try WorkerMessage(parsing: payload)
        } catch {
            connection.close(.invalidPayload, reason: "not a message of a worker")
            DaemonLog.write("closed a worker's link after an invalid message: \(error)")
            return
        }
        if let link = links[connection.id] {
            link.received(message)
        } else if case .register(let registration) = message, let pid = unregistered[connection.id] {
            register(registration, from: pid, on: connection)
        } else {
            connection.close(.policyViolation, reason: "the first message is a registration")
        }
    }

    /// Receives a report of messages that a worker has sent to its peers.
    func received(messages: UnsafeRawBufferPointer, on connection: Connection) {
        guard let link = links[connection.id] else {
            connection.close(.policyViolation, reason: "the first message is a registration")
            return
        }
        do {
            try link.node.cluster.record(messages: messages, from: link.node)
        } catch {
            connection.close(.invalidPayload, reason: "\(error)")
            DaemonLog.write("closed the link of \(link.node.name) after \(error)")
        }
    }

    func ended(_ connection: Connection) {
        unregistered[connection.id] = nil
        links.removeValue(forKey: connection.id)?.ended()
    }

    /// Accepts only the node's current process: an older one that is still exiting would report for its successor.
    private func register(_ registration: WorkerRegistration, from pid: Int32, on connection: Connection) {
        guard
            let node = cluster.node(registration.node), node.name == registration.node, node.isBuiltIn,
            let process = node.process, process.pid == pid, !process.isReaped
        else {
            connection.close(.policyViolation, reason: "process \(pid) is not that node's")
            return
        }
        unregistered[connection.id] = nil
        node.link?.connection.close(.goingAway, reason: "registered on another link")
        let link = WorkerLink(connection, node, registration)
        links[connection.id] = link
        node.link = link
        link.begin()
    }
}
