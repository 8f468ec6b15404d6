import Basics

// WebSocket without input and output. Transport connects these parts to sockets.
//
//     ClientHandshake, ServerHandshake   open a connection; MeshSecret and FirstMessage add fields to their messages
//     WebSocketSession                   takes over from there: turns received bytes and timeouts into actions
//     FrameDecoder                       gives the session whole messages; FrameAssembly collects those that arrive in
//                                        parts
//     Liveness                           tells the session when to ping a silent peer, and when to give it up
//     FrameEncoder                       writes frames

/// The state machine of one end of a WebSocket connection (RFC 6455). It takes received bytes and the time, and returns
/// actions; the caller does the input and output.
///
/// The caller encodes messages itself, with ``FrameHeader``, while ``canSend`` is true. Control frames wait in the
/// session until the caller has written its queued messages and calls ``appendControlFrames(to:using:)``, so that a
/// Close frame is always the last frame.
///
/// ```
///                     open                           closing (we sent Close)     ended
/// message             deliver                        deliver                     ignored
/// ping                pong, or after too many: fail  ignored                     ignored
/// pong                the peer is alive              the peer is alive           ignored
/// Close               Close with its code, → ended   → ended                     ignored
/// protocol error      Close with its code, → ended   → ended                     ignored
/// close(code:…)       Close, → closing               ignored                     ignored
/// tick, silence       ping; later drop, → ended      –                           –
/// tick, deadline      –                              drop, → ended               drop
/// transport ended     → ended                        → ended                     as it was
/// ```
///
/// When a frame ends the session, the caller writes its remaining output. Then a server ends its output, and a client
/// waits for the server to do so (section 7.1.1). Both keep reading until the transport ends, or ``tick(_:)`` returns
/// `drop`.
package struct WebSocketSession: ~Copyable {
    /// What the caller has to do after received bytes.
    package enum Action {
        /// Deliver a message. The pointer is valid until the next call.
        case deliver(MessageKind, UnsafeRawBufferPointer)
        /// Fetch and write the control frames.
        case sendControlFrames
        /// Nothing: the peer has answered ``WebSocketSession/ping()``.
        case ponged
        /// Fetch and write the control frames, then end the transport. ``WebSocketSession/outcome`` has the reason.
        case end
    }

    /// What the caller has to do after ``WebSocketSession/tick(_:)``.
    package enum TickAction: Equatable, Sendable {
        /// Nothing until ``WebSocketSession/nextTick``.
        case wait
        /// Fetch and write the control frames.
        case sendControlFrames
        /// Close the transport at once, and discard waiting output.
        case drop
    }

    /// The payloads are on the heap, so that open sessions, of which there are many, stay small.
    private enum State {
        case open
        indirect case closing(deadline: Instant)
        indirect case ended(SessionOutcome, deadline: Instant)
    }

    package let side: WebSocketSide
    private let limits: SharedLimits
    private var state = State.open
    private var decoder: FrameDecoder
    private var liveness: Liveness
    private var pings = PingBudget()
    private var pongs = WaitingPongs()
    private var owesPing = false
    /// Whether the caller waits for the answer to a ping.
    private var awaitsPong = false
    /// The payload of the Close frame to be sent.
    private var owedClose: [UInt8]?

    /// Creates the session that follows an opening handshake.
    package init(side: WebSocketSide, limits: WebSocketLimits = WebSocketLimits(), at now: Instant) {
        self.init(side: side, sharing: SharedLimits(limits), at: now)
    }

    /// Creates a session that shares its limits with others.
    package init(side: WebSocketSide, sharing limits: SharedLimits, at now: Instant) {
        self.side = side
        self.limits = limits
        decoder = FrameDecoder(side: side, sharing: limits)
        liveness = Liveness(at: now)
    }

    /// Whether messages can be sent: true until either side starts to close.
    package var canSend: Bool {
        if case .open = state { true } else { false }
    }

    /// The memory of a message that has arrived in part.
    package var partialBytes: Int { decoder.allocatedBytes }

    /// Whether control frames wait to be sent.
    package var owesControlFrames: Bool { owesPing || owedClose != nil || !pongs.isEmpty }

    /// How the session ended; nil until then.
    package var outcome: SessionOutcome? {
        if case .ended(let outcome, _) = state { outcome } else { nil }
    }

    /// The latest time for the next call of ``tick(_:)``. Every received byte postpones it, so leave a timer as it is:
    /// an early call just returns ``TickAction/wait``.
    package var nextTick: Instant {
        switch state {
        case .open: liveness.nextTick(limits.values)
        case .closing(let deadline), .ended(_, let deadline): deadline
        }
    }
}

extension WebSocketSession {
    /// Consumes received bytes from the front of `input`, up to the next action; nil once all are used up. Unmasks them
    /// in place.
    package mutating func next(_ input: inout UnsafeMutableRawBufferPointer, at now: Instant) -> Action? {
        if case .ended = state {
            input = UnsafeMutableRawBufferPointer(start: nil, count: 0)
            return nil
        }
        liveness.heard(at: now)
        do {
            while let event = try decoder.next(&input) {
                if case .message(let kind, let payload) = event { return .deliver(kind, payload) }
                if let action = received(event, at: now) { return action }
            }
            return nil
        } catch {
            return failed(error, at: now)
        }
    }

    /// Records evidence other than received bytes that the peer is alive.
    package mutating func heard(at now: Instant) {
        liveness.heard(at: now)
    }

    /// Sends a ping behind all messages queued so far. Its answer, ``Action/ponged``, shows that the peer has received
    /// them. Does nothing if the session is closing or ended.
    package mutating func ping() {
        guard canSend else { return }
        owesPing = true
        awaitsPong = true
    }

    /// Starts the closing handshake. Messages queued before precede the Close frame. The peer's messages are delivered
    /// until its own Close frame arrives or the handshake times out. Does nothing if the session is closing or ended.
    ///
    /// - Parameter reason: cut to 123 bytes of UTF-8, at a character boundary.
    package mutating func close(_ code: CloseCode, reason: String = "", at now: Instant) {
        guard case .open = state else { return }
        precondition(code.mayBeSent, "close code \(code.rawValue) must not be sent")
        owedClose = ClosePayload.encode(code, reason: reason)
        owesPing = false
        state = .closing(deadline: now + limits.values.closeTimeout)
    }

    /// Handles timeouts. Call this at ``nextTick``.
    package mutating func tick(_ now: Instant) -> TickAction {
        switch state {
        case .open:
            switch liveness.tick(now, limits.values) {
            case .wait: return .wait
            case .ping:
                owesPing = true
                return .sendControlFrames
            case .dead:
                end(.unresponsive, at: now)
                return .drop
            }
        case .closing(let deadline):
            guard now >= deadline else { return .wait }
            end(.closeTimedOut, at: now)
            return .drop
        case .ended(_, let deadline):
            return now >= deadline ? .drop : .wait
        }
    }

    /// Notes that the transport has ended: the peer closed it, or it failed.
    package mutating func transportEnded(at now: Instant) {
        if outcome == nil { end(.lost, at: now) }
    }

    /// Appends the waiting control frames, a Close frame last.
    package mutating func appendControlFrames(
        to output: inout [UInt8],
        using generator: inout some RandomNumberGenerator
    ) {
        for payload in pongs.takeAll() {
            append(.pong, payload, mask: maskingKey(using: &generator), to: &output)
        }
        if owesPing {
            append(.ping, [], mask: maskingKey(using: &generator), to: &output)
            owesPing = false
        }
        if let payload = owedClose {
            append(.close, payload, mask: maskingKey(using: &generator), to: &output)
            owedClose = nil
        }
    }
}

extension WebSocketSession {
    /// Returns a new key for a client's frame, nil for a server's.
    private func maskingKey(using generator: inout some RandomNumberGenerator) -> MaskingKey? {
        side == .client ? MaskingKey(using: &generator) : nil
    }

    private func append(_ opcode: Opcode, _ payload: [UInt8], mask: MaskingKey?, to output: inout [UInt8]) {
        payload.withUnsafeBytes { FrameEncoder.append(opcode, payload: $0, mask: mask, to: &output) }
    }

    private mutating func received(_ event: FrameDecoder.Event, at now: Instant) -> Action? {
        switch event {
        case .message(let kind, let payload): return .deliver(kind, payload)
        case .ping(let payload): return pinged(payload, at: now)
        case .pong:
            defer { awaitsPong = false }
            return awaitsPong ? .ponged : nil
        case .close(let code, let reason):
            if canSend { owedClose = ClosePayload.encode(code, reason: "") }
            end(.closed(code, reason: String(decoding: reason, as: UTF8.self)), at: now)
            return .end
        }
    }

    private mutating func pinged(_ payload: UnsafeRawBufferPointer, at now: Instant) -> Action? {
        guard canSend else { return nil }
        let limits = limits.values
        guard pings.spend(at: now, limits: limits) else {
            return failed(.tooManyPings(limit: limits.pings), at: now)
        }
        pongs.add(payload, limit: limits.waitingPongs)
        return .sendControlFrames
    }

    private mutating func failed(_ error: WebSocketError, at now: Instant) -> Action {
        if canSend { owedClose = ClosePayload.encode(error.closeCode, reason: error.description) }
        end(.failed(error), at: now)
        return .end
    }

    private mutating func end(_ outcome: SessionOutcome, at now: Instant) {
        owesPing = false
        state = .ended(outcome, deadline: now + limits.values.closeTimeout)
    }
}

/// How a WebSocket session ended.
package enum SessionOutcome: Equatable, Sendable {
    /// Both sides sent a Close frame. The code is the peer's, nil if its frame had none.
    case closed(CloseCode?, reason: String)
    /// The peer violated the protocol or a limit.
    case failed(WebSocketError)
    /// The peer answered none of the pings.
    case unresponsive
    /// The peer did not answer our Close frame in time.
    case closeTimedOut
    /// The transport ended without a Close frame from the peer.
    case lost

    /// The close code to report: the peer's, ours if we refused, or the reserved 1005 (no code) and 1006 (connection
    /// lost), which are never sent (RFC 6455, section 7.1.5).
    package var code: CloseCode {
        switch self {
        case .closed(let code, _): code ?? CloseCode(rawValue: 1005)
        case .failed(let error): error.closeCode
        case .unresponsive, .closeTimedOut, .lost: CloseCode(rawValue: 1006)
        }
    }
}

extension SessionOutcome: CustomStringConvertible {
    /// For example `closed with 1001: stopping`.
    package var description: String {
        switch self {
        case .closed(let code, let reason):
            (code.map { "closed with \($0.rawValue)" } ?? "closed without a code")
                + (reason.isEmpty ? "" : ": \(reason)")
        case .failed(let error): "\(error)"
        case .unresponsive: "no ping was answered"
        case .closeTimedOut: "the closing handshake took too long"
        case .lost: "the connection was lost"
        }
    }
}
