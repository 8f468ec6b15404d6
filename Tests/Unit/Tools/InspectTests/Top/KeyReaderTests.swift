import Testing

@testable import CommandKit
@testable import Inspect

@Suite struct KeyReaderTests {
    private func keys(_ text: String) -> [Key] {
        var reader = KeyReader()
        return reader.take(text.utf8)
    }

    @Test func keysAreToldApart() {
        #expect(keys("jQ/?") == [.character("j"), .character("Q"), .character("/"), .character("?")])
        #expect(keys("\r\n\u{7F}\u{8}") == [.enter, .enter, .backspace, .backspace])
        #expect(keys("\u{1B}[A\u{1B}OB\u{1B}[5~\u{1B}[6~") == [.up, .down, .pageUp, .pageDown])
        #expect(keys("\u{1B}[H\u{1B}[1~\u{1B}OF\u{1B}[4~") == [.home, .home, .end, .end])
    }

    /// A key that was not meant must not kill a node.
    @Test(arguments: ["\u{1B}x", "\u{1B}[15~", "\u{1B}[1;5A", "\u{1B}OP", "é", "\u{3}"])
    func otherKeysDoNothing(_ text: String) {
        #expect(keys(text).isEmpty)
    }

    @Test func aKeyMayArriveInPieces() {
        let bytes = Array("a\u{1B}[6~b".utf8)
        for split in 0...bytes.count {
            var reader = KeyReader()
            let keys = reader.take(bytes[..<split]) + reader.take(bytes[split...])
            #expect(keys == [.character("a"), .pageDown, .character("b")])
            #expect(!reader.isWaiting)
        }
    }

    @Test func escapeIsAKeyIfNothingFollows() {
        var reader = KeyReader()
        #expect(reader.take([0x1B]).isEmpty)
        #expect(reader.isWaiting)
        #expect(reader.timeUp() == .escape)
        #expect(!reader.isWaiting)
        #expect(reader.take("\u{1B}[".utf8).isEmpty)
        #expect(reader.timeUp() == nil)
        #expect(reader.take("x".utf8) == [.character("x")])
    }
}
