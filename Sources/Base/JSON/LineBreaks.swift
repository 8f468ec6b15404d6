/// The characters U+0085, U+2028 and U+2029. JSON allows them in strings, but some programs that read one value per line
/// end a line at them. An example is Python's `splitlines`.
package enum LineBreaks {
    private static let escapes: [(character: [UInt8], escape: [UInt8])] = [
        (Array("\u{85}".utf8), Array(#"\u0085"#.utf8)),
        (Array("\u{2028}".utf8), Array(#"\u2028"#.utf8)),
        (Array("\u{2029}".utf8), Array(#"\u2029"#.utf8)),
    ]

    /// Returns false if a text certainly has none of the characters. This looks only for their first bytes, and is fast.
    package static func mayOccur(in text: UnsafeRawBufferPointer) -> Bool {
        // The loop has no early exit, so that the compiler turns it into vector instructions.
        var found: UInt8 = 0
        for byte in text { found |= isFirstByte(byte) ? 1 : 0 }
        return found != 0
    }

    private static func isFirstByte(_ byte: UInt8) -> Bool {
        // In UTF-8, the three characters start with 0xC2 or 0xE2. These two bytes differ only in the bit 0x20.
        byte | 0x20 == 0xE2
    }

    /// Returns a JSON text with escapes in place of the characters; nil if it has none of them.
    package static func escaped(in text: UnsafeRawBufferPointer) -> [UInt8]? {
        guard mayOccur(in: text) else { return nil }
        var result: [UInt8] = []
        var copiedCount = 0
        for index in text.indices where isFirstByte(text[index]) {
            guard let found = escapes.first(where: { text[index...].starts(with: $0.character) }) else { continue }
            result += text[copiedCount..<index]
            result += found.escape
            copiedCount = index + found.character.count
        }
        return copiedCount == 0 ? nil : result + text[copiedCount...]
    }
}
