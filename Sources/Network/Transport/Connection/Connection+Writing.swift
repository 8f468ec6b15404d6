import Basics
import EventLoop
import Posix
import WebSocket

/// Queueing output, which is written at the end of the turn. All messages of a turn then share a system call, and
/// writing at once is not measurably faster even for a single one, unless it is large.
extension Connection {
    /// Sends a text message.
    package func send(text payload: [UInt8]) {
        payload.withUnsafeBytes { send(.text, $0) }
    }

    /// Sends a ping behind all messages sent so far. The delegate's `ponged` follows when the other side has received
    /// them.
    package func ping() {
        session?.pointee.ping()
        markDirty()
    }

    /// Sends a message. Does nothing if the session has ended or is closing.
    package func send(_ kind: MessageKind, _ payload: UnsafeRawBufferPointer) {
        guard canSend else { return }
        if payload.count >= Self.largeMessageBytes, !isDialled, output.isEmpty { return sendLarge(kind, payload) }
        let mask = isDialled ? transport.makeMaskingKey() : nil
        write { $0.appendFrame(kind.opcode, payload, mask: mask) }
    }

    /// The size from which a message is written without being queued, because a copy then costs more than a system
    /// call.
    private static let largeMessageBytes = 64 << 10

    /// Writes an unmasked frame from the caller's memory, and queues only what the socket does not take.
    @inline(never)
    private func sendLarge(_ kind: MessageKind, _ payload: UnsafeRawBufferPointer) {
        switch socket {
        case .some(let socket): sendProgress.wrote(output.write(kind.opcode, payload, to: socket))
        case nil: return
        }
        queued()
    }

    /// Sends a text message made of three parts, without concatenating them first.
    package func send(_ head: [UInt8], _ text: UnsafeRawBufferPointer, _ tail: UInt8) {
        guard canSend else { return }
        let mask = isDialled ? transport.makeMaskingKey() : nil
        write { $0.appendTextFrame(head, text, tail, mask: mask) }
    }

    /// Queues whole frames that are shared with other connections. They must be masked if and only if this side
    /// dialled.
    package func send(frames chunk: OutputChunk) {
        guard canSend, !chunk.isEmpty else { return }
        output.append(shared: chunk)
        queued()
    }

    /// Queues the pings, pongs and Close frame of the session.
    func queueControlFrames() {
        guard session?.pointee.owesControlFrames == true else { return }
        var bytes: [UInt8] = []
        session?.pointee.appendControlFrames(to: &bytes, using: &transport.maskingKeys)
        write { $0.append(bytes) }
    }

    /// Queues the bytes that `body` appends.
    func write(_ body: (OutputChunk) -> Void) {
        guard phase != .closed else { return }
        output.append(using: transport.spareChunks, body)
        queued()
    }

    /// Queues the bytes that `serialize` writes.
    func queue(_ serialize: (inout [UInt8]) -> Void) {
        var bytes: [UInt8] = []
        serialize(&bytes)
        write { $0.append(bytes) }
    }

    private func queued() {
        if output.count >= transport.limits.highMark { isCongested = true }
        markDirty()
    }

    /// Schedules ``flush()`` for the end of the turn.
    func markDirty() {
        guard !isDirty, phase != .closed else { return }
        isDirty = true
        transport.dirty.append(self)
    }
}

/// Writing the queue, and reacting to how fast the other side reads.
extension Connection {
    /// Writes as much of the queue as the socket takes.
    ///
    /// Output queued by callbacks meanwhile waits for the next turn, so that one fast reader cannot block the others.
    func flush() {
        if phase != .closed && phase != .connecting {
            let before = (stalledSince, overdueSince)
            writeOutput()
            if phase == .lingering && output.isEmpty { finishLingering() }
            updateCongestion()
            updateInterest()
            // Rearm the timer only if the deadline may have come closer. A timer that fires early is harmless.
            if before != (stalledSince, overdueSince) || phase == .lingering { rearmTimer() }
        }
        isDirty = false
    }

    private func writeOutput() {
        queueControlFrames()
        let before = output.count
        do {
            switch socket {
            case .some(let socket) where !output.isEmpty: try output.write(to: socket, spare: transport.spareChunks)
            default: break
            }
            sendProgress.wrote(before - output.count)
        } catch {
            writeFailed(error)
        }
        if output.isEmpty {
            stalledSince = .distantFuture
        } else if stalledSince == .distantFuture || output.count < before {
            stalledSince = transport.loop.now
        }
    }

    /// Not inlined, to keep this rare case out of the hot path of ``writeOutput()``.
    @inline(never)
    private func writeFailed(_ error: SystemCallError) {
        let mayHaveSaidWhy = phase == .webSocket || phase == .opening || phase == .exchanging
        guard error.isPeerGone, mayHaveSaidWhy else {
            finish(connectionEnd(after: .failed(error)))
            return
        }
        // Data that the peer sent before it closed can still be read. Reading then reports the end.
        output.removeAll()
    }

    /// All output is written: ends this side's output and waits until the other side closes. The server goes first (RFC
    /// 6455, section 7.1.1); a client waits for it.
    private func finishLingering() {
        guard !inputHasEnded else {
            finish(.closed)
            return
        }
        guard !hasFlushed else { return }
        hasFlushed = true
        phaseDeadline = transport.loop.now + transport.limits.lingerTimeout
        if isDialled { return }
        do {
            try socket?.shutdownWriting()
        } catch {
            // The other side has closed already.
            finish(.failed(error))
        }
    }

    // MARK: Congestion

    private func updateCongestion() {
        if output.count > transport.limits.hardLimit {
            if phase == .streaming { finish(.tooSlow) }
            overdueSince = min(overdueSince, transport.loop.now)
        } else {
            overdueSince = .distantFuture
        }
        guard isCongested, output.count < transport.limits.lowMark, phase != .closed else { return }
        isCongested = false
        if phase == .readingRequest { scheduleHeldInput() }
        if !isOver { delegate?.drained(self) }
    }

    /// Discards the waiting output, except the rest of a frame already begun, and closes with 1013.
    func closeOverdue() {
        output.removeAllButStarted()
        session?.pointee.close(.tryAgainLater, reason: "reads too slowly", at: transport.loop.now)
        linger(after: .tooSlow)
        phaseDeadline = transport.loop.now + transport.limits.lingerTimeout
        rearmTimer()
    }

    // MARK: Interest

    /// Tells the loop which events to wait for.
    func updateInterest() {
        guard isRegistered, phase != .connecting else { return }
        var wanted: Readiness = []
        if wantsToRead { wanted.insert(.readable) }
        if wantsToWrite { wanted.insert(.writable) }
        guard wanted != interest else { return }
        interest = wanted
        do {
            try transport.loop.modify(self, interest: wanted)
        } catch {
            finish(.failed(error))
        }
    }

    var wantsToRead: Bool {
        if inputHasEnded { return false }
        if let exchange, exchange.heldInput.count > transport.limits.http.headBytes { return false }
        switch phase {
        case .lingering: return true
        case .webSocket: return !isPaused && !(isCongested && pausesWhenCongested && canSend)
        default: return !(isCongested && pausesWhenCongested)
        }
    }

    private var wantsToWrite: Bool {
        !output.isEmpty || session?.pointee.owesControlFrames == true || (phase == .lingering && !hasFlushed)
    }
}
