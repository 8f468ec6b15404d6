import Basics
import EventLoop
import HuntModel
import MaelstromLines
import MaelstromModel
import Posix

/// The clients of `maelstrom test`. Each belongs to one node, and has at most one request open.
package final class TestClients {
    /// A node as its clients know it.
    package typealias Target = (name: String, address: SocketAddress, log: NodeLog?)

    /// In seconds: longer than any test, and short enough for a `Duration`.
    private static let longestGap = 1e8

    package var record: TestRecord
    /// The first reply that has broken the protocol.
    package private(set) var mistake: (call: Call, mistake: Mistake)?
    /// Called with each call from before the final reads that has got no reply.
    package var unanswered: (Call, Request) -> Void = { _, _ in }

    private let loop: EventLoop
    private let origin: Instant
    private let timeout: Duration
    private let nodeCount: Int
    private let clients: [(node: String, link: MaelstromClient, log: NodeLog?)]
    private let concurrency: Int
    private var idle: [Int]
    private var random: SeededGenerator
    private var meanGap = Duration.zero
    /// When the next request is due, and when the last may begin.
    private var due = Instant.distantFuture
    private var end = Instant.origin
    private lazy var timer = DeadlineTimer(loop) { [unowned self] in sendDue() }

    /// - Parameter origin: the instant from which the times of calls count.
    package init(
        _ record: TestRecord,
        of nodes: [Target],
        concurrency: Int,
        timeout: Duration,
        seed: UInt64,
        since origin: Instant,
        _ loop: EventLoop
    ) {
        (self.record, self.concurrency, self.timeout, self.origin, self.loop) = (
            record, concurrency, timeout, origin, loop
        )
        // The final reads need a client for each node.
        clients = (0..<max(concurrency, nodes.count)).map { nodes[$0 % nodes.count] }.map {
            ($0.name, MaelstromClient(of: $0.address, loop), $0.log)
        }
        (nodeCount, idle, random) = (nodes.count, Array(0..<concurrency), SeededGenerator(seed: ~seed))
    }

    /// Sends `rate` requests a second on average, at random intervals. It pauses while all clients wait for replies.
    package func begin(rate: Double, for time: Duration) {
        end = origin + time
        if rate > 0 { (meanGap, due) = (.seconds(min(1 / rate, Self.longestGap)), origin) }
        timer.set(to: min(due, end))
    }

    /// Whether the time is up, and every request has ended.
    package var isDone: Bool { loop.now >= end && idle.count == concurrency }

    private func sendDue() {
        while due <= loop.now, loop.now < end, !idle.isEmpty {
            let client = idle.remove(at: Int.random(in: idle.indices, using: &random))
            let request = record.draw(for: client)
            due = due + meanGap * Double.random(in: 0..<2, using: &random)
            call(request, as: client, timeout: timeout) { [unowned self] call in
                record.add(call, for: request)
                if !call.answer.isFromNode, call.outcome == .unknown, mistake == nil { unanswered(call, request) }
                // The requests that had no free client are left out. Making up for them would be a burst.
                if idle.isEmpty { due = max(due, loop.now) }
                idle.append(client)
                sendDue()
            }
        }
        timer.set(to: loop.now >= end ? .distantFuture : idle.isEmpty ? end : min(due, end))
    }

    /// Sends the workload's final reads to all nodes at once. A node gets no more after one that has failed, or after the deadline.
    package func look(until deadline: Instant, done: @escaping () -> Void) {
        let requests = record.workload.finalReads(after: record.history.calls)
        var (reads, busy) = (Array(repeating: [Call](), count: nodeCount), nodeCount)
        func send(_ rest: ArraySlice<Request>, as client: Int) {
            guard let request = rest.first else {
                busy -= 1
                if busy > 0 { return }
                record.looked(reads.flatMap(\.self))
                return done()
            }
            call(request, as: client, timeout: MaelstromLimits.replyTime) {
                reads[client].append($0)
                send($0.isAcknowledged && self.loop.now < deadline ? rest.dropFirst() : [], as: client)
            }
        }
        for client in 0..<nodeCount { send(requests[...], as: client) }
    }

    private func call(_ request: Request, as client: Int, timeout: Duration, done: @escaping (Call) -> Void) {
        let began = MonotonicClock.now() - origin
        clients[client].link.hold(Conversation(request, record.workload), timeout: timeout) {
            [unowned self] answer, mistake in
            var call = Call(
                request.operation,
                key: request.key,
                node: clients[client].node,
                time: began...MonotonicClock.now() - origin,
                answer
            )
            (call.client, call.logEnd) = (client, clients[client].log?.end)
            if let mistake, self.mistake == nil { self.mistake = (call, mistake) }
            done(call)
        }
    }
}
