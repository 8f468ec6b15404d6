import Basics
import ClusterFiles
import ControlAPI
import HTTP1
import Posix

/// An event that the daemon streams.
package protocol StreamedEvent: Sendable {
    /// The operation that subscribes to such events.
    static var operation: Route.Operation { get }
    /// The number of the event, after which a stream can resume.
    var cursor: Int { get }
    init(parsing bytes: some Sequence<UInt8>) throws(DocumentError)
}

extension ClusterEvent: StreamedEvent {
    package static var operation: Route.Operation { .events }
}

extension MessageEvent: StreamedEvent {
    package static var operation: Route.Operation { .messages }
}

/// A subscription to the events of a cluster, or to the messages between its nodes.
///
/// The daemon disconnects a client that reads too slowly. The stream then reconnects and resumes after the last event; if the
/// daemon no longer keeps the next ones, it sends an event that says so.
package final class EventStream<Event: StreamedEvent> {
    package enum Incoming {
        case event(Event)
        case timeUp
        /// The daemon has closed the stream.
        case end
    }

    private let layout: Layout
    private let follows: Bool
    private let waiter: DaemonWaiter
    private var connection: ControlConnection
    private var parser = ServerSentEventParser()
    private var waiting: ArraySlice<Event> = []
    /// The last event that was returned.
    private var cursor: Int?
    /// The event after which the stream has last resumed.
    private var resumption: Int?

    /// Subscribes; no event that happens after this returns is missed.
    ///
    /// - Parameters:
    ///   - cursor: starts with the recorded events after this one; nil for new events only.
    ///   - follows: whether new events follow the recorded ones.
    package init(_ layout: Layout, _ waiter: DaemonWaiter, after cursor: Int? = nil, follows: Bool = true)
        throws(Failure)
    {
        self.layout = layout
        self.follows = follows
        self.waiter = waiter
        connection = try Self.connect(layout, waiter)
        try begin(after: cursor)
    }

    private static func connect(_ layout: Layout, _ waiter: DaemonWaiter) throws(Failure) -> ControlConnection {
        try ControlConnection(to: layout, limits: HTTPLimits(bodyBytes: .max), waiter)
    }

    private func begin(after cursor: Int?) throws(Failure) {
        let call = APICall(Event.operation) { $0.followsEvents = follows }
        let fields = cursor.map { [("Last-Event-ID", String($0))] } ?? []
        try connection.send(call, fields: [("Accept", "text/event-stream")] + fields)
        try readHead()
    }

    /// Reconnects, unless no event has arrived since the last time.
    private func resume(after failure: Failure) throws(Failure) {
        let isLost = failure.exitCode == .noCluster || failure.kind == .disconnected
        guard isLost, follows, let cursor, cursor != resumption else { throw failure }
        resumption = cursor
        connection = try Self.connect(layout, waiter)
        parser = ServerSentEventParser()
        try begin(after: cursor)
    }

    /// The descriptor, readable when events may have arrived.
    package var rawValue: Int32 { connection.rawValue }

    /// Returns the next event. A stream that does not follow has its events ready, so it uses the command's deadline.
    package func next(until deadline: Instant) throws(Failure) -> Incoming {
        while true {
            if let event = waiting.popFirst() {
                cursor = event.cursor
                return .event(event)
            }
            do {
                switch try follows ? connection.next(until: deadline) : connection.next() {
                case .head: continue
                case .body(let bytes): try take(bytes)
                case .end: return .end
                case nil: return .timeUp
                }
            } catch {
                try resume(after: error)
            }
        }
    }

    /// Returns the events that arrive before the deadline, by default those that are there; nil if the daemon has exited.
    package func drain(until deadline: Instant = .origin) throws(Failure) -> [Event]? {
        var events: [Event] = []
        while true {
            switch try next(until: deadline) {
            case .event(let event): events.append(event)
            case .timeUp: return events
            case .end: return nil
            }
        }
    }

    /// Reads to the end of a stream that does not follow.
    package func readAll(_ take: (Event) -> Void) throws(Failure) {
        while case .event(let event) = try next(until: .distantFuture) { take(event) }
    }

    private func readHead() throws(Failure) {
        guard case .head(let head) = try connection.next() else {
            throw Failure(.failed, "the daemon's response has no head")
        }
        guard head.status == 200 else {
            var answer: [UInt8] = []
            while case .body(let bytes) = try connection.next() { answer += bytes }
            throw ControlClient.failure(head, answer)
        }
    }

    private func take(_ bytes: [UInt8]) throws(Failure) {
        do {
            try bytes.withUnsafeBytes { whole in
                var input = whole
                while let event = try parser.next(&input) {
                    waiting.append(try Event(parsing: Array(event.data.utf8)))
                }
            }
        } catch {
            throw Failure(.failed, "cannot parse an event from the daemon: \(error)")
        }
    }
}

/// Waits for a condition of the cluster, checking its status after each event.
package struct StatusWaiter {
    /// How long nodes may still report their pools after the deadline, for the last look.
    private static let grace: Duration = .milliseconds(100)

    private let client: ControlClient
    private let events: EventStream<ClusterEvent>
    private let needsPools: Bool
    private let console: Console?

    /// - Parameters:
    ///   - needsPools: whether each check waits until every node has reported its pool again.
    ///   - console: where to print warnings about nodes during the wait; nil for nowhere.
    package init(_ client: ControlClient, needsPools: Bool = false, console: Console? = nil) throws(Failure) {
        self.client = client
        self.console = console
        self.needsPools = needsPools
        events = try EventStream(client.layout, client.waiter)
    }

    /// Looks at the status until `isDone` returns true or the deadline passes; returns which, and the last status.
    ///
    /// - Parameter interval: the longest time between two looks; nil to look only after events.
    package func look(
        until deadline: Instant,
        every interval: Duration? = nil,
        _ isDone: (ClusterStatus) throws(Failure) -> Bool
    ) throws(Failure) -> (isDone: Bool, status: ClusterStatus) {
        while true {
            console?.noteNews(in: try events.drain() ?? [])
            let status = try currentStatus(until: deadline)
            if try isDone(status) { return try end(true, status) }
            let nextLook = interval.map { min(deadline, MonotonicClock.now() + $0) } ?? deadline
            switch try events.next(until: nextLook) {
            case .event(let event): console?.noteNews(in: [event])
            case .timeUp where nextLook < deadline: continue
            case .timeUp:
                // Look once more: not every change, such as a growing pool, causes an event.
                let last = try currentStatus(until: deadline)
                return try end(isDone(last), last)
            case .end: throw .noDaemon(client.layout)
            }
        }
    }

    /// Prints the last warnings: a response can arrive before the warnings that its request has caused.
    private func end(_ isDone: Bool, _ status: ClusterStatus) throws(Failure) -> (isDone: Bool, status: ClusterStatus) {
        console?.noteNews(in: try events.drain() ?? [])
        return (isDone, status)
    }

    private func currentStatus(until deadline: Instant) throws(Failure) -> ClusterStatus {
        let rest = min(max(deadline - MonotonicClock.now(), Self.grace), .seconds(3_600))
        return try client.status(syncingFor: needsPools ? rest : nil)
    }
}

extension ClusterEvent {
    /// Whether waiting commands print the event at once: a warning about a node, or a line from a hook.
    var isNews: Bool { kind == .warning && node != nil || kind == .hook }
}

extension Console {
    /// Prints the warnings about nodes and the lines from hooks.
    func noteNews(in events: [ClusterEvent]) {
        for event in events where event.isNews { note(sentence: event.message) }
    }
}
