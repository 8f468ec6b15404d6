import EventLoop
import MaelstromModel
import Posix

/// Reads and writes lines on two pipes or one socket, without blocking.
package final class LineChannel {
    package enum Event {
        /// Without its line end, and valid only during the call. Blank lines are skipped.
        case line(UnsafeRawBufferPointer)
        /// A line is longer than ``MaelstromLimits/lineBytes``. It is skipped, apart from this beginning.
        case tooLong([UInt8])
        /// Bytes have arrived that no line end follows yet.
        case unfinishedLine
        /// Nothing more will arrive. Writing may go on.
        case end
    }

    private final class PipeEnd: EventSource {
        let descriptor: FileDescriptor
        var action: () -> Void = {}

        init(_ descriptor: consuming FileDescriptor) {
            self.descriptor = descriptor
        }

        override func ready(_ readiness: Readiness) { action() }
    }

    private static let readBytes = 64 << 10
    /// Enough of a line to quote it.
    private static let quotedBytes = 1 << 10

    private let loop: EventLoop
    private let isSocket: Bool
    private var reader: PipeEnd?
    private var writer: PipeEnd?
    private var output: [UInt8] = []
    /// How many bytes at the beginning of the output are written.
    private var written = 0
    private var isSkipping = false

    /// The bytes behind the last line end.
    package private(set) var unfinishedLine: [UInt8] = []
    package var handler: (Event) -> Void = { _ in }
    package var waitingBytes: Int { output.count - written }
    /// The pipes or the socket, as far as they are still open.
    package var files: Set<FileInfo.Identity> {
        Set([reader, writer].compactMap(\.self).compactMap { try? FileInfo(of: $0.descriptor, path: "pipe").identity })
    }

    /// Both descriptors have to be nonblocking.
    package init(
        reading input: consuming FileDescriptor,
        writing output: consuming FileDescriptor,
        isSocket: Bool = false,
        _ loop: EventLoop
    )
        throws(SystemCallError)
    {
        let (reader, writer) = (PipeEnd(input), PipeEnd(output))
        (self.loop, self.isSocket, self.reader, self.writer) = (loop, isSocket, reader, writer)
        reader.action = { [unowned self] in read() }
        writer.action = { [unowned self] in flush() }
        try loop.register(reader.descriptor.rawValue, source: reader, interest: .readable)
    }

    package convenience init(socket: consuming FileDescriptor, _ loop: EventLoop) throws(SystemCallError) {
        try socket.setNoDelay()
        try self.init(reading: try socket.duplicate(), writing: socket, isSocket: true, loop)
    }

    deinit { close() }

    /// Closes both directions. No event follows, and what still waits is not written.
    package func close() {
        if let reader = reader.take() { loop.deregister(reader) }
        stopWriting()
    }

    // MARK: Writing

    /// Lets `write` append whole lines to the output. They wait for ``flush()``, so that many take one system call.
    package func append(_ write: (inout [UInt8]) -> Void) {
        if writer != nil { write(&output) }
    }

    /// Writes what fits now, and the rest when there is room.
    package func flush() {
        guard let writer, waitingBytes > 0 else { return }
        do throws(SystemCallError) {
            let transfer = try output.withUnsafeBufferPointer { [written, isSocket] all throws(SystemCallError) in
                let rest = UnsafeRawBufferPointer(UnsafeBufferPointer(rebasing: all[written...]))
                return isSocket ? try writer.descriptor.send(rest) : try writer.descriptor.write(rest)
            }
            if case .bytes(let count) = transfer { written += count }
            if waitingBytes == 0 {
                loop.deregister(writer)
            } else if !writer.isRegistered {
                try loop.register(writer.descriptor.rawValue, source: writer, interest: .writable)
            }
        } catch {
            // The other side has gone, which the reader reports.
            return stopWriting()
        }
        guard written >= waitingBytes else { return }
        // An output that has once been large gives its memory back.
        if written > Self.readBytes { output = Array(output[written...]) } else { output.removeFirst(written) }
        written = 0
    }

    private func stopWriting() {
        if let writer = writer.take() { loop.deregister(writer) }
        (output, written) = ([], 0)
    }

    // MARK: Reading

    /// Reads once, and returns whether anything had arrived.
    @discardableResult
    package func read() -> Bool {
        guard let source = reader else { return false }
        return withUnsafeTemporaryAllocation(byteCount: Self.readBytes, alignment: 16) { buffer in
            // An error ends the input like a close does.
            switch (try? source.descriptor.read(into: buffer)) ?? .endOfFile {
            case .bytes(let count):
                split(UnsafeRawBufferPointer(rebasing: buffer[..<count]))
                return true
            case .wouldBlock: return false
            case .endOfFile:
                loop.deregister(source)
                reader = nil
                handler(.end)
                return false
            }
        }
    }

    private func split(_ bytes: UnsafeRawBufferPointer) {
        var rest = bytes
        while reader != nil, let end = rest.firstIndex(of: UInt8(ascii: "\n")) {
            let piece = UnsafeRawBufferPointer(rebasing: rest[..<end])
            rest = UnsafeRawBufferPointer(rebasing: rest[(end + 1)...])
            if unfinishedLine.isEmpty, !isSkipping {
                pass(piece)
                continue
            }
            keep(piece)
            isSkipping = false
            exchange(&unfinishedLine, with: []).withUnsafeBytes(pass)
        }
        guard reader != nil, !rest.isEmpty else { return }
        keep(rest)
        if !isSkipping { handler(.unfinishedLine) }
    }

    private func keep(_ piece: UnsafeRawBufferPointer) {
        if isSkipping { return }
        unfinishedLine += piece
        guard unfinishedLine.count > MaelstromLimits.lineBytes else { return }
        isSkipping = true
        handler(.tooLong(Array(exchange(&unfinishedLine, with: []).prefix(Self.quotedBytes))))
    }

    private func pass(_ line: UnsafeRawBufferPointer) {
        if line.contains(where: { $0 > UInt8(ascii: " ") }) { handler(.line(line)) }
    }
}
