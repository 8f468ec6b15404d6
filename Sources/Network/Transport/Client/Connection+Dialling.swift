import Basics
import EventLoop
import HTTP1
import Posix
import WebSocket

/// The state of a client until it is connected and, for WebSocket, its session is open.
final class DialState {
    /// The addresses left to try, in order. The connection's socket belongs to the first.
    var candidates: [SocketAddress]
    /// The earlier attempts that have neither connected nor failed yet.
    var slowAttempts: [SlowAttempt] = []
    /// When to try the next address as well.
    var nextAttemptAt = Instant.distantFuture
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
///
/// An address may drop packets instead of refusing them, and would use up the dial's timeout. So the attempts start one
/// after the other and then race, as in Happy Eyeballs (RFC 8305).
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

    /// Handles the result of an earlier attempt. If it has connected, its socket replaces that of the latest attempt.
    func finishConnecting(_ attempt: SlowAttempt) {
        transport.loop.deregister(attempt)
        dial?.slowAttempts.removeAll { $0 === attempt }
        guard let made = attempt.socket.take() else { return }
        do throws(SystemCallError) {
            if let error = try made.pendingError(about: "\(attempt.address)") { throw error }
            transport.loop.deregister(self)
            dial?.candidates = [attempt.address]
            try watch(made, isConnected: true)
        } catch {
            dial?.lastError = error
            if !isRegistered { connectToNextCandidate() }
        }
    }

    /// Tries the next address, and lets the current attempt go on.
    func raceNextCandidate() {
        transport.loop.deregister(self)
        guard let dial, let slow = socket.take() else { return }
        do {
            dial.slowAttempts.append(try SlowAttempt(slow, to: dial.candidates.removeFirst(), for: self))
        } catch {
            dial.lastError = error
        }
        connectToNextCandidate()
    }

    /// Closes the earlier attempts, and starts no further one.
    func endRace() {
        guard let dial else { return }
        for attempt in dial.slowAttempts { transport.loop.deregister(attempt) }
        dial.slowAttempts = []
        dial.nextAttemptAt = .distantFuture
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
            dial?.candidates = HostAddresses.interleavingFamilies(addresses)
            connectToNextCandidate()
        case .failure(let error): finish(.dialFailed("\(error)"))
        }
    }

    /// Connects to the next address, and reports the last error when every attempt has failed.
    func connectToNextCandidate() {
        guard let dial else { return }
        defer { rearmTimer() }
        while let candidate = dial.candidates.first {
            let isLast = dial.candidates.count == 1
            dial.nextAttemptAt = isLast ? .distantFuture : transport.loop.now + transport.limits.connectionAttemptDelay
            do throws(SystemCallError) {
                try connect(to: candidate)
                return
            } catch {
                passOver(error)
            }
        }
        guard dial.slowAttempts.isEmpty else { return }
        finish(.dialFailed(dial.lastError.map { "\($0)" } ?? "no address to connect to"))
    }

    private func connect(to candidate: SocketAddress) throws(SystemCallError) {
        let made = try StreamSocket.make(for: candidate)
        let progress = try made.connect(to: candidate)
        try watch(made, isConnected: progress == .connected)
    }

    private func watch(_ made: consuming FileDescriptor, isConnected: Bool) throws(SystemCallError) {
        let number = made.rawValue
        socket = consume made
        interest = isConnected ? .readable : .writable
        try transport.loop.register(number, source: self, interest: interest)
        if isConnected { connected() }
    }

    private func passOver(_ error: SystemCallError) {
        dial?.lastError = error
        dial?.candidates.removeFirst()
    }

    private func connected() {
        endRace()
        // The timer may be set for the next attempt, and would wake the process in vain.
        cancelTimer()
        rearmTimer()
        if case .unix = dial?.candidates.first {} else { setNoDelay() }
        if leadsToOtherUser { return finish(.dialFailed("another user of this machine listens there")) }
        guard let request = dial?.handshake?.request else {
            beginExchanging()
            return
        }
        phase = .opening
        queue { request.serialize(into: &$0) }
    }

    /// Whether another user has the dialled port of this machine, and is not going to be asked for the secret.
    private var leadsToOtherUser: Bool {
        let asksForSecret = transport.secret != nil && dial?.handshake != nil
        guard transport.localTrust == .ownUser, !asksForSecret, dial?.candidates.first?.isLoopback == true else {
            return false
        }
        return !isTrusted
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
                if transport.secret != nil, provenName == nil, !isTrusted {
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
        if let address = SocketAddress(literal: url.pinnedIP ?? url.host, port: url.port) {
            return [address]
        }
        return interleavingFamilies(hostsFile(url.host, port: url.port))
    }

    /// Returns the addresses with IPv4 and IPv6 taking turns, so that a broken family delays a dial only once (RFC 8305,
    /// section 4).
    static func interleavingFamilies(_ addresses: [SocketAddress]) -> [SocketAddress] {
        let preferred = addresses.filter { $0.ipFamily == addresses.first?.ipFamily }
        let others = addresses.filter { $0.ipFamily != addresses.first?.ipFamily }
        let pairs = zip(preferred, others).flatMap { [$0, $1] }
        return pairs + preferred.dropFirst(others.count) + others.dropFirst(preferred.count)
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
