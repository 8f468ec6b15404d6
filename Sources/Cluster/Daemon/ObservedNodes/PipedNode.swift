import Basics
import ClusterConfig
import ControlAPI
import EventLoop
import JSON
import MaelstromLines
import MaelstromModel
import Posix
import Supervision
import WireModel

/// Drives a program that speaks Maelstrom's protocol. The wire process gets its standard input and output, and tells
/// when it has answered `init`.
final class PipedNode: NodeDriver {
    /// The descriptors of a process that is being spawned.
    private final class Streams {
        let input: Pipe
        let output: Pipe

        init() throws(SystemCallError) {
            input = try Pipe(nonblocking: .writer)
            output = try Pipe(nonblocking: .reader)
        }
    }

    private unowned let node: Node
    private unowned let observer: MeshObserver
    private unowned let all: PipedNodes
    private let program: OwnProgram
    private var streams: Streams?
    private var pid: Int32?
    private lazy var client = MaelstromClient(of: address, node.loop)
    private lazy var timer = DeadlineTimer(node.loop) { [unowned self] in tick() }
    private var cluster: Cluster { node.cluster }
    private var address: SocketAddress { node.addresses(of: node.settings.port)[0] }
    private(set) var complaint: String?
    private(set) var cannotGetReady = false

    init(_ node: Node, _ observer: MeshObserver, among all: PipedNodes) {
        (self.node, self.observer, self.all) = (node, observer, all)
        program = OwnProgram(node)
    }

    // MARK: Processes

    var startCondition: StartCondition? { nil }
    var environment: NodeEnvironment.Additions { program.environment }
    var usesTerminal: Bool { false }

    func willSpawn(_ request: inout SpawnRequest) throws(SpawnError) {
        guard case .descriptors(_, let log) = request.output else {
            preconditionFailure("the node opens the log first")
        }
        program.forgetLastProcess()
        do {
            let made = try Streams()
            request.input = made.input.reader.rawValue
            request.output = .descriptors(output: made.output.writer.rawValue, error: log)
            streams = made
        } catch {
            throw .system(error)
        }
    }

    func attach(to process: NodeProcess) {
        node.watchLog(notingGrowth: true)
        (pid, complaint, cannotGetReady) = (process.pid, nil, false)
        if let streams = streams.take() {
            DaemonLog.noting { try handOver(streams, of: process.pid) }
        }
        timer.set(after: .zero)
    }

    private func handOver(_ streams: Streams, of pid: Int32) throws(SystemCallError) {
        let members = cluster.nodes(visibleTo: node).map(\.number)
        let order = PipeOrder(
            node: node.number,
            pid: Int(pid),
            members: members,
            address: "\(address)",
            plan: all.plan.json
        )
        let (input, output) = (
            try streams.input.writer.duplicate().take(), try streams.output.reader.duplicate().take()
        )
        cluster.wire.process.send(.pipes(order), owning: [input, output])
        all.processes[pid] = PipedNodes.Process(members: members)
    }

    func becameReady() {
        if !cannotGetReady { complaint = nil }
        cannotGetReady = false
        node.readinessChanged(true)
    }

    func made(_ mistake: ClusterEvent.Mistake, isCertain: Bool) {
        complaint = mistake.problem
        cannotGetReady = isCertain && node.lifecycle.state == .starting
        let message = "\(node.name) \(mistake.problem). \(mistake.advice)"
        cluster.events.record(.warning, node: node.name, message: message, mistake: isCertain ? mistake : nil)
        cluster.meshChanged()
    }

    /// The protocol has no message that asks whether a node is alive, so it counts as alive while its pipes are open.
    private func tick() {
        guard let pid else { return }
        timer.set(after: (cluster.setup.plan.lifecycle.health ?? HealthPolicy()).interval)
        guard let process = all.processes[pid] else { return restartWithoutPipes() }
        if process.isReady, node.lifecycle.state == .starting { becameReady() } else { node.heartbeat() }
    }

    private func restartWithoutPipes() {
        guard cluster.wire.isActive, !cluster.wire.hasTakenOver, cluster.shutdown == nil,
            [.starting, .ready].contains(node.lifecycle.state)
        else { return }
        node.warn("its standard input and output have ended with the wire process", advice: "It is restarted")
        node.handle { $0.restartRequested(at: node.loop.now) }
    }

    func hung(_ reason: KillReason) { program.hung(reason) }

    func exited(_ status: ExitStatus) {
        timer.cancel()
        if let pid = pid.take() { all.processes[pid] = nil }
        (complaint, cannotGetReady) = (nil, false)
        program.exited(status, hasOwnPort: false)
    }

    // MARK: Questions

    func describe(in status: inout NodeStatus) {
        status.peers = observer.peers(of: node)
        status.address = "tcp://localhost:\(node.settings.port)"
        (status.protocolID, status.reason) = (all.plan.id(of: node.number), complaint)
    }

    // The node has no pool, and the wire process answers for its messages.
    func sync(request: Int) {}
    func hasSynced(_ request: Int) -> Bool { true }

    // MARK: Requests

    var intake: Intake { .receives }

    func submit(_ submission: Submission, answer: @escaping Answer) throws(APIError) {
        guard submission.object["type"]?.string != nil else {
            throw APIError(
                .badRequest,
                "\(node.name) takes the body of a request with its type, such as \(all.sample.text())"
            )
        }
        all.submissions += 1
        client.ask(submission.object, within: MaelstromLimits.replyTime) {
            [name = node.name, id = String(all.submissions)] in
            switch $0 {
            case .reply(let body) where body["type"] == "error":
                answer(
                    .failure(APIError(.rejected, "\(name) has answered with an error: \(Mistake.quote(body.bytes()))"))
                )
            case .reply(let body): answer(.success(Receipt(id: id, node: name, reply: body)))
            case .mistaken(let mistake):
                answer(.failure(APIError(.notStored, "\(name) \(mistake.problem). \(mistake.advice)")))
            case .unreachable(let reason):
                answer(.failure(APIError(.unavailable, "cannot submit to \(name): \(reason)")))
            case .unanswered(let reason):
                answer(
                    .failure(
                        APIError(
                            .notStored,
                            "\(name) has received the request (\(reason)); see: supervisor logs \(name)"
                        )
                    )
                )
            }
        }
    }
}
