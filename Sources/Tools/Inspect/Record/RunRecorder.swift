import Basics
import ClusterFiles
import CommandKit
import ControlAPI
import Posix

/// Collects what a running cluster reports, until somebody ends the watch or the cluster is taken down.
final class RunRecorder {
    /// How long after an event to ask for the status, since one event seldom comes alone.
    private static let statusDelay: Duration = .milliseconds(100)
    /// How long to wait for messages that were sent before the end. Nodes report every 5 ms.
    private static let reorderWindow: Duration = .milliseconds(20)
    /// How long to wait for the last events of a daemon that is shutting down.
    private static let shutdownTimeout: Duration = .seconds(2)

    private(set) var run: SavedRun
    private(set) var status: ClusterStatus {
        didSet {
            let names = Set(status.nodes.map(\.name))
            for node in oldValue.nodes where !names.contains(node.name) { run.add(former: node) }
        }
    }
    private let layout: Layout
    private let console: Console
    /// Nil if the messages cannot be observed.
    private var messages: Tap<MessageEvent>?
    private var events: Tap<ClusterEvent>
    private let logs: LogFollower
    private var nextPoll = Instant.distantFuture

    /// Begins to watch; nothing that happens after this returns is missed.
    ///
    /// - Parameter start: when the recording begins, in the past; nil for now.
    init(since start: Timestamp?, _ layout: Layout, _ console: Console) throws(Failure) {
        self.layout = layout
        self.console = console
        run = SavedRun(since: start ?? .now())
        let waiter = DaemonWaiter(layout, console, until: nil)
        status = try ControlClient(layout, waiter).status()
        messages = try run.listen(layout, waiter, after: start == nil ? nil : 0)
        events = Tap(try EventStream(layout, waiter, after: 0))
        logs = try reporting(LogFollower(layout, nodes: nil))
        try reporting(logs.follow())
        try run.addHistory(of: logs, last: start == nil ? 0 : Record.linesPerNode, since: start)
    }

    private var isOver: Bool { messages?.hasEnded == true || events.hasEnded }

    /// Watches until a signal arrives, the cluster is taken down, or time is up.
    func follow(until end: Instant, or signals: SignalReceiver) throws(Failure) {
        do throws(Failure) {
            let client = try ControlClient(layout, DaemonWaiter(layout, console, until: nil, signals))
            while !isOver, MonotonicClock.now() < end, try waitForNews(until: end, or: signals) {
                try readStreams()
                for line in try reporting(logs.readNewLines()) { run.add(line) }
                if MonotonicClock.now() >= nextPoll {
                    nextPoll = .distantFuture
                    status = try client.status()
                }
            }
            try finishStreams()
        } catch {
            // Keep the recording if the daemon was killed or hangs: it is then most useful.
            guard [.noCluster, .interrupted, .timedOut].contains(error.exitCode) || error.kind == .disconnected else {
                throw error
            }
            if error.exitCode == .noCluster { run.note("The daemon was gone at the end") }
        }
        if messages != nil, run.messages.documents.isEmpty { run.note("No messages in this time") }
        try finishLogs()
    }

    /// Returns false if a signal has arrived.
    private func waitForNews(until end: Instant, or signals: SignalReceiver) throws(Failure) -> Bool {
        let sources = [messages?.stream.rawValue, events.stream.rawValue, signals.rawValue, logs.descriptor]
        let isBehind = messages?.isBehind == true || events.isBehind || logs.hasMore
        let deadline = isBehind ? .origin : min(end, nextPoll)
        return try !reporting(Readable.which(of: sources.compactMap(\.self), until: deadline)).contains(
            signals.rawValue
        )
    }

    private func readStreams(until deadline: Instant = .origin) throws(Failure) {
        try messages?.read(until: deadline) { run.add($0) }
        try events.read(until: deadline) { event in
            run.add(event)
            status.apply(event)
            nextPoll = min(nextPoll, MonotonicClock.now() + Self.statusDelay)
        }
    }

    /// Reads the messages that are reported a little later, and the last events of `down`.
    private func finishStreams() throws(Failure) {
        try readStreams(until: MonotonicClock.now() + (isOver ? Self.shutdownTimeout : Self.reorderWindow))
        if events.hasEnded { return }
        let waiter = DaemonWaiter(layout, console, until: MonotonicClock.now() + Self.shutdownTimeout)
        status = try ControlClient(layout, waiter).status(measuring: true)
    }

    private func finishLogs() throws(Failure) {
        while true {
            let lines = try reporting(logs.readNewLines())
            if lines.isEmpty { break }
            for line in lines { run.add(line) }
        }
        for line in logs.finish() { run.add(line) }
    }
}

/// Reads a stream as far as events are there.
struct Tap<Event: StreamedEvent> {
    /// The most events to read at a time, so that Ctrl-C works during a flood.
    private static var maxEventsPerRead: Int { 10_000 }

    let stream: EventStream<Event>
    private(set) var hasEnded = false
    /// Whether more events may be there although the descriptor is not readable.
    private(set) var isBehind = false

    init(_ stream: EventStream<Event>) {
        self.stream = stream
    }

    /// Reads the events that are there, and those that arrive before the deadline.
    mutating func read(until deadline: Instant = .origin, _ take: (Event) -> Void) throws(Failure) {
        isBehind = false
        for _ in 0..<Self.maxEventsPerRead where !hasEnded {
            switch try stream.next(until: deadline) {
            case .event(let event): take(event)
            case .timeUp: return
            case .end: hasEnded = true
            }
        }
        isBehind = !hasEnded
    }
}

extension ClusterStatus {
    /// Brings the status up to date with a later event.
    mutating func apply(_ event: ClusterEvent) {
        if event.kind == .nodeRemoved { nodes.removeAll { $0.name == event.node } }
        if let state = event.state, let index = nodes.firstIndex(where: { $0.name == event.node }) {
            nodes[index].state = state
        }
        if let progress = event.mesh?.mesh {
            let faults = mesh.faults
            mesh = progress
            mesh.faults = faults
        }
    }
}
