import Glibc

/// Reads the lines of a pool file that has the layout of ``PoolFile``, one piece of the file at a time.
struct PoolLines: Equatable {
    /// The offset after the last complete transaction; 0 if there is none.
    private(set) var end: Int64 = 0
    /// Whether the array is closed, with or without the final newline. If not, a crash has interrupted an append or
    /// somebody has edited the end, and the closing bracket has to replace everything after ``end``.
    private(set) var isClosed = false

    /// Bytes read at a time. A longer line means that the file has another layout, since no transaction is that large.
    static let pieceBytes = 1 << 20

    /// Reads every transaction of a file that has the layout of ``PoolFile``.
    ///
    /// - Parameters:
    ///   - size: the size of the file in bytes.
    ///   - source: fills a buffer with the file's bytes, starting at an offset.
    ///   - take: receives the text of each line and its offset, and returns false for a torn line. The text is valid
    ///     only during the call.
    /// - Returns: nil if the file has another layout, or damage that a crash during an append does not explain.
    static func read<Failure: Error>(
        size: Int64,
        from source: (UnsafeMutableRawBufferPointer, Int64) throws(Failure) -> Void,
        _ take: (_ text: UnsafeRawBufferPointer, _ offset: Int64, _ mayBeTorn: Bool) throws(Failure) -> Bool
    ) throws(Failure) -> PoolLines? {
        let space = UnsafeMutableRawBufferPointer.allocate(byteCount: pieceBytes, alignment: 64)
        defer { space.deallocate() }
        var lines = PoolLines()
        var piece = Piece(bytes: UnsafeRawBufferPointer(space), start: 0, size: size)
        while true {
            let count = Int(min(Int64(space.count), size - piece.start))
            let part = UnsafeMutableRawBufferPointer(rebasing: space[..<count])
            try source(part, piece.start)
            piece.bytes = UnsafeRawBufferPointer(part)
            guard let done = try lines.scan(piece, take) else { return nil }
            if piece.isLast { return lines }
            guard done > 0 else { return nil }
            piece.start += Int64(done)
        }
    }

    /// A part of the file.
    private struct Piece {
        var bytes: UnsafeRawBufferPointer
        /// The offset of the part in the file.
        var start: Int64
        /// The size of the whole file in bytes.
        let size: Int64

        var isLast: Bool { start + Int64(bytes.count) == size }
    }

    /// Reads the lines of one part of the file.
    ///
    /// - Returns: the number of bytes in complete lines; nil if the file has another layout.
    private mutating func scan<Failure: Error>(
        _ piece: Piece,
        _ take: (UnsafeRawBufferPointer, Int64, Bool) throws(Failure) -> Bool
    ) throws(Failure) -> Int? {
        var position = 0
        if piece.start == 0 {
            guard piece.bytes.starts(with: PoolFile.opening) else { return nil }
            position = PoolFile.opening.count
        }
        while let newline = Self.newline(in: piece.bytes, from: position) {
            let isLast = piece.isLast && newline + 1 == piece.bytes.count
            let line = position..<newline
            if isLast, takeBracket(line, of: piece) { return newline + 1 }
            guard try takeLine(line, of: piece, mayBeTorn: isLast, take) else { return isLast ? position : nil }
            position = newline + 1
        }
        // The last line may be complete although its newline is missing.
        let rest = position..<piece.bytes.count
        if piece.isLast, !takeBracket(rest, of: piece) { _ = try takeLine(rest, of: piece, mayBeTorn: true, take) }
        return position
    }

    /// Recognises the closing bracket, and records whether it closes the array.
    ///
    /// - Returns: whether the line is the closing bracket.
    private mutating func takeBracket(_ line: Range<Int>, of piece: Piece) -> Bool {
        guard end > 0, piece.bytes[line].first == UInt8(ascii: "]") else { return false }
        let hasOnlyBlanks = piece.bytes[line].dropFirst().allSatisfy { $0 == UInt8(ascii: " ") }
        guard hasOnlyBlanks else { return false }
        // A bracket after a comma does not close the array. Trailing blanks remain from a recovery that a crash
        // interrupted.
        isClosed = line.count == 1 && piece.start + Int64(line.lowerBound) == end + 1
        return true
    }

    /// Passes the transaction in a line to `take`.
    ///
    /// - Returns: whether the line holds a complete transaction.
    private mutating func takeLine<Failure: Error>(
        _ line: Range<Int>,
        of piece: Piece,
        mayBeTorn: Bool,
        _ take: (UnsafeRawBufferPointer, Int64, Bool) throws(Failure) -> Bool
    ) throws(Failure) -> Bool {
        guard let text = Self.transaction(in: piece.bytes, line, isLast: mayBeTorn) else { return false }
        let bytes = UnsafeRawBufferPointer(rebasing: piece.bytes[text])
        guard try take(bytes, piece.start + Int64(text.lowerBound), mayBeTorn) else { return false }
        end = piece.start + Int64(text.upperBound)
        return true
    }

    private static func newline(in bytes: UnsafeRawBufferPointer, from position: Int) -> Int? {
        guard let base = bytes.baseAddress, let found = memchr(base + position, 0x0A, bytes.count - position) else {
            return nil
        }
        return UnsafeRawPointer(found) - base
    }

    /// Returns the range of the transaction in a line: an object, without the comma after it.
    private static func transaction(in bytes: UnsafeRawBufferPointer, _ line: Range<Int>, isLast: Bool) -> Range<Int>? {
        var end = line.upperBound
        // If only one byte of an append was written, its comma has replaced the newline before the closing bracket.
        if isLast, end > line.lowerBound, bytes[end - 1] == UInt8(ascii: "]") { end -= 1 }
        if end > line.lowerBound, bytes[end - 1] == UInt8(ascii: ",") { end -= 1 }
        let isWhole =
            end - line.lowerBound >= 2 && bytes[line.lowerBound] == UInt8(ascii: "{")
            && bytes[end - 1] == UInt8(ascii: "}")
        return isWhole ? line.lowerBound..<end : nil
    }
}
