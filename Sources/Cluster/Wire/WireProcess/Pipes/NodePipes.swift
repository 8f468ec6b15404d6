import Basics
import EventLoop
import JSON
import MaelstromLines
import MaelstromModel
import Posix
import Supervision
import WireModel

/// The standard input and output of one process of a node.
final class NodePipes {
    /// How often to look at a process that owes an answer or a line end.
    private static let checkInterval: Duration = .milliseconds(250)
    /// When to warn of a process that is asleep instead of answering. It may still wake up in time.
    private static let warningTime: Duration = .seconds(2)

    let name: NodeName
    let channel: LineChannel
    /// The number of the client that sends the greeting.
    let greeter: Int
    private let order: PipeOrder
    private unowned let carrier: PipeCarrier
    private var greeting: Greeting
    /// When the awaited request of the greeting was sent, and whether the process has written anything since.
    private var asked = (at: Instant.origin, hasSpoken: false)
    private var hasWarned = false
    /// When bytes without a line end have last arrived.
    private var lineGrew = Instant.origin
    private var port: ClientPort?
    /// The advice already given. Programs repeat their mistakes, and one report of each is enough.
    private var advised: Set<String> = []
    private lazy var timer = DeadlineTimer(wire.loop) { [unowned self] in checkSilentProcess() }
    private var wire: WireProcess { carrier.wire }

    init(_ order: PipeOrder, _ channel: LineChannel, _ carrier: PipeCarrier) {
        (self.order, name, self.channel, self.carrier) = (order, order.node, channel, carrier)
        greeter = carrier.join(nil)
        greeting = Greeting(of: order.node, among: order.members, carrier.plan)
        channel.handler = { [unowned self] in handle($0) }
    }

    /// Tells the daemon that these pipes exist, and how far the node is.
    func reportState() { wire.report(.pipes(.piped(pid: order.pid, members: order.members, isReady: port != nil))) }

    /// Carries what an exited process has left in its pipe, and closes it.
    func finish() {
        // A child process may keep writing to the pipe, so the number of reads is limited.
        for _ in 0..<16 where channel.read() {}
        close()
    }

    func close() {
        channel.close()
        retire()
    }

    private func retire() {
        timer.cancel()
        port.take()?.close()
        carrier.ended(self)
    }

    private func handle(_ event: LineChannel.Event) {
        switch event {
        case .line(let line):
            asked.hasSpoken = true
            do { try carrier.carry(line, from: self) } catch { report(error) }
        case .tooLong(let start): report(.tooLong(start))
        case .unfinishedLine:
            lineGrew = wire.loop.now
            timer.set(after: Self.checkInterval)
        case .end: outputEnded()
        }
    }

    /// Reports a process that closed its output but still runs. Its input stays open until then, or it would exit.
    private func outputEnded() {
        wire.loop.schedule(after: Self.checkInterval) { [channel, order, weak wire] in
            if ProcessTree.threads(under: Int32(clamping: order.pid)).contains(where: { $0.state == "S" }) {
                wire?.report(Mistake.closedOutput.report(of: order.pid, isCertain: true))
            }
            channel.close()
        }
        retire()
    }

    func report(_ mistake: Mistake, isCertain: Bool = true) {
        guard !isCertain || advised.insert(mistake.advice).inserted else { return }
        wire.report(mistake.report(of: order.pid, isCertain: isCertain))
    }

    // MARK: The greeting

    /// Sends the next request of the greeting, or opens the node's port after the last.
    func greet() {
        if let request = greeting.request {
            asked = (wire.loop.now, false)
            timer.set(after: Self.checkInterval)
            return request.bytes().withUnsafeBytes { carrier.deliver($0, from: .client(greeter), to: .node(name)) }
        }
        carrier.release(self)
        do {
            port = try ClientPort(at: order.address, of: name, carrier)
            reportState()
            if let flaw = greeting.flaw { report(flaw) }
        } catch {
            report(Mistake("has no port for its clients: \(error)", advice: "Set another base_port in cluster.yaml"))
        }
    }

    func answered(_ body: UnsafeRawBufferPointer) throws(Mistake) {
        guard let reply = try? JSONValue(parsing: body, limits: MaelstromLimits.json) else { return }
        do {
            if try greeting.received(reply) { greet() }
        } catch {
            // The node has answered, so it must not also be accused of silence.
            timer.cancel()
            throw error
        }
    }

    // MARK: A process that is stuck

    /// Checks why a process has not answered yet. A slow process gets more time. One that sleeps has probably forgotten
    /// to reply, to write a newline or to flush its output, and is reported.
    private func checkSilentProcess() {
        guard greeting.awaited != nil || !channel.unfinishedLine.isEmpty else { return }
        let pid = Int32(clamping: order.pid)
        let threads = ProcessTree.threads(under: pid)
        let isAsleep = threads.allSatisfy { $0.state == "S" }
        let pipes = channel.files.union([OutputChannel.identityOfPipe(of: pid)].compactMap(\.self))
        let isOnlyReading = isAsleep && channel.waitingBytes == 0 && ProcessTree.isOnlyReading(pipes, under: pid)
        timer.set(after: Self.checkInterval)
        // The process may have written its answer just before it went to sleep.
        if channel.read() || threads.isEmpty { return }
        // Half a line is not always a mistake: a full buffer is written in the middle of a line, and the program may
        // flush the rest on a timer.
        let isForgotten =
            greeting.awaited != nil || isOnlyReading || wire.loop.now - lineGrew >= MaelstromLimits.replyTime
        if isAsleep, isForgotten, !channel.unfinishedLine.isEmpty {
            return accuse(of: .unfinished(channel.unfinishedLine))
        }
        guard let request = greeting.awaited else { return }
        if threads.contains(where: { $0.state == "T" }) { asked.at = wire.loop.now }
        let waited = wire.loop.now - asked.at
        if !asked.hasSpoken, isOnlyReading {
            let evidence = ": the node has read the request and is waiting for more input, but no reply has arrived"
            accuse(of: .silence(after: request, evidence))
        } else if waited >= MaelstromLimits.greetingTime {
            accuse(of: .silence(after: request, " within \(ReadableText.span(MaelstromLimits.greetingTime))"))
        } else if isAsleep, waited >= Self.warningTime, !exchange(&hasWarned, with: true) {
            report(.silence(after: request, " yet, and is doing nothing"), isCertain: false)
        }
    }

    private func accuse(of mistake: Mistake) {
        timer.cancel()
        report(mistake)
    }
}

extension Mistake {
    fileprivate func report(of pid: Int, isCertain: Bool) -> WireReport {
        .pipes(.mistake(pid: pid, problem: problem, advice: advice, isCertain: isCertain))
    }
}
