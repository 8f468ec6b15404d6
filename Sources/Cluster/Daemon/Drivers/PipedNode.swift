import Basics
import ClusterConfig
import ClusterFiles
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
    private unowned let drivers: Drivers
    private let plan: MaelstromPlan
    private let program: OwnProgram
    private var streams: Streams?
    private var pid: Int32?
    /// The numbers of the nodes that `init` has named; nil unless the wire process holds the pipes.
    private(set) var members: [NodeName]?
    private var hasAnsweredInit = false
    private lazy var client = MaelstromClient(of: address, node.loop)
    private lazy var timer = DeadlineTimer(node.loop) { [unowned self] in tick() }
    private var address: SocketAddress { node.addresses(of: node.settings.port)[0] }
    private(set) var complaint: String?
    private(set) var cannotGetReady = false

    init(_ node: Node, _ plan: MaelstromPlan, _ drivers: Drivers) {
        self.node = node
        self.plan = plan
        self.drivers = drivers
        program = OwnProgram(node, drivers.network)
    }

    // MARK: Processes

    var startCondition: StartCondition? { nil }
    var environment: NodeEnvironment.Additions { .init(fromFolderOf: node) }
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

    func attach(to process: LatestProcess) {
        (pid, complaint, cannotGetReady) = (process.pid, nil, false)
        if let streams = streams.take() {
            DaemonLog.noting { try handOver(streams, of: process.pid) }
        }
        timer.set(after: .zero)
    }

    private func handOver(_ streams: Streams, of pid: Int32) throws(SystemCallError) {
        let members = drivers.nodes.visible(to: node).map(\.name)
        let order = PipeOrder(
            node: node.name,
            pid: Int(pid),
            members: members,
            address: "\(address)",
            plan: plan.json
        )
        let (input, output) = (
            try streams.input.writer.duplicate().take(), try streams.output.reader.duplicate().take()
        )
        drivers.network.handOver(order, input: input, output: output)
        self.members = members
    }

    /// Takes a report about the pipes of any node.
    func received(_ report: PipeReport) {
        switch report {
        case .piped(let pid, let members, let isReady) where pid == self.pid.map(Int.init):
            (self.members, hasAnsweredInit) = (members, isReady)
            if isReady { becameReady() }
        case .mistake(let pid, let problem, let advice, let isCertain) where pid == node.process.map { Int($0.pid) }:
            made(.init(problem, advice: advice), isCertain: isCertain)
        case .piped, .mistake, .carried: break
        }
    }

    func pipesClosed() { (members, hasAnsweredInit) = (nil, false) }

    private func becameReady() {
        if !cannotGetReady { complaint = nil }
        cannotGetReady = false
        node.readinessChanged(true)
    }

    private func made(_ mistake: ClusterEvent.Mistake, isCertain: Bool) {
        complaint = mistake.problem
        cannotGetReady = isCertain && node.state == .starting
        let message: Sentence = "\(node: node.name) \(mistake.problem). \(mistake.advice)"
        node.services.events.record(.warning, node: node.name, message: message, mistake: isCertain ? mistake : nil)
        node.report(.answered)
    }

    /// The protocol has no message that asks whether a node is alive, so it counts as alive while its pipes are open.
    private func tick() {
        guard pid != nil else { return }
        timer.set(after: (node.settings.lifecycle.health ?? HealthPolicy()).interval)
        guard members != nil else { return restartWithoutPipes() }
        if hasAnsweredInit, node.state == .starting { becameReady() } else { node.heartbeat() }
    }

    private func restartWithoutPipes() {
        guard drivers.network.hasWire, !drivers.network.isTakingOver, [.starting, .ready].contains(node.state) else {
            return
        }
        node.restartIfWanted(warning: "its standard input and output have ended with the wire process. It is restarted")
    }

    func hung(_ reason: KillReason) { program.hung(reason) }

    func exited(_ status: ExitStatus) {
        timer.cancel()
        pid = nil
        pipesClosed()
        (complaint, cannotGetReady) = (nil, false)
        program.exited(status, hasOwnPort: false)
    }

    // MARK: Questions

    func describe(in status: inout NodeStatus) {
        status.peers = drivers.mesh.peers(of: node)?.map(\.text)
        status.address = "tcp://localhost:\(node.settings.port)"
        (status.protocolID, status.reason) = (plan.id(of: node.name), complaint.map { Sentence($0) })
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
                "\(node.name) expects the body of a Maelstrom request, with a string in the field `type`, "
                    + "such as \(plan.workload.sample(drivers.pipedRequests + 1).text())"
            )
        }
        drivers.pipedRequests += 1
        client.ask(submission.object, within: MaelstromLimits.replyTime) {
            [name = node.name, id = String(drivers.pipedRequests)] in
            switch $0 {
            case .reply(let body) where body["type"] == "error":
                answer(
                    .failure(
                        APIError(.rejected, "\(node: name) has answered with an error: \(Mistake.quote(body.bytes()))")
                    )
                )
            case .reply(let body): answer(.success(Receipt(id: id, node: name, reply: body)))
            case .mistaken(let mistake):
                answer(.failure(APIError(.notStored, "\(node: name) \(mistake.problem). \(mistake.advice)")))
            case .unreachable(let reason):
                let message: Sentence = "cannot submit to \(node: name): \(reason)"
                answer(.failure(APIError(.unavailable, message, reason: .programUnreachable)))
            case .unanswered(let reason):
                answer(
                    .failure(
                        APIError(
                            .notStored,
                            "\(node: name) has received the request (\(reason)); see: supervisor logs \(node: name)"
                        )
                    )
                )
            }
        }
    }
}
