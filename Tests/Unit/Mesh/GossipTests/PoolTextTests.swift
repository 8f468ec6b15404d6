import Basics
import JSON
import TestSupport
import Testing

@testable import Gossip

@Suite("Text of a pool")
struct PoolTextTests {
    private static let transactions = [
        #"{"a":1.50,"b":["]",{"c":"\"}"}]}"#, #"{"amount":2, "to" : "é\\"}"#, #"{"nested":[[],{},[{"x":null}]]}"#,
    ]

    /// The summary that a node with these transactions reports.
    private func reported(_ transactions: [String]) throws -> PoolSummary {
        var node = try startedNode(1)
        for transaction in transactions {
            try Array(transaction.utf8).withUnsafeBytes { text in
                _ = try node.restore(text, at: TextLocation(offset: 0, count: 1))
            }
        }
        return node.pool.summary
    }

    private func summary(of pieces: [[UInt8]]) throws(JSONFileError) -> PoolSummary {
        var text = PoolText()
        for piece in pieces { try text.read(piece, isLast: false) }
        try text.read([], isLast: true)
        return text.summary
    }

    private func summary(of text: String) throws(JSONFileError) -> PoolSummary {
        try summary(of: [Array(text.utf8)])
    }

    @Test(arguments: [",", "\n,\n", " , ", ",\r\n\t"])
    func isSummarisedAsANodeReportsItWhateverTheLayout(separator: String) throws {
        let expected = try reported(Self.transactions)
        #expect(expected.count == 3)
        let text = "[\n" + Self.transactions.joined(separator: separator) + "\n]\n"
        #expect(try summary(of: text) == expected)
        #expect(try summary(of: Array(text.utf8).byteByByte) == expected)
        var random = SeededGenerator(seed: 7)
        for _ in 0..<50 { #expect(try summary(of: Array(text.utf8).split(using: &random)) == expected) }
    }

    @Test func theSameValuesInAnotherNotationAreTheSamePool() throws {
        #expect(try summary(of: #"[{"b":1,"a":1.0},{"c":2}]"#) == summary(of: #"[{"c":2}, {"a":1,"b":1e0}]"#))
        #expect(try summary(of: #"[{"a":1}]"#) != summary(of: #"[{"a":2}]"#))
        #expect(try summary(of: #"[{"a":1}]"#) != summary(of: #"[{"a":1},{"a":1}]"#), "stored twice by mistake")
    }

    @Test(arguments: ["[]", " [ ]\n"]) func canBeEmpty(text: String) throws {
        #expect(try summary(of: text) == .empty)
    }

    @Test(
        arguments: [
            ("", "1:1", "expected a JSON array"), ("{}", "1:1", "expected a JSON array"),
            ("[", "1:2", "no closing"), ("[{}", "1:4", "no closing"), ("[{},", "1:5", "no closing"),
            ("[{\"a\":", "1:7", "the JSON text ends"), ("[]]", "1:3", "expected the end"),
            ("[{} {}]", "1:5", "expected ','"), ("[,]", "1:2", "expected a value"), ("[{},{]}]", "1:6", "a key"),
            ("\u{FEFF}[\r\n{},\r\n]", "3:1", "remove the comma"), ("[{\n\"é\":1,}]", "2:7", "remove the comma"),
            ("[{}\u{A0}]", "1:4", "no-break space"), ("[\n // a\n{}]", "2:2", "no comments"),
            ("[{“a”:1}]", "1:3", "typographic quote"), (#"[{"a":"b, "c":1}]"#, "1:12", "quote missing"),
            ("[{\"a\":1e999}]", "1:2", "too large"),
        ] as [(String, String, String)]
    )
    func isRefusedWithPlaceAndCause(text: String, place: String, cause: String) throws {
        let error = try #require(throws: JSONFileError.self) { try summary(of: text) }
        #expect(error.description(in: "f").hasPrefix("f:\(place): ") && error.message.contains(cause), "\(error)")
        #expect(throws: error) { try summary(of: Array(text.utf8).byteByByte) }
    }

    /// The text is divided into transactions without a parser, which must make no difference.
    @Test(arguments: seeds(quick: 1, full: 4))
    func isAPoolWheneverItIsAnArray(seed: UInt64) throws {
        let fragments = [
            "[", "]", "[", "]", ",", ",", "{", "}", "{\"a\":1}", "{\"b\":[\"]\"]}", "\"x,\"", "\"", "\\", "1", " ",
            "\n", ":",
            "null",
        ]
        var random = SeededGenerator(seed: seed)
        var tape = JSONTape()
        var arrays = 0
        for _ in 0..<amount(quick: 8_000, full: 20_000) {
            let middle = (0..<Int.random(in: 0...6, using: &random)).map { _ in
                fragments[Int.random(in: fragments.indices, using: &random)]
            }
            let text = "[" + middle.joined() + "]"
            let root = try? tape.parse(text)
            let count = root.flatMap { tape.elements(of: $0) }.map { Array($0).count }
            if count != nil { arrays += 1 }
            #expect((try? summary(of: text))?.count == count, "\(text)")
        }
        #expect(arrays > amount(quick: 200, full: 500), "the texts are good and bad ones")
    }

    @Test func holdsNoTransactionAsLargeAsAFile() {
        let error = JSONFileError("the value is longer than 1048576 bytes", at: JSONPosition(line: 1, column: 2))
        let text = "[\"" + String(repeating: "x", count: 1 << 20) + "\"]"
        #expect(throws: error) { try summary(of: text) }
        let pieces = [Array(text.utf8.prefix(1_000)), Array(text.utf8.dropFirst(1_000))]
        #expect(throws: error) { try summary(of: pieces) }
    }
}
