import ClusterFiles
import ControlAPI
import EventLoop
import Posix
import Supervision
import Transport

/// Streams logs to one client, no faster than the client reads, one portion per turn of the loop.
final class LogStream: EventSource {
    private let logs: LogFollower
    private let follows: Bool
    private let loop: EventLoop
    private weak var connection: Connection?
    /// The lines that existed when the request arrived; nil once they are sent.
    private var history: LogMerge?
    private lazy var timer = DeadlineTimer(loop) { [weak self] in self?.resume() }

    init(
        _ layout: Layout,
        of nodes: [NodeName]?,
        follows: Bool,
        on connection: Connection,
        loop: EventLoop
    ) throws(SystemCallError) {
        logs = try LogFollower(layout, nodes: nodes.map(Set.init))
        self.follows = follows
        self.loop = loop
        self.connection = connection
        super.init()
        // Watch before reading, so that no line is missed in between.
        if follows { try logs.follow() }
    }

    func begin(last count: Int) {
        history = logs.history(last: count, since: .min)
        resume()
    }

    /// Resumes after the client has caught up.
    func resume() {
        timer.cancel()
        guard let connection, !connection.isCongested else { return pause() }
        if history != nil { sendHistory(on: connection) } else { sendNew(on: connection) }
    }

    /// Sends the last lines and ends the response. A client too slow to receive them is disconnected, so that it knows
    /// that lines are missing.
    func finish() {
        guard let connection, history == nil else { return cancel() }
        do {
            while !connection.isCongested {
                let lines = try logs.readNewLines()
                if lines.isEmpty { return end() }
                send(lines, on: connection)
            }
        } catch {
            DaemonLog.write("cannot send a client the last log lines: \(error)")
        }
        cancel()
    }

    /// Ends the response.
    func end() {
        connection?.endStream()
        cancel()
    }

    func cancel() {
        pause()
        connection = nil
        timer.cancel()
    }

    override func ready(_ readiness: Readiness) {
        resume()
    }

    private func sendHistory(on connection: Connection) {
        if let lines = history?.next() {
            send(lines, on: connection)
            return timer.set(after: history?.isUnsettled == true ? LogFollower.rotationPause : .zero)
        }
        history = nil
        guard !follows else { return sendNew(on: connection) }
        send(logs.finish(), on: connection)
        end()
    }

    private func sendNew(on connection: Connection) {
        do {
            send(try logs.readNewLines(), on: connection)
            if let descriptor = logs.descriptor, !isRegistered {
                try loop.register(descriptor, source: self, interest: .readable)
            }
        } catch {
            DaemonLog.write("cannot follow the logs for a client: \(error)")
            return end()
        }
        if logs.hasMore { timer.set(after: LogFollower.rotationPause) }
    }

    /// Ignores changes to the logs while the client is congested.
    private func pause() {
        loop.deregister(self)
    }

    private func send(_ lines: [LogLine], on connection: Connection) {
        var bytes: [UInt8] = []
        for line in lines {
            line.json.write(into: &bytes)
            bytes.append(UInt8(ascii: "\n"))
        }
        connection.stream(bytes)
    }
}

/// The clients that read logs over the control socket.
final class LogStreams {
    /// Each client needs a descriptor for every log it reads.
    private static let maxStreams = 32

    private let layout: Layout
    private let loop: EventLoop
    private var streams: [UInt64: LogStream] = [:]

    init(_ layout: Layout, _ loop: EventLoop) {
        self.layout = layout
        self.loop = loop
    }

    var count: Int { streams.count }

    /// Sends the last lines of the logs; then, with `follow`, new ones until the client disconnects.
    func begin(_ request: ControlRequest, of nodes: [NodeName]?, on connection: Connection) throws(APIError) {
        let follows = request.query.followsLogs
        guard streams.count < Self.maxStreams else {
            throw APIError(
                .unavailable,
                "\(Self.maxStreams) clients are reading logs already; try again, or read the files"
            )
        }
        let stream = try withAPIError(.internalError, "cannot read the logs") {
            try LogStream(layout, of: nodes, follows: follows, on: connection, loop: loop)
        }
        streams[connection.id] = stream
        connection.beginStream(request.fieldsOfStream(type: "application/x-ndjson"), isFinite: !follows)
        stream.begin(last: request.query.lines)
    }

    func drained(_ connection: Connection) {
        streams[connection.id]?.resume()
    }

    func ended(_ connection: Connection) {
        streams.removeValue(forKey: connection.id)?.cancel()
    }

    func endAll() {
        for stream in streams.values { stream.finish() }
    }
}
