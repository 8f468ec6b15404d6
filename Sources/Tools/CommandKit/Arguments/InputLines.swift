import Basics
import Posix

/// Reads text from a descriptor line by line, however it was saved.
package struct InputLines: ~Copyable {
    /// Of a longer line only the start is kept, which is still longer than this.
    package static let maxLineBytes = 1 << 20

    private let input: FileDescriptor
    private var decoder = TextDecoder()
    private var buffer: [UInt8] = []
    /// Where in the buffer the next line begins.
    private var start = 0
    private var hasEnded = false

    package init(of input: consuming FileDescriptor) {
        self.input = input
    }

    /// Readable when more text has arrived.
    package var rawValue: Int32 { input.rawValue }

    /// Whether ``nextLine()`` returns without waiting for input.
    package var hasLine: Bool { hasEnded || buffer[start...].indexOfLineFeed != nil }

    /// Returns the next line without its end; nil after the last one.
    package mutating func nextLine() throws(Failure) -> [UInt8]? {
        var searched = start
        while true {
            if let end = buffer[searched...].indexOfLineFeed {
                defer { start = end + 1 }
                return Array(buffer[start..<end])
            }
            if hasEnded {
                defer { start = buffer.count }
                return start == buffer.count ? nil : Array(buffer[start...])
            }
            buffer.removeFirst(start)
            buffer.removeLast(max(0, buffer.count - Self.maxLineBytes - 1))
            start = 0
            searched = buffer.count
            try fill()
        }
    }

    /// Returns whether the text begins like a JSON array of objects. It takes nothing from the text.
    package mutating func beginsWithArrayOfObjects() throws(Failure) -> Bool {
        let opening = Array("[{".utf8)
        while true {
            let found = Array(buffer[start...].lazy.filter { $0 > UInt8(ascii: " ") }.prefix(opening.count))
            if found == opening { return true }
            if !opening.starts(with: found) || hasEnded || buffer.count > Self.maxLineBytes { return false }
            try fill()
        }
    }

    /// Returns the next piece of the text, whatever its lines; nil after the last one.
    package mutating func nextPiece() throws(Failure) -> [UInt8]? {
        while start == buffer.count, !hasEnded { try fill() }
        let piece = Array(buffer[start...])
        buffer = []
        start = 0
        return piece.isEmpty ? nil : piece
    }

    private mutating func fill() throws(Failure) {
        var chunk = [UInt8](repeating: 0, count: 64 << 10)
        switch try reporting(Self.read(into: &chunk, from: input)) {
        case .bytes(let count): buffer += decoder.decode(Array(chunk[..<count]))
        case .endOfFile:
            buffer += decoder.finish()
            hasEnded = true
        // Another process that shares the descriptor has made it nonblocking.
        case .wouldBlock: _ = try reporting(Readable.wait(for: [input.rawValue], until: .distantFuture))
        }
    }

    private static func read(
        into chunk: inout [UInt8],
        from input: borrowing FileDescriptor
    ) throws(SystemCallError) -> Transfer {
        do {
            return try chunk.withUnsafeMutableBytes { try input.read(into: $0) }
        } catch {
            throw (error as? SystemCallError)?.about("standard input") ?? SystemCallError("read", "standard input")
        }
    }
}
