import Posix
import WebSocket

/// Reading, and what each phase does with the bytes.
extension Connection {
    /// The most reads in one turn for a message that is larger than the buffer.
    private static let readsOfLargeMessage = 17

    /// Reads once. If more input waits, the loop calls again in the next turn, after the other connections.
    ///
    /// Only a large message is read on: after all other connections, its beginning would have left the processor's cache.
    func readAvailable() {
        let buffer = transport.receiveBuffer
        var partialBytes = buffer.count
        do {
            for _ in 0..<Self.readsOfLargeMessage {
                switch try socket?.receive(into: buffer) {
                case .bytes(let count):
                    bytesReceived += count
                    received(UnsafeMutableRawBufferPointer(rebasing: buffer[..<count]))
                    guard count == buffer.count, phase == .webSocket, wantsToRead,
                        let gathered = session?.pointee.partialBytes, gathered >= partialBytes
                    else { return }
                    partialBytes = gathered
                case .endOfFile: return inputEnded()
                case .wouldBlock, nil: return
                }
            }
        } catch {
            finish(connectionEnd(after: .failed(error)))
        }
    }

    private func received(_ input: UnsafeMutableRawBufferPointer) {
        if holdsInput {
            hold(UnsafeRawBufferPointer(input))
        } else {
            process(input)
        }
    }

    private func process(_ input: UnsafeMutableRawBufferPointer) {
        switch phase {
        case .webSocket: receivedFrames(input)
        case .readingRequest: receivedRequestBytes(input)
        case .opening: receivedHandshakeBytes(input)
        case .exchanging: receivedResponseBytes(input)
        case .answering: hold(UnsafeRawBufferPointer(input))
        case .streaming, .lingering, .connecting, .closed: break
        }
    }

    func receivedFrames(_ bytes: UnsafeMutableRawBufferPointer) {
        guard let session, let delegate else { return }
        var input = bytes
        let now = transport.loop.now
        while phase == .webSocket, let action = session.pointee.next(&input, at: now) {
            switch action {
            case .deliver(let kind, let payload): delegate.received(payload, kind, on: self)
            // Queue control frames at once, so that a pong precedes the answer to the next message.
            case .sendControlFrames: queueControlFrames()
            case .ponged: delegate.ponged(self)
            case .end: linger(after: .session(session.pointee.outcome ?? .lost))
            }
        }
    }

    // MARK: The end

    /// The other side has ended its output. A client may do so and still wait for the answer.
    private func inputEnded() {
        guard !inputHasEnded else {
            // Reading had stopped, so the event means that the connection is closed in both directions.
            finish(.closed)
            return
        }
        inputHasEnded = true
        switch phase {
        case .readingRequest where !holdsInput: linger(after: .closed)
        case .lingering where !output.isEmpty: updateInterest()
        case .readingRequest, .answering: updateInterest()
        case .streaming where exchange?.isFinite == true: updateInterest()
        // The frames that arrived before the upgrade are processed first, then the end.
        case .webSocket where holdsInput: updateInterest()
        case .exchanging: responseInputEnded()
        case .connecting, .opening, .streaming, .webSocket, .lingering, .closed:
            finish(connectionEnd(after: .closed))
        }
    }

    /// Returns the end to report to the user, which depends on the phase.
    func connectionEnd(after reason: ConnectionEnd) -> ConnectionEnd {
        switch phase {
        case .webSocket:
            session?.pointee.transportEnded(at: transport.loop.now)
            return .session(session?.pointee.outcome ?? .lost)
        case .opening, .connecting:
            return .dialFailed("before the opening handshake was answered: \(reason)")
        case .readingRequest, .answering, .streaming, .exchanging, .lingering, .closed:
            return reason
        }
    }

    // MARK: Input that has to wait

    private var holdsInput: Bool { exchange?.heldInput.isEmpty == false }

    /// Keeps bytes until the request before them is answered.
    func hold(_ input: UnsafeRawBufferPointer) {
        exchange?.heldInput.append(contentsOf: input)
        updateInterest()
    }

    /// Schedules the processing of held bytes, and of an end behind them, for the next turn: the caller may itself be
    /// processing bytes.
    func scheduleHeldInput() {
        guard holdsInput || inputHasEnded else { return }
        transport.loop.schedule(at: transport.loop.now) { [weak self] in self?.processHeldInput() }
    }

    private func processHeldInput() {
        var held = exchange?.heldInput ?? []
        exchange?.heldInput = []
        if phase == .webSocket { exchange = nil }
        held.withUnsafeMutableBytes { process($0) }
        switch phase {
        case .readingRequest where inputHasEnded && !holdsInput && !isCongested: linger(after: .closed)
        case .webSocket where inputHasEnded: linger(after: connectionEnd(after: .closed))
        case .readingRequest, .answering, .webSocket, .connecting, .opening, .streaming, .exchanging, .lingering,
            .closed:
            updateInterest()
        }
    }
}
