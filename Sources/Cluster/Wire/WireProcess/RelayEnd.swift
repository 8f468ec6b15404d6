import Basics
import EventLoop
import Posix
import WireModel

/// The socket to one of the two programs of a ``RelayedConnection``.
///
/// What the program says passes its ``stream`` and goes to the other end. Programs must not notice the relay, so each
/// end also passes on what TCP would have shown: a slow reader, a half-closed connection, a reset.
final class RelayEnd: EventSource {
    /// Bytes on their way to the program.
    private struct Piece {
        let bytes: [UInt8]
        var arrival: Instant
        /// The ids of the traps that hold the piece.
        var traps: [Int]

        var due: Instant { traps.isEmpty ? arrival : .distantFuture }
    }

    /// What this program says, and the direction in which it travels.
    var stream: MessageStream
    let link: LinkDirection
    /// The direction in which this program receives.
    private let incoming: LinkDirection
    private let socket: FileDescriptor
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
    /// Whether the program has closed its side.
    private var hasEnded = false
    /// Whether the connection ends for this program once the output is written.
    private var isFinishing = false
    private var hasFinished = false
    /// Whether the end of the connection waits for ``freePortSoon()``.
    private var isFreeingPort = false
    /// Whether the program gets a reset instead of an orderly end.
    private var endsByReset = false

    init(_ side: MessageStream.Side, _ socket: consuming FileDescriptor, _ link: LinkDirection, _ wire: WireProcess) {
        stream = MessageStream(side)
        self.socket = socket
        self.link = link
        incoming = wire.link(from: link.to, to: link.from)
        self.wire = wire
        loop = wire.loop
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
        if mayRead, isRegistered, !hasEnded { read() }
        guard isRegistered, hasEnded, !readiness.isDisjoint(with: [.error, .hangUp]) else { return }
        programIsGone()
        // The program's kernel has answered the other one's bytes with a reset.
        if readiness.contains(.error), peer?.hasEnded == false { peer?.finish(byReset: true) }
    }

    // MARK: Reading

    private var context: StreamContext { wire.context(on: link) }

    private func read() {
        guard let connection, let peer else { return }
        switch try? socket.receive(into: wire.input) {
        case .bytes(let count):
            link.bytes.sent += count
            forward(.init(rebasing: wire.input[..<count]), to: peer, over: connection)
        case .wouldBlock: break
        case .endOfFile:
            hasEnded = true
            updateInterest()
            if stream.side == .accepter, !hasFinished { freePortSoon() }
            stream.end(context) { pass($0, to: peer, at: $1, $2) }
            connection.report()
            peer.finish()
            connection.closeIfDone()
        case nil:
            // The program has crashed, or has closed the connection without reading everything.
            programIsGone()
            peer.finish(byReset: true)
        }
    }

    private func forward(_ bytes: UnsafeMutableRawBufferPointer, to peer: RelayEnd, over connection: RelayedConnection)
    {
        if peer.isGone { return finish(byReset: true) }
        let stage = stream.repetitions.stage
        stream.receive(bytes, context, opposite: &peer.stream) { pass($0, to: peer, at: $1, $2) }
        connection.report()
        if stream.repetitions.stage > stage { wire.repeats(connection) }
        if peer.outputBytes > (link.conditions == nil ? RelayLimits.waitingBytes : RelayLimits.delayedBytes) {
            isPaused = true
            updateInterest()
        }
    }

    private func pass(
        _ bytes: UnsafeRawBufferPointer,
        to peer: RelayEnd,
        at arrival: Instant,
        _ caught: TrappedMessage?
    ) {
        guard let caught else { return peer.send(bytes, at: arrival) }
        peer.send(bytes, at: arrival, heldBy: caught.traps.map(\.id))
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
        discard()
        finish()
        // The other program may have waited for room. It learns from its next bytes that nobody reads them.
        peer?.resume()
    }

    // MARK: Writing

    /// Whether the program cannot be reached any more.
    var isGone: Bool { hasFinished && !isRegistered }

    var hasOutput: Bool { !output.isEmpty }

    /// Writes the bytes at an instant, or after those that were sent before.
    private func send(_ bytes: UnsafeRawBufferPointer, at due: Instant, heldBy traps: [Int] = []) {
        if isFinishing { return }
        var rest = bytes
        if output.isEmpty, traps.isEmpty, due <= loop.now {
            switch try? socket.send(bytes) {
            case .bytes(let count):
                incoming.bytes.received += count
                rest = UnsafeRawBufferPointer(rebasing: bytes[count...])
            // Reading the socket tells why it cannot be written.
            case .wouldBlock, .endOfFile, nil: break
            }
            if rest.isEmpty { return }
        }
        output.append(Piece(bytes: Array(rest), arrival: due, traps: traps))
        outputBytes += rest.count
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

    /// Makes pieces due that wait because of faults that have changed. Their order stays.
    func hasten(_ link: LinkDirection) {
        let now = loop.now
        output.modifyAll { $0.arrival = link.hastened($0.arrival, now: now) }
        awaitOutput()
    }

    func releaseTraps(where isMeant: (_ id: Int) -> Bool) {
        output.modifyAll { $0.traps.removeAll(where: isMeant) }
        awaitOutput()
    }

    private func write() {
        while let piece = output.first, piece.due <= loop.now {
            let transfer = try? piece.bytes.withUnsafeBytes { bytes throws(SystemCallError) in
                try socket.send(UnsafeRawBufferPointer(rebasing: bytes[writtenBytes...]))
            }
            guard case .bytes(let count) = transfer else { break }
            incoming.bytes.received += count
            outputBytes -= count
            writtenBytes += count
            if writtenBytes < piece.bytes.count { break }
            writtenBytes = 0
            _ = output.popFirst()
        }
        // Half of the limit, so that the peer does not pause and resume with each piece.
        if outputBytes <= RelayLimits.waitingBytes / 2 { peer?.resume() }
        awaitOutput()
        finishIfWritten()
    }

    /// Waits for room, or for the next piece to be due.
    private func awaitOutput() {
        if let timer { loop.cancel(timer) }
        timer = nil
        if let due = output.first?.due, due > loop.now, due != .distantFuture {
            timer = loop.schedule(at: due) { [weak self] in self?.write() }
        }
        updateInterest()
    }

    private func finishIfWritten() {
        guard isFinishing, output.isEmpty else { return }
        if endsByReset { connection?.reset() }
        if hasFinished || endsByReset || isFreeingPort { return }
        hasFinished = true
        // Fails if the program has closed the connection itself.
        try? socket.shutdownWriting()
        connection?.closeIfDone()
    }

    // MARK: The end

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
        loop.deregister(self)
    }

    private func updateInterest() {
        var wanted: Readiness = isPaused || hasEnded ? [] : .readable
        if let first = output.first, first.due <= loop.now { wanted.insert(.writable) }
        guard isRegistered, wanted != interest else { return }
        interest = wanted
        // Cannot fail for a registered descriptor.
        try? loop.modify(self, interest: wanted)
    }
}
