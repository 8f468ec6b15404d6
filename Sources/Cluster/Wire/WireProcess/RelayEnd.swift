import Basics
import CLinux
import EventLoop
import Glibc
import Posix
import WireModel

/// The socket to one of the two programs of a ``RelayedConnection``.
///
/// What the program says passes its ``stream`` and goes to the other end. Programs must not notice the relay, so each
/// end also passes on what TCP would have shown: a slow reader, a half-closed connection, a reset.
final class RelayEnd: EventSource {
    private enum Ending {
        case fin
        case reset
    }

    /// Bytes on their way to the program, or the end of the connection.
    private struct Piece {
        let bytes: [UInt8]
        /// The end of the faults' delay. The network's time follows.
        var arrival: Instant
        let transit: Transit?
        /// The ids of the traps that hold the piece.
        var traps: [Int] = []
        var ending: Ending?

        var due: Instant { traps.isEmpty ? transit.map { arrival + $0.latency } ?? arrival : .distantFuture }
    }

    /// What this program says, and the direction in which it travels.
    var stream: MessageStream
    let link: LinkDirection
    /// The direction in which this program receives.
    private let incoming: LinkDirection
    /// False for a connection that passes the wire only because of a NAT. Its bytes are neither read nor delayed.
    private let isBetweenNodes: Bool
    let socket: FileDescriptor
    private let loop: EventLoop
    private unowned let wire: WireProcess
    private weak var connection: RelayedConnection?
    private weak var peer: RelayEnd?
    /// What waits for this program. Only the first piece can leave, so a shorter delay overtakes nothing.
    private var output = FIFOQueue<Piece>()
    private var outputBytes = 0
    /// How much of the first piece was written.
    private var writtenBytes = 0
    private var timer: TimerID?
    private var interest = Readiness.readable
    /// Whether reading waits until the other program has read.
    private var isPaused = false
    private var sender: TCPSender
    /// Whether reading waits for the ``sender``, or for a turn on the uplink.
    private var awaitsTurn = false
    private var senderTimer: TimerID?
    private var hasSmallBuffer = false
    /// Until when a fault, a trap or the program itself has last held up the output. That wait is no lateness.
    private var heldUntil = Instant.origin
    /// Whether the program's socket has refused bytes, and nothing was written since.
    private var isFull = false
    /// Whether the program has closed its side.
    private var hasEnded = false
    /// Whether a write has met the program's reset. The kernel reports it only once, so reading finds an orderly end.
    private var hasReset = false
    /// Whether the connection ends for this program once the output is written.
    private var isFinishing = false
    private var hasFinished = false
    /// Whether the end of the connection waits for ``freePortSoon()``.
    private var isFreeingPort = false
    /// Whether the program gets a reset instead of an orderly end.
    private var endsByReset = false
    /// Whether a reset is on its way to the other program.
    private var hasPassedReset = false
    /// Nil until the link is slow or dead.
    private var watch: SocketTimeoutEmulator?

    init(_ side: MessageStream.Side, _ socket: consuming FileDescriptor, _ link: LinkDirection, _ wire: WireProcess) {
        stream = MessageStream(side)
        self.socket = socket
        self.link = link
        isBetweenNodes = link.from != link.to
        incoming = wire.link(from: link.to, to: link.from)
        self.wire = wire
        loop = wire.loop
        // The dialler has waited for its round trip. The accepter still waits for the ACK (RFC 9293, section 3.5).
        sender = TCPSender(opening: side == .accepter && link.isSlow ? loop.now + link.returnTime : .origin)
    }

    func begin(_ connection: RelayedConnection, peer: RelayEnd) throws(SystemCallError) {
        self.connection = connection
        self.peer = peer
        try socket.setNoDelay()
        // If this process is killed, the program must not think that the other one has finished.
        try socket.resetWhenClosed()
        try loop.register(socket.rawValue, source: self, interest: interest)
    }

    /// Whether nothing can be read or written any more.
    var isDone: Bool { hasEnded && hasFinished }

    override func ready(_ readiness: Readiness) {
        if readiness.contains(.writable) { write() }
        let mayRead = interest.contains(.readable) || !readiness.isDisjoint(with: [.error, .hangUp])
        if mayRead, isRegistered, !hasEnded, !awaitsTurn {
            if link.isSlow { readInTurn() } else { read() }
        }
        guard isRegistered, hasEnded, !readiness.isDisjoint(with: [.error, .hangUp]) else { return }
        programIsGone()
        // The program's kernel has answered the other one's bytes with a reset.
        if readiness.contains(.error), peer?.hasEnded == false { passEnd(byReset: true) }
    }

    // MARK: Reading

    /// Puts so many bytes on their way, and returns their context.
    private func depart(_ count: Int) -> StreamContext {
        var context = wire.context(on: link)
        if link.path != nil { context.transit = wire.network.transit(ofBytes: count, on: link) }
        return context
    }

    /// Reads as soon as TCP's window and the uplink allow.
    private func readInTurn() {
        senderTimer = nil
        guard isRegistered else { return }
        awaitsTurn = true
        startWatch().checkSoon()
        if let next = sender.advance(on: link, now: loop.now) {
            senderTimer = loop.schedule(at: next) { [weak self] in self?.readInTurn() }
        } else if let uplink = link.path?.uplink {
            wire.network.enqueue(on: uplink) { [weak self] maxBytes in
                guard let self, isRegistered else { return false }
                let hasMore = read(maxBytes: sender.allowance(on: link, upTo: min(maxBytes, RelayLimits.readBytes)))
                awaitsTurn = hasMore && !isPaused && sender.advance(on: link, now: loop.now) == nil
                updateInterest()
                return awaitsTurn
            }
        } else {
            awaitsTurn = false
            read(maxBytes: sender.allowance(on: link, upTo: RelayLimits.readBytes))
        }
        updateInterest()
    }

    /// Reads once, and returns whether more bytes may be waiting.
    @discardableResult
    private func read(maxBytes: Int = RelayLimits.readBytes) -> Bool {
        guard let connection, let peer else { return false }
        switch try? socket.receive(into: .init(rebasing: wire.input[..<maxBytes])) {
        case .bytes(let count):
            link.bytes.sent += count
            watch?.programSent()
            forward(.init(rebasing: wire.input[..<count]), to: peer, over: connection)
            return count == maxBytes
        case .wouldBlock: break
        case .endOfFile where !hasReset:
            hasEnded = true
            watch?.programSent()
            updateInterest()
            if stream.side == .accepter, !hasFinished { freePortSoon() }
            let context = depart(0)
            stream.end(context) { pass($0, to: peer, at: $1, context.transit, $2) }
            connection.report()
            passEnd(byReset: false)
            connection.closeIfDone()
        case .endOfFile, nil:
            // The program has crashed, or has closed the connection without reading everything.
            programIsGone()
            passEnd(byReset: true)
        }
        return false
    }

    /// Drops the bytes that wait for their turn or for a dead link, because the program's machine is gone. Those under way
    /// still arrive.
    func dropUnsent() {
        guard dropLost() || isRegistered && !hasEnded && (awaitsTurn || link.path?.uplink != nil) else { return }
        if isRegistered { programIsGone() }
        passEnd(byReset: true)
    }

    /// Drops what the program has sent into a dead link, because nobody will retransmit it. Returns whether there was any.
    private func dropLost() -> Bool {
        guard let peer, peer.output.last?.arrival == .distantFuture else { return false }
        var pieces = exchange(&peer.output, with: FIFOQueue())
        peer.outputBytes = -peer.writtenBytes
        while let piece = pieces.popFirst(), piece.arrival != .distantFuture { peer.enqueue(piece) }
        hasPassedReset = false
        return true
    }

    /// Ends the connection for the other program. The news crosses the link as an empty piece behind the data.
    ///
    /// - Parameter afterHealing: whether it waits until the faults change, even if its own direction works.
    private func passEnd(byReset: Bool, afterHealing: Bool = false) {
        guard let peer, !hasPassedReset else { return }
        hasPassedReset = byReset
        guard peer.isRegistered else { return peer.finish(byReset: byReset) }
        let arrival = afterHealing ? .distantFuture : link.arrivalOfEmptyPacket(for: stream.form, now: loop.now)
        if arrival <= loop.now, link.path == nil { return peer.finish(byReset: byReset) }
        peer.enqueue(Piece(bytes: [], arrival: arrival, transit: depart(0).transit, ending: byReset ? .reset : .fin))
    }

    /// Sends bytes to a program that is gone. Its kernel answers with a reset when the first of them arrive.
    private func bounce(_ count: Int, off peer: RelayEnd) {
        guard link.isSlow else { return peer.passEnd(byReset: true) }
        let context = depart(count)
        sender.send(bytes: count, of: stream.form, context) { _ in }
        if peer.hasOutput || peer.hasPassedReset { return }
        let arrival = link.arrivalOfEmptyPacket(for: stream.form, now: loop.now)
        peer.enqueue(Piece(bytes: [], arrival: arrival, transit: context.transit))
    }

    private func forward(_ bytes: UnsafeMutableRawBufferPointer, to peer: RelayEnd, over connection: RelayedConnection)
    {
        if !peer.isRegistered { return bounce(bytes.count, off: peer) }
        let stage = stream.repetitions.stage
        if isBetweenNodes {
            sender.send(bytes: bytes.count, of: stream.form, depart(bytes.count)) { context in
                stream.receive(bytes, context, opposite: &peer.stream) {
                    pass($0, to: peer, at: $1, context.transit, $2)
                }
            }
            connection.report()
        } else {
            peer.send(UnsafeRawBufferPointer(bytes), at: loop.now, nil)
        }
        if stream.repetitions.stage > stage { wire.repeats(connection) }
        let isInstant = link.conditions == nil && link.path == nil
        if peer.outputBytes > (isInstant ? RelayLimits.waitingBytes : RelayLimits.delayedBytes) {
            isPaused = true
            updateInterest()
        }
    }

    private func pass(
        _ bytes: UnsafeRawBufferPointer,
        to peer: RelayEnd,
        at arrival: Instant,
        _ transit: Transit?,
        _ caught: TrappedMessage?
    ) {
        guard let caught else { return peer.send(bytes, at: arrival, transit) }
        peer.send(bytes, at: arrival, transit, heldBy: caught.traps.map(\.id))
        wire.report(caught, on: link)
    }

    private func resume() {
        guard isPaused else { return }
        isPaused = false
        updateInterest()
    }

    /// The program has closed the connection completely, so nothing more can be written.
    private func programIsGone() {
        loop.deregister(self)
        hasEnded = true
        let next = output.first
        discard()
        // Bytes that are still under way will be answered with a reset.
        if let next, !next.bytes.isEmpty, next.traps.isEmpty, next.due > loop.now {
            enqueue(Piece(bytes: [], arrival: next.arrival, transit: next.transit))
        }
        finish()
        // The other program may have waited for room. It learns from its next bytes that nobody reads them.
        peer?.resume()
    }

    // MARK: Writing

    /// Whether the program cannot be reached any more.
    var isGone: Bool { hasFinished && !isRegistered }

    var hasOutput: Bool { !output.isEmpty }

    /// Writes the bytes at an instant plus the network's time, or after those that were sent before.
    private func send(_ bytes: UnsafeRawBufferPointer, at due: Instant, _ transit: Transit?, heldBy traps: [Int] = []) {
        if isFinishing { return }
        var rest = bytes
        if output.isEmpty, traps.isEmpty, transit == nil, due <= loop.now {
            rest = UnsafeRawBufferPointer(rebasing: bytes[(write(bytes) ?? 0)...])
            if rest.isEmpty { return }
        }
        enqueue(Piece(bytes: Array(rest), arrival: due, transit: transit, traps: traps))
    }

    private func enqueue(_ piece: Piece) {
        output.append(piece)
        outputBytes += piece.bytes.count
        awaitOutput()
    }

    /// Ends the connection for this program after what still waits, in order or as if the other one had crashed.
    private func finish(byReset: Bool = false) {
        isFinishing = true
        endsByReset = endsByReset || byReset
        finishIfWritten()
    }

    /// Drops what waits for the program.
    private func discard() {
        output = FIFOQueue()
        (outputBytes, writtenBytes) = (0, 0)
        awaitOutput()
    }

    /// Ends the waits for faults that have changed. The pieces keep their order.
    func followFaults() {
        let now = loop.now
        output.modifyAll { $0.arrival = incoming.hastened($0.arrival, now: now) }
        sender.hasten(link, now: now)
        if let timer = senderTimer.take() {
            loop.cancel(timer)
            awaitsTurn = false
        }
        if exchange(&hasSmallBuffer, with: link.isSlow) != link.isSlow { socket.limitReceiveBuffer(link.isSlow) }
        if watch != nil || deadDirections > 0 { startWatch().faultsChanged() }
        awaitOutput()
    }

    func releaseTraps(where isMeant: (_ id: Int) -> Bool) {
        if output.first?.traps.isEmpty == false { heldUntil = loop.now }
        output.modifyAll { $0.traps.removeAll(where: isMeant) }
        awaitOutput()
    }

    private func write() {
        guard isRegistered else {
            discard()
            return passEnd(byReset: true)
        }
        if isFull { heldUntil = loop.now }
        while let piece = output.first, piece.due <= loop.now {
            isFull = true
            let count = piece.bytes.withUnsafeBytes { $0.isEmpty ? 0 : write(.init(rebasing: $0[writtenBytes...])) }
            guard let count else { break }
            outputBytes -= count
            writtenBytes += count
            if writtenBytes < piece.bytes.count { break }
            writtenBytes = 0
            isFull = false
            _ = output.popFirst()
            heldUntil = max(heldUntil, piece.due)
            if let transit = piece.transit { wire.network.delivered(transit, due: heldUntil) }
            if let ending = piece.ending { arrived(ending) }
        }
        // Half of the limit, so that the peer does not pause and resume with each piece.
        if outputBytes <= RelayLimits.waitingBytes / 2 { peer?.resume() }
        awaitOutput()
        finishIfWritten()
    }

    private func arrived(_ ending: Ending) {
        isFinishing = true
        switch ending {
        case .reset: endsByReset = true
        // A FIN does not wait for the reset behind it. The call fails if the program has closed the connection itself.
        case .fin: if hasOutput || endsByReset { try? socket.shutdownWriting() }
        }
    }

    /// Returns how many bytes the socket has taken; nil if it is full or broken. Reading deals with a broken socket.
    private func write(_ bytes: UnsafeRawBufferPointer) -> Int? {
        do {
            guard case .bytes(let count) = try socket.send(bytes) else { return nil }
            incoming.bytes.received += count
            return count
        } catch {
            if error.code == ECONNRESET { hasReset = true }
            return nil
        }
    }

    /// Waits for room, or for the next piece to be due.
    private func awaitOutput() {
        if let timer { loop.cancel(timer) }
        timer = nil
        if let due = output.first?.due, due > loop.now || !isRegistered, due != .distantFuture {
            timer = loop.schedule(at: due) { [weak self] in self?.write() }
        }
        updateInterest()
    }

    private func finishIfWritten() {
        guard isFinishing, output.isEmpty || !isRegistered else { return }
        if endsByReset { connection?.reset() }
        if hasFinished || endsByReset || isFreeingPort { return }
        hasFinished = true
        // Fails if the program has closed the connection itself.
        try? socket.shutdownWriting()
        connection?.closeIfDone()
    }

    // MARK: Timeouts

    private func startWatch() -> SocketTimeoutEmulator {
        let started = watch ?? SocketTimeoutEmulator(self, wire)
        watch = started
        return started
    }

    /// In how many of its two directions the link passes no packet of this connection.
    var deadDirections: Int {
        (link.isDead(for: stream.form) ? 1 : 0) + (incoming.isDead(for: stream.form) ? 1 : 0)
    }

    /// How long the other program has kept its window shut.
    var peerStallTime: Duration {
        guard let peer, peer.isRegistered, (try? peer.socket.unacknowledgedBytes()) ?? 0 > 0 else { return .zero }
        return peer.socket.idleTimes.sent
    }

    /// Gives up a program whose kernel is about to report ETIMEDOUT. The socket has to stay open and silent until then.
    ///
    /// - Parameter silently: whether Linux would send no reset, as when it gives up retransmitting.
    func timedOut(silently: Bool) {
        // Opening the window makes that kernel send now, instead of at its next probe.
        while case .bytes = try? socket.receive(into: wire.input) {}
        loop.schedule(after: RelayLimits.timeToTimeOut) { withExtendedLifetime(self) {} }
        hasFinished = true
        _ = dropLost()
        programIsGone()
        passEnd(byReset: true, afterHealing: silently)
    }

    // MARK: The end

    /// Notices that the program has closed its socket. A connection that both programs have left then ends, instead of
    /// keeping its descriptors until the link heals.
    func releaseIfAbandoned() {
        if isRegistered, hasEnded, !isFreeingPort, (try? socket.resetIfAbandoned()) == true { programIsGone() }
    }

    /// Resets the connection if the program has closed its socket, and not only its sending side.
    ///
    /// Whoever closes first keeps the port for a minute (TIME_WAIT), and without SO_REUSEADDR a node's next process could not
    /// listen there. Nothing is lost: all that the program has sent was read, and it can read no more.
    private func freePortSoon() {
        isFreeingPort = true
        loop.schedule(after: RelayLimits.timeToClose) { [weak self] in
            guard let self else { return }
            isFreeingPort = false
            // If the kernel cannot tell, the connection ends in order.
            if (try? socket.resetIfAbandoned()) == true { programIsGone() } else { finishIfWritten() }
        }
    }

    /// Closes the socket at the end of its last use.
    ///
    /// - Parameter inOrder: false to reset the connection.
    func close(inOrder: Bool) {
        // Cannot fail for a TCP socket.
        if inOrder { try? socket.resetWhenClosed(false) }
        if let timer { loop.cancel(timer) }
        timer = nil
        if let timer = senderTimer.take() { loop.cancel(timer) }
        loop.deregister(self)
    }

    private func updateInterest() {
        var wanted: Readiness = isPaused || hasEnded ? [] : .readable
        // epoll reports a hang-up whatever the interest. Edge triggering keeps that from waking the loop in every turn.
        if awaitsTurn { wanted = Readiness(rawValue: EPOLLET.rawValue) }
        if let first = output.first, first.due <= loop.now { wanted.insert(.writable) }
        guard isRegistered, wanted != interest else { return }
        interest = wanted
        // Cannot fail for a registered descriptor.
        try? loop.modify(self, interest: wanted)
    }
}
