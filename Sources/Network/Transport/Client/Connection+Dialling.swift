import Basics
import EventLoop
import HTTP1
import Posix
import WebSocket

/// The state of a client until it is connected and, for WebSocket, its session is open.
final class DialState {
    /// The addresses left to try, in order.
    var candidates: [SocketAddress]
    /// The opening handshake for WebSocket; nil on a connection for HTTP requests.
    var handshake: ClientHandshake?
    /// The first message to the server. If the server has not read it in the opening request, the client sends it once the
    /// connection is open.
    var firstMessage: [UInt8]?
    var responses: HTTPResponseParser
    let began: Instant
    var lastError: SystemCallError?

    init(_ candidates: [SocketAddress], _ handshake: ClientHandshake?, limits: HTTPLimits, at now: Instant) {
        self.candidates = candidates
        self.handshake = handshake
        responses = HTTPResponseParser(limits: limits)
        began = now
    }
}

/// Connecting to the first address that accepts.
extension Connection {
    /// Handles the result of connecting to an address.
    func finishConnecting() {
        guard let candidate = dial?.candidates.first, let error = connectError(candidate) else {
            connected()
            return
        }
        transport.loop.deregister(self)
        passOver(error)
        connectToNextCandidate()
    }

    private func connectError(_ candidate: SocketAddress) -> SystemCallError? {
        do {
            return try socket?.pendingError(about: "\(candidate)")
        } catch {
            return error
        }
    }

    /// Handles the result of looking up the host.
    func found(_ answer: NameResolver.Answer) {
        switch answer {
        case .success(let addresses):
            dial?.candidates = addresses
            connectToNextCandidate()
        case .failure(let error): finish(.dialFailed("\(error)"))
        }
    }

    /// Connects to the next address, and reports the last error when none is left.
    func connectToNextCandidate() {
        while let candidate = dial?.candidates.first {
            do throws(SystemCallError) {
                try connect(to: candidate)
                return
            } catch {
                passOver(error)
            }
        }
        finish(.dialFailed(dial?.lastError.map { "\($0)" } ?? "no address to connect to"))
    }

    private func connect(to candidate: SocketAddress) throws(SystemCallError) {
        let made = try StreamSocket.make(for: candidate)
        let number = made.rawValue
        let progress = try made.connect(to: candidate)
        socket = consume made
        interest = progress == .connected ? .readable : .writable
        try transport.loop.register(number, source: self, interest: interest)
        if progress == .connected { connected() }
    }

    private func passOver(_ error: SystemCallError) {
        dial?.lastError = error
        dial?.candidates.removeFirst()
    }

    private func connected() {
        if case .unix = dial?.candidates.first {} else { setNoDelay() }
        guard let request = dial?.handshake?.request else {
            beginExchanging()
            return
        }
        phase = .opening
        queue { request.serialize(into: &$0) }
    }

    /// Sends small writes at once. Output is already collected until the end of the turn.
    func setNoDelay() {
        do {
            try socket?.setNoDelay()
        } catch {
            // Ignore the error: the peer has gone, which the next read reports.
        }
    }
}

/// The answer to the opening handshake.
extension Connection {
    func receivedHandshakeBytes(_ bytes: UnsafeMutableRawBufferPointer) {
        var input = UnsafeRawBufferPointer(bytes)
        do {
            while let event = try dial?.responses.next(&input) {
                guard case .head(let head) = event else { continue }
                if (100..<200).contains(head.status), head.status != 101 { continue }
                if dial?.handshake?.answer(head, using: &transport.maskingKeys) == true {
                    guard head.keepsAlive else { return reconnect() }
                    repeatHandshake()
                    continue
                }
                provenName = try dial?.handshake?.check(head)
                if transport.secret != nil, provenName == nil, !isLocal {
                    throw HandshakeResponseError.unproved
                }
                let isRead = head.fields[FirstMessage.field] == FirstMessage.acknowledgement
                beginSession(.client, sending: isRead ? nil : dial?.firstMessage)
                receivedFrames(UnsafeMutableRawBufferPointer(mutating: input))
                return
            }
        } catch {
            finish(.dialFailed("\(error)"))
        }
    }
}

extension Connection {
    /// Sends the answer to a challenge on a new connection to the same address, because a proxy is closing this one.
    private func reconnect() {
        transport.loop.deregister(self)
        phase = .connecting
        dial?.responses = HTTPResponseParser(limits: transport.limits.http)
        connectToNextCandidate()
    }

    /// Sends the request again, with the answer to the server's challenge.
    private func repeatHandshake() {
        guard let request = dial?.handshake?.request else { return }
        queue { request.serialize(into: &$0) }
    }
}

/// Finds the socket addresses of a URL's host.
package enum HostAddresses {
    /// Returns both loopbacks for `localhost`, and the addresses in `/etc/hosts` for any other name. If there is none,
    /// ``NameResolver`` asks the name servers.
    package static func candidates(for url: WebSocketURL) -> [SocketAddress] {
        if url.host == "localhost" {
            return [.loopbackIPv4(port: url.port), .loopbackIPv6(port: url.port)]
        }
        if let address = SocketAddress(literal: url.host, port: url.port) {
            return [address]
        }
        return hostsFile(url.host, port: url.port)
    }

    private static func hostsFile(_ host: String, port: UInt16) -> [SocketAddress] {
        guard let bytes = try? File.read("/etc/hosts", limitInBytes: 1 << 20) else { return [] }
        var result: [SocketAddress] = []
        for line in String(decoding: bytes, as: UTF8.self).split(separator: "\n") {
            let words = line.prefix { $0 != "#" }.split { $0 == " " || $0 == "\t" }
            guard words.dropFirst().contains(where: { $0.lowercased() == host }) else { continue }
            if let address = SocketAddress(literal: String(words[0]), port: port) { result.append(address) }
        }
        return result
    }
}
