import Basics
import ClusterFiles
import CommandKit
import ControlAPI
import Posix
import Supervision

/// The connections of `top` to the daemon: subscriptions to events and messages, and the requests under way.
///
/// Nothing here waits for the daemon, except briefly when it connects.
final class TopFeed {
    /// The longest wait for the daemon when connecting.
    private static let timeout: Duration = .milliseconds(500)
    /// The least time between two requests of the status, which is large in a large mesh.
    private static let pause: Duration = .milliseconds(200)
    /// After this time without a status, the daemon counts as silent.
    private static let silence: Duration = .seconds(2)
    /// The most messages that are read before keys get their turn.
    private static let maxAtOnce = 1_000

    private struct Subscriptions {
        let events: EventStream<ClusterEvent>
        /// Nil if the messages cannot be observed.
        let messages: EventStream<MessageEvent>?
    }

    private struct Operation {
        let operation: Route.Operation
        let node: NodeName
        let request: PendingRequest
    }

    private let layout: Layout
    private let console: Console
    private var subscriptions: Subscriptions?
    /// Why there are no messages; nil if there are.
    private var silence: String?
    private var status: PendingRequest?
    private var operations: [Operation] = []
    private var lastRequest = Instant.origin
    private var lastStatus: Instant
    /// Whether something has happened since the latest status was requested.
    private var isStatusOld = false
    /// Whether more messages wait than were read at once.
    private(set) var hasMore = false

    /// Connects to the daemon.
    ///
    /// - Throws: ``ExitCode/noCluster`` if none is running.
    init(_ layout: Layout, _ console: Console) throws(Failure) {
        self.layout = layout
        self.console = console
        lastStatus = MonotonicClock.now()
        try connect()
    }

    /// Readable when ``read(into:at:)`` has something to do.
    var descriptors: [Int32] {
        let streams = subscriptions.map { [$0.events.rawValue, $0.messages?.rawValue].compactMap(\.self) } ?? []
        return streams + (status.map { [$0.rawValue] } ?? []) + operations.map(\.request.rawValue)
    }

    /// When ``read(into:at:)`` requests the next status.
    var nextRequest: Instant {
        isStatusOld && status == nil && subscriptions != nil ? lastRequest + Self.pause : .distantFuture
    }

    private var waiter: DaemonWaiter {
        DaemonWaiter(layout, console, until: MonotonicClock.now() + Self.timeout)
    }

    private func connect() throws(Failure) {
        let waiter = waiter
        subscriptions = Subscriptions(events: try EventStream(layout, waiter), messages: try listen(waiter))
        lastStatus = MonotonicClock.now()
        isStatusOld = true
    }

    /// Subscribes to messages; returns nil if the connections of the nodes are not observed.
    private func listen(_ waiter: DaemonWaiter) throws(Failure) -> EventStream<MessageEvent>? {
        silence = nil
        do throws(Failure) {
            return try EventStream(layout, waiter)
        } catch let error where error.exitCode == .failed {
            silence = error.message.plain
            return nil
        }
    }

    /// Requests an operation on a node; the notice in `state` tells how it goes.
    func perform(_ operation: Route.Operation, on node: NodeName, _ state: inout TopState) {
        do throws(Failure) {
            let request = try PendingRequest(APICall(operation, on: node), to: layout, waiter)
            operations.append(Operation(operation: operation, node: node, request: request))
            state.notice = TopState.Notice(text: "\(operation.rawValue) \(state.labels.label(of: node)) …")
        } catch {
            state.notice = TopState.Notice(text: error.message.plain, isFailure: true)
        }
    }

    /// Requests the status, or connects again after the daemon was killed. Called once a second.
    ///
    /// - Returns: false if the cluster was taken down.
    func refresh(_ state: inout TopState, at now: Instant) throws(Failure) -> Bool {
        isStatusOld = true
        if subscriptions == nil {
            if !layout.hasSocket { return false }
            do throws(Failure) {
                try connect()
                state.connection = .working
            } catch {
                try daemonIsLost(error, &state, at: now)
            }
        }
        if state.connection != .lost { state.connection = now - lastStatus > Self.silence ? .silent : .working }
        return true
    }

    /// Reads what has arrived, without waiting.
    func read(into state: inout TopState, at now: Instant) throws(Failure) {
        state.silence = silence
        do throws(Failure) {
            if let subscriptions { try read(subscriptions, &state) }
            if let bytes = try status?.response() {
                status = nil
                lastStatus = now
                state.take(try ControlClient.read(ClusterStatus(parsing: bytes)))
            }
            if now >= nextRequest {
                status = try PendingRequest(APICall(.status), to: layout, waiter)
                isStatusOld = false
                lastRequest = now
            }
        } catch {
            try daemonIsLost(error, &state, at: now)
        }
        readOperations(&state)
    }

    private func read(_ subscriptions: Subscriptions, _ state: inout TopState) throws(Failure) {
        guard let events = try subscriptions.events.drain() else { return disconnect() }
        if !events.isEmpty { isStatusOld = true }
        hasMore = false
        guard let messages = subscriptions.messages else { return }
        for _ in 0..<Self.maxAtOnce {
            switch try messages.next(until: .origin) {
            case .event(let event): state.take(event)
            case .timeUp: return
            case .end: return disconnect()
            }
        }
        hasMore = true
    }

    private func disconnect() {
        subscriptions = nil
        status = nil
        hasMore = false
    }

    private func readOperations(_ state: inout TopState) {
        operations.removeAll { operation in
            do throws(Failure) {
                if try operation.request.response() == nil { return false }
                let node = state.labels.label(of: operation.node)
                state.notice = TopState.Notice(text: "\(operation.operation.deed) \(node)")
            } catch {
                state.notice = TopState.Notice(text: error.message.plain, isFailure: true)
            }
            return true
        }
    }

    /// Shows what the files tell until a daemon runs again.
    private func daemonIsLost(_ failure: Failure, _ state: inout TopState, at now: Instant) throws(Failure) {
        let isLost = [.noCluster, .timedOut].contains(failure.exitCode) || failure.kind == .disconnected
        if !isLost { throw failure }
        disconnect()
        // A file that cannot be read now tells nothing new.
        let record = (try? StateFile.load(layout)) ?? nil
        state.daemonIsLost((try? record?.status(in: layout)) ?? nil, at: now)
    }
}

extension Route.Operation {
    /// The past participle for a report.
    fileprivate var deed: String {
        switch self {
        case .kill: "killed"
        case .restart: "restarted"
        case .pause: "paused"
        case .resume: "resumed"
        default: rawValue
        }
    }
}
