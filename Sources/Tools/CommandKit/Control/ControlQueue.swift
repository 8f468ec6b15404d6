import ClusterFiles
import ControlAPI
import EventLoop

/// Sends requests to a daemon without blocking, so that one thread can drive several clusters.
package final class ControlQueue {
    package typealias Done = (Result<[UInt8], Failure>) -> Void

    private final class Exchange: EventSource {
        let request: PendingRequest
        var done: Done?
        var ended: (_ isAnswered: Bool) -> Void = { _ in }

        init(_ request: PendingRequest, _ done: @escaping Done) {
            self.request = request
            self.done = done
        }

        override func ready(_ readiness: Readiness) {
            let result: Result<[UInt8], Failure>
            do {
                guard let body = try request.response() else { return }
                result = .success(body)
            } catch {
                result = .failure(error)
            }
            ended((try? result.get()) != nil)
            done?(result)
        }
    }

    private let layout: Layout
    private let waiter: DaemonWaiter
    private let loop: EventLoop
    private var waiting: [(call: APICall, done: Done)] = []
    private var current: Exchange?
    private var others: [Exchange] = []
    /// The latest request that has succeeded, whose connection is free for the next.
    private var answered: PendingRequest?

    package init(_ layout: Layout, _ waiter: DaemonWaiter, _ loop: EventLoop) {
        self.layout = layout
        self.waiter = waiter
        self.loop = loop
    }

    /// Sends a request once all earlier ones are answered.
    package func send(_ call: APICall, done: @escaping Done) {
        waiting.append((call, done))
        sendNext()
    }

    /// Sends a request whose answer may never come, and which holds up no other.
    package func sendAside(_ call: APICall, done: @escaping Done) {
        if let exchange = begin(call, done) { others.append(exchange) }
    }

    /// Forgets all requests. The one that the daemon is carrying out still comes before the next.
    package func cancel() {
        for exchange in others { loop.deregister(exchange) }
        (waiting, others) = ([], [])
        current?.done = nil
    }

    private func sendNext() {
        guard current == nil, !waiting.isEmpty else { return }
        let (call, done) = waiting.removeFirst()
        if let exchange = begin(call, done) { current = exchange }
    }

    private func begin(_ call: APICall, _ done: @escaping Done) -> Exchange? {
        do {
            let exchange = Exchange(try PendingRequest(call, to: layout, waiter, after: answered.take()), done)
            try reporting(loop.register(exchange.request.rawValue, source: exchange, interest: .readable))
            exchange.ended = { [unowned self, unowned exchange] isAnswered in
                loop.deregister(exchange)
                if isAnswered { answered = exchange.request }
                if current === exchange { current = nil }
                others.removeAll { $0 === exchange }
                sendNext()
            }
            return exchange
        } catch {
            done(.failure(error))
            return nil
        }
    }
}
