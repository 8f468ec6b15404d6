import Basics
import EventLoop
import Posix

/// Sends bytes to a port of a node, and passes on what comes back.
///
/// Outside a burst, each call has its own connection: a late answer cannot be taken for that of the next request, and a
/// server that serves one client at a time is not blocked.
final class SocketCall: EventSource {
    /// Receives each piece of the answer, and an empty one when the node has closed the connection.
    typealias Reader = (UnsafeRawBufferPointer, SocketCall) -> Void

    private static let pieceBytes = 16 << 10

    private let exchange: Exchange
    private let target: NodePort
    private var port: Int { target.number }
    private let reader: Reader
    private var addresses: [SocketAddress]
    private var socket: FileDescriptor?
    private var unsent: ArraySlice<UInt8>
    private var firstError: SystemCallError?
    private var receivedBytes = 0
    private var isReused = false
    private var kept: KeptConnections? { exchange.manner.connections }

    @discardableResult
    init(_ request: [UInt8], port: NodePort, for exchange: Exchange, reader: @escaping Reader) {
        self.exchange = exchange
        target = port
        self.reader = reader
        addresses = port.addresses
        unsent = request[...]
        super.init()
        exchange.atEnd(close)
        if !reuse() { connect() }
    }

    /// Takes an idle connection. Returns false unless there is one on which the node has sent nothing more.
    private func reuse() -> Bool {
        socket = kept?.take(to: target)
        guard let number = socket?.rawValue else { return false }
        do throws(SystemCallError) {
            if try nextPiece() == nil {
                try exchange.loop.register(number, source: self, interest: .writable)
                isReused = true
                return true
            }
        } catch {
            // The node has reset the connection, so the request gets a new one.
        }
        kept?.reused(successfully: false)
        socket = nil
        return false
    }

    private func connect() {
        do throws(SystemCallError) {
            let address = addresses.removeFirst()
            let made = try StreamSocket.make(for: address)
            _ = try made.connect(to: address)
            try exchange.loop.register(made.rawValue, source: self, interest: .writable)
            socket = consume made
        } catch {
            failed(error)
        }
    }

    private func failed(_ error: SystemCallError) {
        close()
        let first = firstError ?? error
        firstError = first
        if addresses.isEmpty { exchange.fail("\(first.about("port \(port)"))") } else { connect() }
    }

    override func ready(_ readiness: Readiness) {
        do {
            if unsent.isEmpty { try receive() } else { try send() }
        } catch {
            failed(error)
        }
    }

    private func send() throws(SystemCallError) {
        if let error = try socket?.pendingError(about: "port \(port)") { throw error }
        (addresses, firstError) = ([], nil)
        exchange.isSent = true
        let rest = Array(unsent)
        let transfer = try rest.span.withUnsafeBytes { bytes throws(SystemCallError) in try socket?.send(bytes) }
        if case .bytes(let count) = transfer { unsent.removeFirst(count) }
        if unsent.isEmpty { try exchange.loop.modify(self, interest: .readable) }
    }

    /// Returns the bytes that have arrived: none at the end of the stream, nil if more may come.
    private func nextPiece() throws(SystemCallError) -> [UInt8]? {
        let buffer = UnsafeMutableRawBufferPointer.allocate(byteCount: Self.pieceBytes, alignment: 1)
        defer { buffer.deallocate() }
        switch try socket?.receive(into: buffer) {
        case .bytes(let count): return Array(buffer[..<count])
        case .endOfFile: return []
        case .wouldBlock, nil: return nil
        }
    }

    private func receive() throws(SystemCallError) {
        guard let piece = try nextPiece() else { return }
        receivedBytes += piece.count
        guard receivedBytes <= WorkloadLimits.answerBytes else {
            return exchange.fail(
                "the answer is longer than \(ReadableText.byteCount(WorkloadLimits.answerBytes))",
                isTooLarge: true
            )
        }
        piece.withUnsafeBytes { reader($0, self) }
        guard piece.isEmpty, isRegistered else { return }
        hangUp()
        exchange.fail("the node closed the connection")
    }

    /// Keeps the connection after a whole answer if the client does that, and otherwise ends it.
    func release(nodeCloses: Bool = false) {
        guard let kept, kept.keepsMore, !nodeCloses, (try? socket?.resetWhenClosed()) != nil else {
            return hangUp(nodeCloses: nodeCloses)
        }
        if isReused { kept.reused(successfully: true) }
        isReused = false
        exchange.loop.deregister(self)
        kept.keep(socket.take(), to: target)
    }

    /// Ends the connection after a whole answer, with a reset, so that no port stays in TIME_WAIT.
    ///
    /// A node that still reads gets the end of the stream first: simple servers crash if reading fails.
    private func hangUp(nodeCloses: Bool = false) {
        do {
            try socket?.resetWhenClosed()
            if !nodeCloses, try nextPiece() != [] { try socket?.shutdownWriting() }
        } catch {
            // The node has reset the connection itself.
        }
        close()
    }

    private func close() {
        if isReused { kept?.reused(successfully: false) }
        isReused = false
        exchange.loop.deregister(self)
        socket = nil
    }
}
