import Basics
import EventLoop
import HuntModel
import Posix
import Supervision

/// Runs the processes of the user's client for one cluster, and gives each of them one request at a time.
///
/// A process serves one node, and starts when a request finds no idle one. One that does not answer in time is killed,
/// because its late answer could not be told from that to the next request.
package final class ClientPool {
    /// A request for a process of one node.
    struct Job {
        let message: ClientMessage
        let node: NodeName
        let timeout: Duration
        let exchange: Exchange
        let launch: ClientProcess.Launch
    }

    private final class Member {
        let process: ClientProcess
        let node: NodeName
        /// Nil once the process has answered.
        var startedAt: Instant? = MonotonicClock.now()
        var job: Job?
        var lastMessage: ClientMessage

        init(_ process: ClientProcess, for job: Job) {
            self.process = process
            node = job.node
            lastMessage = job.message
        }
    }

    /// The first request to a process gets a longer timeout, to cover the program's start-up. We add ten times the
    /// fastest start-up so far, because processes that start together slow each other down.
    private static let startAllowance = (factor: 10, limit: Duration.seconds(20))
    private static let maxErrorLines = 200
    private static let maxLineLength = 500

    private let loop: EventLoop
    private let maxProcesses: Int
    private var members: [Member] = []
    private var waiting: [Job] = []
    private var startAllowance = ClientPool.startAllowance.limit
    private lazy var timer = DeadlineTimer(loop) { [unowned self] in assignJobs() }

    /// Whether a node's idle processes are replaced after each request that fails. Otherwise a client that never
    /// reconnects would make a healthy node seem unavailable.
    package var replacesAfterFailure = false
    /// The last lines that the ended processes have written to standard error.
    package var errorLines: [(node: String, text: String)] = []
    /// Called if the client cannot start or breaks the protocol, which is no fault of the nodes.
    package var reportMistake: (_ problem: String, _ advice: String?) -> Void = { _, _ in }

    /// - Parameter maxProcesses: for each node.
    init(maxProcesses: Int, _ loop: EventLoop) {
        self.maxProcesses = maxProcesses
        self.loop = loop
    }

    func submit(_ job: Job) {
        waiting.append(job)
        assignJobs()
        guard !job.exchange.isSent else { return }
        job.exchange.after(job.timeout * 2 + startAllowance) { [exchange = job.exchange] in
            if !exchange.isSent { exchange.fail("all processes of the client are waiting for this node") }
        }
    }

    /// Kills the processes of a node, or of all nodes.
    func end(of node: NodeName? = nil) {
        waiting.removeAll(where: \.exchange.isOver)
        for member in members where member.node == node ?? member.node {
            remove(member)?.exchange.fail("the node has left")
        }
    }

    private func assignJobs() {
        for job in exchange(&waiting, with: []) where !job.exchange.isOver {
            if let idle = members.last(where: { $0.node == job.node && $0.job == nil }) {
                assign(job, to: idle)
            } else if members.count(where: { $0.node == job.node }) < maxProcesses {
                startProcess(for: job)
            } else {
                waiting.append(job)
            }
        }
    }

    private func startProcess(for job: Job) {
        do {
            let member = Member(try ClientProcess(loop, launch: job.launch), for: job)
            member.process.handler = { [unowned self] in handle($0, of: member) }
            members.append(member)
            assign(job, to: member)
        } catch {
            reportMistake("the client cannot start: \(error)", nil)
        }
    }

    private func assign(_ job: Job, to member: Member) {
        member.job = job
        member.lastMessage = job.message
        job.exchange.isSent = true
        job.exchange.timedOut = { [unowned self] in
            let rest = member.process.unfinishedLine
            if !rest.isEmpty { job.exchange.remark = "this output does not end with a line feed: \(Self.quote(rest))" }
            remove(member)
            failed(at: job.node)
        }
        job.exchange.limit(to: job.timeout + (member.startedAt == nil ? .zero : startAllowance))
        member.process.send(job.message.request.bytes())
    }

    private func handle(_ event: ClientProcess.Event, of member: Member) {
        switch event {
        case .line(let line): received(line, from: member)
        case .lineTooLong: remove(member)?.exchange.fail("the client's answer is too long", isTooLarge: true)
        case .ended(let result): ended(member, result)
        }
    }

    private func ended(_ member: Member, _ result: NodeCommand.Result) {
        // A process that exits after an answer has not seen the next request.
        let isUnseen = member.startedAt == nil && member.process.hasUnreadInput
        let rest = member.process.unfinishedLine
        guard let job = remove(member) else { return }
        guard result.status != nil else {
            let advice = "Check `client` in hunt.yaml. That command is run in the cluster's directory"
            return reportMistake("the client \(result.problem ?? "cannot start")", advice)
        }
        if isUnseen { return startProcess(for: job) }
        var answer = NodeAnswer(
            .unknown,
            "the client has exited without an answer: \(result.complaint ?? "exit code 0")"
                + (rest.isEmpty ? "" : "; this output does not end with a line feed: \(Self.quote(rest))")
        )
        answer.isExitOfClient = true
        if case .code(let code) = result.status { answer.exitCodeOfClient = Int(code) }
        failed(at: job.node)
        job.exchange.finish(answer)
    }

    /// The other processes of the node have probably lost their connections too.
    private func failed(at node: NodeName) {
        guard replacesAfterFailure else { return }
        for member in members where member.node == node && member.job == nil { remove(member) }
    }

    private func received(_ line: [UInt8], from member: Member) {
        guard let job = member.job.take() else {
            return report(
                "must be exactly one line, but the client printed an extra line. It is shown below as `received`",
                line,
                of: member
            )
        }
        if let start = member.startedAt.take() {
            startAllowance = min(startAllowance, (MonotonicClock.now() - start) * Self.startAllowance.factor)
        }
        do {
            let answer = try job.message.answer(in: line)
            if !answer.isAcknowledged { failed(at: job.node) }
            // The next job waits for a later turn, so that a surplus line is not taken for its answer.
            if !waiting.isEmpty { timer.set(after: .zero) }
            job.exchange.finish(answer)
        } catch {
            report(error.problem, line, of: member)
        }
    }

    /// Kills a process, and returns its unanswered job.
    @discardableResult
    private func remove(_ member: Member) -> Job? {
        members.removeAll { $0 === member }
        let lines = member.process.kill().suffix(Self.maxErrorLines)
        errorLines += lines.map { (member.node.text, String($0.prefix(Self.maxLineLength))) }
        errorLines = errorLines.suffix(Self.maxErrorLines)
        if !waiting.isEmpty { timer.set(after: .zero) }
        return member.job.take()
    }

    private func report(_ problem: String, _ line: [UInt8], of member: Member) {
        remove(member)
        reportMistake(
            """
            the client's answer \(problem)
            request:   \(member.lastMessage.request.text())
            received:  \(Self.quote(line))
            expected:  \(member.lastMessage.example.text())
            """,
            "Make the client print exactly one line of JSON for each request, in the expected form, "
                + "and send any other output to standard error"
        )
    }

    private static func quote(_ line: [UInt8]) -> String {
        ReadableText.onOneLine(String(decoding: line.prefix(maxLineLength), as: UTF8.self))
            + (line.count > maxLineLength ? "…" : "")
    }
}
