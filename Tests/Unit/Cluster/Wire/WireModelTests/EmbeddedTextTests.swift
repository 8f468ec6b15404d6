import Basics
import TestSupport
import Testing

@testable import WireModel

@Suite struct EmbeddedTextTests {
    /// Takes each character for one byte.
    private func text(in message: String) -> String? {
        message.unicodeScalars.map { UInt8($0.value) }.withUnsafeBytes(EmbeddedText.find)
    }

    @Test(arguments: [
        ("d1:ad2:id4:\u{F1}\u{90}\u{C8}\u{FE}e1:q4:ping1:y1:qe", "d1:ad2:id4:·e1:q4:ping1:y1:qe"),
        ("\u{8}\u{96}\u{1}\u{12}\u{5}hello\"\u{6}node-2(\u{1}", "hello·node-2"),
        ("\u{82}\u{A2}id\u{CC}\u{C9}\u{A6}method\u{A4}ping", "id·method·ping"),
        ("\u{81}\u{A1}t\u{A4}ping", "t·ping"), ("\u{82}\u{A7}Success\u{C3}\u{A4}Term\u{2}", "Success·Term"),
        ("\u{0}\u{1}PING\u{0}", "PING"),
        ("\u{13}BitTorrent protocol\u{0}\u{9F}\u{E3}\u{88}", "BitTorrent protocol"),
        ("\u{1}\u{12}gr\u{C3}\u{BC}\u{C3}\u{9F}e aus berlin", "grüße aus berlin"),
        ("\u{0}hello\u{1B}\u{7}world", "hello·world"),
    ])
    func findsTheWords(message: String, words: String) {
        #expect(text(in: message) == words)
    }

    @Test(arguments: ["", "\u{5}", "\u{0}\u{0}\u{1}A", "\u{C}\u{8A}\u{1}\u{0}\u{FF}"])
    func numbersAreNoText(message: String) {
        #expect(text(in: message) == nil)
    }

    @Test(arguments: [19, 40, 187])
    func ciphertextIsNoText(length: Int) {
        var random = SeededGenerator(seed: 1)
        let header: [UInt8] = [0x17, 3, 3, 0, UInt8(length)]
        let found = (0..<amount(quick: 30_000, full: 300_000) / length).compactMap { _ in
            (header + (0..<length).map { _ in UInt8(truncatingIfNeeded: random.next()) }).withUnsafeBytes(
                EmbeddedText.find
            )
        }
        #expect(found == [])
    }
}
