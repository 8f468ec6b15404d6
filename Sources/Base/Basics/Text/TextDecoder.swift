/// Converts text as editors and shells save it to the one form that the parsers read: UTF-8 without a byte order mark,
/// with LF as the only line end.
///
/// The text may arrive in pieces of any size. Decoding never fails: malformed input becomes malformed UTF-8, which the
/// parser then reports with line and column.
package struct TextDecoder: Sendable {
    private static let lineFeed = UInt8(ascii: "\n")
    private static let carriageReturn = UInt8(ascii: "\r")

    /// Nil until enough bytes have arrived to tell.
    private var encoding: TextEncoding?
    /// The beginning of a byte order mark or of a UTF-16 character.
    private var pending: [UInt8] = []
    private var isAfterCarriageReturn = false
    private var keepsLineEnds = false

    package init() {}

    /// Decodes a whole text.
    ///
    /// - Parameter keepingLineEnds: true for a text that is meant for another program, to which they may matter.
    package static func decode(_ bytes: [UInt8], keepingLineEnds: Bool = false) -> [UInt8] {
        var decoder = TextDecoder()
        decoder.keepsLineEnds = keepingLineEnds
        return decoder.decode(bytes) + decoder.finish()
    }

    /// Decodes the next piece. The result may end in the middle of a character.
    package mutating func decode(_ piece: [UInt8]) -> [UInt8] {
        pending += piece
        if encoding == nil, TextEncoding.isEvident(from: pending) {
            let found = TextEncoding(of: pending)
            pending.removeFirst(found.mark.count)
            encoding = found
        }
        return withLineFeeds(encoding?.takeUTF8(from: &pending) ?? [])
    }

    /// Returns the rest of the text after the last piece.
    package mutating func finish() -> [UInt8] {
        defer { pending = [] }
        return withLineFeeds(encoding == nil || pending.isEmpty ? pending : [TextEncoding.malformed])
    }

    /// Replaces CRLF and CR by LF.
    private mutating func withLineFeeds(_ text: consuming [UInt8]) -> [UInt8] {
        guard !keepsLineEnds, isAfterCarriageReturn || text.contains(Self.carriageReturn) else { return text }
        var count = 0
        for index in text.indices {
            let byte = text[index]
            if byte != Self.lineFeed || !isAfterCarriageReturn {
                text[count] = byte == Self.carriageReturn ? Self.lineFeed : byte
                count += 1
            }
            isAfterCarriageReturn = byte == Self.carriageReturn
        }
        text.removeLast(text.count - count)
        return text
    }
}
