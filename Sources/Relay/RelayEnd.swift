import EventLoop
import Posix
import Time
import Wire

/// The socket to one of the two programs of a ``RelayedConnection``.
final class RelayEnd: EventSource {
    private struct Piece {
        var due: Instant
        let bytes: [UInt8]
        /// How much of it was written.
        var written = 0
    }

    private let socket: FileDescriptor
    private let loop: EventLoop
    /// Where all ends read into, one after the other.
    private let input: UnsafeMutableRawBufferPointer
    private var side = Conversation.Side.dialler
    private weak var connection: RelayedConnection?
    private var output = WaitingLine<Piece>()
    private var outputBytes = 0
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
    /// Whether the end looks like a crash to the program.
    private var endsByReset = false

    init(_ socket: consuming FileDescriptor, _ loop: EventLoop, _ input: UnsafeMutableRawBufferPointer) {
        self.socket = socket
        self.loop = loop
        self.input = input
    }

    func begin(_ side: Conversation.Side, _ connection: RelayedConnection) throws(SystemCallError) {
        self.side = side
        self.connection = connection
        try socket.setNoDelay()
        try loop.register(socket.rawValue, source: self, interest: interest)
    }

    /// Whether nothing can be read or written any more.
    var isDone: Bool { hasEnded && hasFinished }

    /// Whether so much waits for the program that the other one should stop.
    func isFull(delays: Bool) -> Bool {
        outputBytes > (delays ? RelayLimits.delayedBytes : RelayLimits.waitingBytes)
    }

    override func ready(_ readiness: Readiness) {
        if readiness.contains(.writable) { write() }
        let mayRead = interest.contains(.readable) || !readiness.isDisjoint(with: [.error, .hangUp])
        if mayRead, isRegistered, !hasEnded { read() }
        if isRegistered, hasEnded, !readiness.isDisjoint(with: [.error, .hangUp]) { programIsGone() }
    }

    // MARK: Reading

    private func read() {
        do throws(SystemCallError) {
            switch try socket.receive(into: input) {
            case .bytes(let count):
                connection?.received(UnsafeMutableRawBufferPointer(rebasing: input[..<count]), from: side)
            case .wouldBlock: break
            case .endOfFile:
                hasEnded = true
                updateInterest()
                if side == .accepter, !hasFinished { freePortSoon() }
                connection?.ended(side)
            }
        } catch {
            connection?.wasReset(by: side)
        }
    }

    func pause() {
        isPaused = true
        updateInterest()
    }

    func resume() {
        guard isPaused else { return }
        isPaused = false
        updateInterest()
    }

    /// The program has closed the connection completely, so nothing more can be written.
    func programIsGone() {
        loop.deregister(self)
        hasEnded = true
        discard()
        finish()
        // The other program may have waited for room. It learns from its next bytes that nobody reads them.
        connection?.drained(side)
    }

    // MARK: Writing

    /// Whether the program cannot be reached any more.
    var isGone: Bool { hasFinished && !isRegistered }

    /// Writes the bytes at an instant, or after those that were sent before.
    func send(_ bytes: UnsafeRawBufferPointer, at due: Instant) {
        if isFinishing { return }
        var rest = bytes
        if output.isEmpty, due <= loop.now {
            switch try? socket.send(bytes) {
            case .bytes(let count): rest = UnsafeRawBufferPointer(rebasing: bytes[count...])
            // Reading the socket tells why it cannot be written.
            case .wouldBlock, .endOfFile, nil: break
            }
            if rest.isEmpty { return }
        }
        output.append(Piece(due: max(due, output.last?.due ?? due), bytes: Array(rest)))
        outputBytes += rest.count
        awaitOutput()
    }

    /// Ends the connection for this program after what still waits, in order or as if the other one had crashed.
    func finish(byReset: Bool = false) {
        isFinishing = true
        endsByReset = endsByReset || byReset
        finishIfWritten()
    }

    /// Drops what waits for the program.
    func discard() {
        output = WaitingLine()
        outputBytes = 0
        awaitOutput()
    }

    /// Makes pieces due that wait because of faults that have changed. Their order stays.
    func hasten(_ link: LinkDirection) {
        let latest = link.arrivalOfNothing(now: loop.now)
        output.changeAll { $0.due = min($0.due, latest) }
        awaitOutput()
    }

    private func write() {
        while var piece = output.first, piece.due <= loop.now {
            let transfer = try? piece.bytes.withUnsafeBytes { bytes throws(SystemCallError) in
                try socket.send(UnsafeRawBufferPointer(rebasing: bytes[piece.written...]))
            }
            guard case .bytes(let count) = transfer else { break }
            outputBytes -= count
            piece.written += count
            if piece.written < piece.bytes.count {
                output.changeFirst { $0 = piece }
                break
            }
            _ = output.takeFirst()
        }
        if outputBytes <= RelayLimits.waitingBytes / 2 { connection?.drained(side) }
        awaitOutput()
        finishIfWritten()
    }

    /// Waits for room, or for the next piece to be due.
    private func awaitOutput() {
        if let timer { loop.cancel(timer) }
        timer = nil
        if let due = output.first?.due, due > loop.now, due != .distantFuture {
            timer = loop.schedule(at: due) { [weak self] in
                self?.timer = nil
                self?.write()
            }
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

    /// Makes ``close()`` look like a crash to the program, which is what the other program saw.
    func reset() {
        try? socket.resetWhenClosed()
    }

    /// Closes the socket at the end of its last use.
    func close() {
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
