import Glibc
import Posix
import WebSocket

/// The output of one connection that waits to be written. Holds no memory while empty.
struct OutputQueue {
    private var first: OutputChunk?
    /// Usually empty, because the output of one turn goes into one chunk.
    private var others: [OutputChunk] = []
    /// The number of bytes of the first chunk already written.
    private var offset = 0
    /// Whether the last chunk belongs to this queue alone and may grow.
    private var ownsLast = false
    /// The number of waiting bytes.
    private(set) var count = 0

    /// The most chunks written with one system call.
    private static let piecesPerWrite = 64
    /// The number of bytes after which other connections get their turn.
    private static let bytesPerTurn = 1 << 20
    /// The size from which on further output starts a new chunk.
    private static let ownChunkBytes = 64 * 1024

    var isEmpty: Bool { count == 0 }

    /// Queues a chunk that other connections may share.
    mutating func append(shared chunk: OutputChunk) {
        guard !chunk.isEmpty else { return }
        append(chunk)
        ownsLast = false
        count += chunk.count
    }

    /// Queues the bytes that `write` appends to a chunk of this connection.
    mutating func append(using spare: SpareChunks, _ write: (OutputChunk) -> Void) {
        let chunk = ownChunk ?? startChunk(using: spare)
        let before = chunk.count
        write(chunk)
        count += chunk.count - before
    }

    /// The last chunk, if it may grow.
    private var ownChunk: OutputChunk? {
        guard ownsLast, let last = others.isEmpty ? first : others.last, last.count < Self.ownChunkBytes else {
            return nil
        }
        return last
    }

    private mutating func startChunk(using spare: SpareChunks) -> OutputChunk {
        let chunk = spare.take()
        append(chunk)
        ownsLast = true
        return chunk
    }

    private mutating func append(_ chunk: OutputChunk) {
        if first == nil {
            first = chunk
        } else {
            others.append(chunk)
        }
    }

    /// Writes as much as the socket takes, but no more than ``bytesPerTurn`` and what one call adds.
    mutating func write(to socket: borrowing FileDescriptor, spare: SpareChunks) throws(SystemCallError) {
        var total = 0
        while let first, total < Self.bytesPerTurn {
            let (offered, transfer) = try offer(first, to: socket)
            guard case .bytes(let written) = transfer else { return }
            advance(by: written, spare: spare)
            total += written
            if written < offered { return }
        }
    }

    /// Writes an unmasked frame while the queue is empty, and queues the rest. Returns the number of bytes written.
    mutating func write(_ opcode: Opcode, _ payload: UnsafeRawBufferPointer, to socket: borrowing FileDescriptor) -> Int
    {
        var head = [UInt8](repeating: 0, count: FrameHeader.maxBytes)
        let headBytes = FrameHeader(opcode: opcode, payloadBytes: UInt64(payload.count)).encode(to: &head)
        head.removeLast(head.count - headBytes)
        // After an error the whole frame is queued, and writing the queue reports the error.
        let transfer = head.withUnsafeBytes { head in
            [Self.piece(head), Self.piece(payload)].withUnsafeBufferPointer { try? socket.write(pieces: $0) }
        }
        let written = if case .bytes(let count) = transfer { count } else { 0 }
        guard written < headBytes + payload.count else { return written }
        let rest = OutputChunk(capacity: headBytes + payload.count - written)
        rest.append(Array(head.dropFirst(written)))
        rest.append(UnsafeRawBufferPointer(rebasing: payload.dropFirst(max(0, written - headBytes))))
        rest.continuesFrame = written > 0
        append(shared: rest)
        return written
    }

    /// Makes one system call, and returns the number of bytes offered and the result.
    private func offer(
        _ first: OutputChunk,
        to socket: borrowing FileDescriptor
    ) throws(SystemCallError) -> (Int, Transfer) {
        let start = UnsafeRawBufferPointer(rebasing: first.bytes[offset...])
        if others.isEmpty { return (start.count, try socket.send(start)) }
        let count = min(1 + others.count, Self.piecesPerWrite)
        return try withUnsafeTemporaryAllocation(of: iovec.self, capacity: count) { pieces throws(SystemCallError) in
            pieces[0] = Self.piece(start)
            for index in 1..<count { pieces[index] = Self.piece(others[index - 1].bytes) }
            let offered = pieces.reduce(0) { $0 + $1.iov_len }
            return (offered, try socket.write(pieces: UnsafeBufferPointer(pieces)))
        }
    }

    private static func piece(_ bytes: UnsafeRawBufferPointer) -> iovec {
        iovec(iov_base: UnsafeMutableRawPointer(mutating: bytes.baseAddress), iov_len: bytes.count)
    }

    private mutating func advance(by written: Int, spare: SpareChunks) {
        count -= written
        if isEmpty {
            if ownsLast, others.isEmpty, let first { spare.add(first) }
            removeAll()
            return
        }
        offset += written
        var done = 0
        while let chunk = first, offset >= chunk.count {
            offset -= chunk.count
            first = others[done]
            done += 1
        }
        others.removeFirst(done)
    }

    /// Discards everything but the rest of a partly written chunk. Since chunks end with whole frames, none is cut.
    mutating func removeAllButStarted() {
        guard let first, offset > 0 || first.continuesFrame else { return removeAll() }
        others = []
        ownsLast = false
        count = first.count - offset
    }

    mutating func removeAll() {
        self = OutputQueue()
    }
}

/// A buffer of output, which connections can share: a broadcast is encoded once and queued by reference. A shared chunk
/// must not change any more.
package final class OutputChunk {
    private var base: UnsafeMutableRawPointer
    private(set) var capacity: Int
    private var used = 0
    /// Whether the chunk holds the rest of a frame whose beginning is written.
    fileprivate var continuesFrame = false

    /// - Parameter capacity: the number of bytes that fit before the chunk has to grow.
    package init(capacity: Int = 4096) {
        base = .allocate(byteCount: capacity, alignment: 1)
        self.capacity = capacity
    }

    deinit {
        base.deallocate()
    }

    package var count: Int { used }

    package var isEmpty: Bool { used == 0 }

    /// The content, valid until the chunk grows or is released.
    package var bytes: UnsafeRawBufferPointer {
        UnsafeRawBufferPointer(start: base, count: used)
    }

    /// Appends bytes as they are.
    package func append(_ bytes: UnsafeRawBufferPointer) {
        guard let source = bytes.baseAddress else { return }
        reserve(bytes.count).copyMemory(from: source, byteCount: bytes.count)
        used += bytes.count
    }

    /// Appends bytes as they are.
    package func append(_ bytes: [UInt8]) {
        bytes.withUnsafeBytes { append($0) }
    }

    /// Appends a text frame whose payload is the concatenation of the three parts.
    package func appendTextFrame(
        _ head: [UInt8],
        _ text: UnsafeRawBufferPointer,
        _ tail: UInt8,
        mask: MaskingKey?
    ) {
        let payloadBytes = head.count + text.count + 1
        let header = FrameHeader(opcode: .text, payloadBytes: UInt64(payloadBytes), mask: mask)
        let start = reserve(header.encodedBytes + payloadBytes)
        let payload = start + header.encode(to: start)
        head.withUnsafeBytes { head in
            if let source = head.baseAddress { payload.copyMemory(from: source, byteCount: head.count) }
        }
        if let source = text.baseAddress {
            (payload + head.count).copyMemory(from: source, byteCount: text.count)
        }
        payload.storeBytes(of: tail, toByteOffset: payloadBytes - 1, as: UInt8.self)
        mask?.apply(to: UnsafeMutableRawBufferPointer(start: payload, count: payloadBytes))
        used += header.encodedBytes + payloadBytes
    }

    /// Appends one frame.
    package func appendFrame(_ opcode: Opcode, _ payload: UnsafeRawBufferPointer, mask: MaskingKey?) {
        let header = FrameHeader(opcode: opcode, payloadBytes: UInt64(payload.count), mask: mask)
        let start = reserve(FrameHeader.maxBytes + payload.count)
        let end = header.encode(to: start)
        if let source = payload.baseAddress {
            if let mask {
                mask.apply(from: source, to: start + end, count: payload.count)
            } else {
                (start + end).copyMemory(from: source, byteCount: payload.count)
            }
        }
        used += end + payload.count
    }

    /// Empties the chunk but keeps its memory.
    func removeAll() {
        used = 0
    }

    /// Makes room for `size` more bytes and returns where they go.
    private func reserve(_ size: Int) -> UnsafeMutableRawPointer {
        if used + size > capacity { grow(to: max(used + size, 2 * capacity)) }
        return base + used
    }

    private func grow(to larger: Int) {
        let place = UnsafeMutableRawPointer.allocate(byteCount: larger, alignment: 1)
        place.copyMemory(from: base, byteCount: used)
        base.deallocate()
        base = place
        capacity = larger
    }
}

/// A pool of empty chunks, so that a connection need not allocate one in each turn.
final class SpareChunks {
    private var chunks: [OutputChunk] = []
    private var bytes = 0

    /// The capacity of a new chunk.
    private static let chunkBytes = 1024
    /// The greatest total capacity of the pool.
    private static let maxBytes = 256 * 1024

    func take() -> OutputChunk {
        guard let chunk = chunks.popLast() else { return OutputChunk(capacity: Self.chunkBytes) }
        bytes -= chunk.capacity
        return chunk
    }

    /// Returns a chunk to the pool. No one else may refer to it.
    func add(_ chunk: OutputChunk) {
        guard bytes + chunk.capacity <= Self.maxBytes else { return }
        chunk.removeAll()
        bytes += chunk.capacity
        chunks.append(chunk)
    }
}
