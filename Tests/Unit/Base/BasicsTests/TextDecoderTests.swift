import Basics
import TestSupport
import Testing

@Suite("Text as people save it")
struct TextDecoderTests {
    /// Checks the result for the whole input, byte by byte, and at random splits.
    private func expect(_ input: [UInt8], gives expected: [UInt8]) {
        #expect(TextDecoder.decode(input) == expected)
        var random = SeededGenerator(seed: 1)
        for pieces in [input.byteByByte] + (0..<20).map({ _ in input.split(using: &random) }) {
            var decoder = TextDecoder()
            #expect(pieces.flatMap { decoder.decode($0) } + decoder.finish() == expected, "\(pieces)")
        }
    }

    @Test(arguments: ["", "\u{FEFF}"], ["\n", "\r\n", "\r"])
    func decodedTextHasOneForm(mark: String, lineEnd: String) {
        for lines in [[""], ["a"], ["", ""], ["a: é", "", "\u{0D0A} 😀\u{FEFF}", ""]] {
            let text = mark + lines.joined(separator: lineEnd)
            let expected = Array(lines.joined(separator: "\n").utf8)
            expect(Array(text.utf8), gives: expected)
            expect(text.utf16.flatMap { [UInt8($0 & 0xFF), UInt8($0 >> 8)] }, gives: expected)
            expect(text.utf16.flatMap { [UInt8($0 >> 8), UInt8($0 & 0xFF)] }, gives: expected)
        }
    }

    @Test func malformedTextStaysMalformed() {
        expect([0x61, 0xE9, 0x62], gives: [0x61, 0xE9, 0x62])
        expect([0xEF, 0xBB], gives: [0xEF, 0xBB])
        expect([0xFF, 0xFE, 0x61, 0x00, 0x62], gives: [0x61, 0xFF])
        expect([0xFF, 0xFE, 0x3D, 0xD8, 0x61, 0x00, 0x3D, 0xD8], gives: [0xFF, 0x61, 0xFF])
    }

    @Test func aLineDoesNotWaitForTheNextPiece() {
        var decoder = TextDecoder()
        #expect(decoder.decode(Array("1\r".utf8)) == Array("1\n".utf8))
    }

    @Test func lookalikesHaveNames() {
        #expect(Lookalike("\u{A0}")?.description == "a no-break space (U+00A0)")
        #expect(Lookalike("“")?.kind == .quote)
        #expect(Lookalike("é") == nil)
    }
}
