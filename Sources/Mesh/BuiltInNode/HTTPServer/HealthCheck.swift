import Basics
import Posix

/// Asks a running node whether it is healthy or ready, as `node-worker --check` and `--ready` do. The node's image has no
/// other program that could.
enum HealthCheck: String {
    case healthy, ready

    private static let timeout: Duration = .seconds(5)
    private static let maxAnswerBytes = 4096

    /// Returns the path of the socket at which a private node answers, since it listens nowhere else.
    static func socketPath(in folder: String) -> String { folder + "/health.socket" }

    /// Throws unless the folder's node runs and passes the check. Reads only the settings that say where it listens.
    func run(folder: String, environment: [String: String]) throws(WorkerFailure) {
        try WorkerSettings.checkFolder(folder)
        let values = try SettingValues(folder: folder, environment: environment)
        let isPublic = try values.bool("PUBLIC", default: true)
        let listen = isPublic ? try values.listenAddresses(port: try values.port()) : []
        let address = listen.first?.reachable ?? .unix(path: Self.socketPath(in: folder))
        let answer: String
        do {
            answer = try Self.ask(address, for: self == .healthy ? "/healthz" : "/readyz")
        } catch {
            throw .unhealthy("no answer from the node: \(error)")
        }
        guard answer.hasPrefix("HTTP/1.1 200 ") else {
            throw .unhealthy(
                "the node is not \(rawValue): \(answer.split(separator: "\r\n").last ?? "it closed the connection")"
            )
        }
    }

    private static func ask(_ address: SocketAddress, for path: String) throws(SystemCallError) -> String {
        let deadline = MonotonicClock.now() + timeout
        let socket = try StreamSocket.connectBlocking(to: address)
        try socket.writeAll(Array("GET \(path) HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n".utf8))
        var answer: [UInt8] = []
        let piece = UnsafeMutableRawBufferPointer.allocate(byteCount: maxAnswerBytes, alignment: 1)
        defer { piece.deallocate() }
        while answer.count < maxAnswerBytes, try Readable.wait(for: [socket.rawValue], until: deadline) {
            guard case .bytes(let count) = try socket.read(into: piece) else { break }
            answer += piece[..<count]
        }
        return String(decoding: answer, as: UTF8.self)
    }
}

extension Worker {
    /// The socket for ``HealthCheck``; nil if the node has other listeners, or a supervisor that watches it.
    private var checkSocketPath: String? {
        let isNeeded = settings.listen.isEmpty && settings.supervisorSocket == nil
        return isNeeded ? HealthCheck.socketPath(in: settings.folder) : nil
    }

    func listenForChecks() throws(WorkerFailure) {
        guard let path = checkSocketPath else { return }
        do {
            // A node that was killed leaves its socket.
            if (try? StreamSocket.connectBlocking(toPath: path)) == nil { _ = try File.remove(path) }
            try transport.listen(privatelyAt: path)
        } catch let error where error.isUnsupported {
            log.write(.warn, "node-worker --check cannot work: this file system has no sockets", ["error": "\(error)"])
        } catch {
            throw .folder("cannot listen at \(path), where node-worker --check asks: \(error)")
        }
    }

    func endChecks() {
        guard let path = checkSocketPath else { return }
        do {
            _ = try File.remove(path)
        } catch {
            log.write(.warn, "cannot remove the socket for health checks", ["error": "\(error)"])
        }
    }
}

extension SocketAddress {
    /// The address to connect to on the machine that listens at this one.
    fileprivate var reachable: SocketAddress {
        switch self {
        case .ipv4(0, let port): .loopbackIPv4(port: port)
        case .ipv6(0, 0, let port): .loopbackIPv6(port: port)
        case .ipv4, .ipv6, .unix: self
        }
    }
}
