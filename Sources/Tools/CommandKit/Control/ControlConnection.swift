import Basics
import ClusterFiles
import ControlAPI
import HTTP1
import Posix

/// An HTTP/1.1 connection to the control socket.
final class ControlConnection {
    /// A part of a response.
    enum Incoming {
        case head(HTTPResponseHead)
        case body([UInt8])
        case end
    }

    private let socket: FileDescriptor
    private let layout: Layout
    private let waiter: DaemonWaiter
    private let daemonPID: Int32?
    private var parser: HTTPResponseParser
    private let buffer = UnsafeMutableRawBufferPointer.allocate(byteCount: 64 << 10, alignment: 1)
    /// The bytes of the buffer that are not parsed yet.
    private var pending = 0..<0

    /// Connects to the daemon of a cluster.
    ///
    /// - Throws: ``ExitCode/noCluster`` if none is running.
    init(to layout: Layout, limits: HTTPLimits, _ waiter: DaemonWaiter) throws(Failure) {
        do {
            socket = try Self.connect(to: layout, waiter)
        } catch {
            buffer.deallocate()
            throw error
        }
        self.layout = layout
        self.waiter = waiter
        daemonPID = try? socket.peerCredentials().pid
        parser = HTTPResponseParser(limits: limits)
    }

    /// How long a running daemon may take to make its socket, at its start or after a deletion.
    static let socketTimeout: Duration = .seconds(2)
    private static let socketPause: Duration = .milliseconds(10)

    /// Connects, and retries while the daemon's queue of connections is full, or a running daemon has no socket.
    private static func connect(to layout: Layout, _ waiter: DaemonWaiter) throws(Failure) -> FileDescriptor {
        let problem: String?
        let folder: FileDescriptor
        do {
            // Following a symbolic link could stop the daemon of another cluster.
            problem = try StateFolder.problem(layout)
            folder = try File.open(layout.stateFolder, .reading)
        } catch {
            throw failure(error, layout)
        }
        if let problem { throw Failure(.failed, Sentence(problem)) }
        let start = MonotonicClock.now()
        while true {
            // The folder's own path may be longer than the system takes.
            guard let path = SocketPlace(layout).controlPath(from: "/proc/self/fd/\(folder.rawValue)") else {
                throw .noDaemon(layout)
            }
            do throws(SystemCallError) {
                return try StreamSocket.connectBlocking(toPath: path, pausingAfter: DaemonWaiter.pause)
            } catch let error where error.isNoSuchPath {
                guard let daemon = layout.runningDaemon else { throw failure(error, layout) }
                guard MonotonicClock.now() - start < socketTimeout else { throw .daemonWithoutSocket(layout, daemon) }
                _ = try waiter.which(of: [], until: MonotonicClock.now() + socketPause)
            } catch {
                guard error.wouldBlock else { throw failure(error, layout) }
            }
            try waiter.checkDeadline(waitingFor: layout.lockHolder, since: start)
        }
    }

    deinit {
        buffer.deallocate()
    }

    /// Whether the daemon has closed the connection, as it does after a minute without a request.
    var isClosed: Bool { socket.isHungUp }

    /// The descriptor, readable when more of the response has arrived.
    var rawValue: Int32 { socket.rawValue }

    func send(_ call: APICall, fields: [(String, String)] = []) throws(Failure) {
        let fields = HTTPFields([("Host", "localhost")] + fields)
        var head = HTTPRequestHead(method: call.method, target: Version.pathPrefix + call.target, fields: fields)
        if let body = call.body {
            head.fields.add("Content-Type", "application/json")
            head.fields.add("Content-Length", String(body.count))
        }
        var bytes: [UInt8] = []
        head.serialize(into: &bytes)
        bytes += call.body ?? []
        parser.requestSent(method: call.method)
        try write(bytes)
    }

    /// Returns the next part of a response, which is due now.
    ///
    /// - Parameter lack: what is missing until the daemon responds; nil if it should respond at once.
    /// - Throws: ``ExitCode/timedOut`` after the command's deadline.
    func next(lacking lack: Sentence? = nil) throws(Failure) -> Incoming {
        while true {
            if let incoming = try parse() { return incoming }
            try waiter.wait(for: [socket.rawValue], of: daemonPID, lacking: lack)
            if try !receive() { return try ended() }
        }
    }

    /// Returns the next part of a response that comes when something happens; nil after the deadline.
    func next(until deadline: Instant) throws(Failure) -> Incoming? {
        while true {
            if let incoming = try parse() { return incoming }
            if try waiter.which(of: [socket.rawValue], until: deadline).isEmpty { return nil }
            if try !receive() { return try ended() }
        }
    }

    private func write(_ bytes: [UInt8]) throws(Failure) {
        var rest = bytes[...]
        var start = MonotonicClock.now()
        while !rest.isEmpty {
            switch try? rest.withUnsafeBytes({ try socket.send($0) }) {
            case .bytes(let count):
                rest = rest.dropFirst(count)
                start = MonotonicClock.now()
            case .wouldBlock: try waiter.checkDeadline(waitingFor: daemonPID, since: start)
            // The daemon may have refused the connection. Its reason can still be read.
            case .endOfFile, nil: return
            }
        }
    }

    private func parse() throws(Failure) -> Incoming? {
        // Parse even without new bytes: the end of a body is a part of its own.
        var input = UnsafeRawBufferPointer(rebasing: buffer[pending])
        defer { pending = (pending.upperBound - input.count)..<pending.upperBound }
        do {
            switch try parser.next(&input) {
            case nil: return nil
            case .head(let head): return .head(head)
            case .body(let bytes): return .body(Array(bytes))
            case .end: return .end
            }
        } catch {
            throw Failure(.failed, "cannot parse the daemon's response: \(error)")
        }
    }

    /// Returns the daemon's process; nil if it has exited.
    func daemon() throws(SystemCallError) -> ProcessHandle? {
        guard let identity = try ProcessIdentity.of(pid: try socket.peerCredentials().pid) else { return nil }
        return try ProcessHandle.adopt(identity)
    }

    /// Receives more bytes; returns false if the daemon has closed the connection.
    private func receive() throws(Failure) -> Bool {
        pending = 0..<0
        do {
            guard case .bytes(let count) = try socket.receive(into: buffer) else { return false }
            pending = 0..<count
            return true
        } catch {
            throw lost()
        }
    }

    /// Handles the end of the connection, which may also be the end of a body.
    private func ended() throws(Failure) -> Incoming {
        guard let event = try? parser.inputEnded(), case .end = event else { throw lost() }
        return .end
    }

    /// Returns why the connection is lost: the daemon has exited, or it does without this client.
    private func lost() -> Failure {
        // A daemon that has removed its socket is about to exit.
        guard layout.hasSocket, let process = try? daemon() else { return .noDaemon(layout) }
        // The connections of a killed process close a moment before it is gone.
        let deadline = MonotonicClock.now() + Self.exitTimeout
        let hasExited = (try? Readable.wait(for: [process.descriptor.rawValue], until: deadline)) ?? true
        return hasExited ? .noDaemon(layout) : .disconnected(layout)
    }

    private static let exitTimeout: Duration = .milliseconds(500)

    private static func failure(_ error: SystemCallError, _ layout: Layout) -> Failure {
        if let failure = Failure.takenByRoot(layout) { return failure }
        if error.isPermissionDenied {
            return Failure(.failed, "the cluster in \(layout.directory) belongs to another user")
        }
        return error.isNoSuchPath || error.isConnectionRefused ? .noDaemon(layout) : Failure(error)
    }
}
