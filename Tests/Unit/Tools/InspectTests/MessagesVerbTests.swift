import ControlAPI
import Testing

@testable import CommandKit
@testable import Inspect

@Suite struct MessagesVerbTests {
    private func message(
        _ from: Int = 1,
        _ to: Int = 2,
        type: String? = "TRANSACTION",
        _ text: String? = #"{"type":"TRANSACTION","data":{"hello":"world"}}"#
    ) -> NodeMessage {
        NodeMessage(
            cursor: 1,
            time: "2026-11-21T10:34:01.123456Z",
            from: "node-\(from)",
            to: "node-\(to)",
            type: type,
            bytes: text?.utf8.count ?? 9,
            text: text
        )
    }

    private func lines(_ messages: NodeMessage..., width: Int? = nil) -> [String] {
        var lines = MessageLines(Style(hasColours: false))
        return lines.text(of: messages, width: width)
    }

    // MARK: Lines

    @Test func columnsAreAligned() {
        #expect(
            lines(message(), message(10, 2, type: "HI", "{}")) == [
                #"10:34:01.123456  node-1  → node-2   TRANSACTION    47 B  {"hello":"world"}"#,
                #"10:34:01.123456  node-10 → node-2   HI              2 B  {}"#,
            ]
        )
    }

    @Test func faultsAndCountsAreNamed() {
        var lost = message()
        lost.isLost = true
        var late = message()
        late.delaySeconds = 0.05
        var counted = message(1, 2, type: "HAVE", nil)
        counted.count = 1_234
        let texts = lines(lost, late, counted).map { String($0.dropFirst(55)) }
        #expect(
            texts == [
                #"lost  {"hello":"world"}"#, #"delayed 50 ms  {"hello":"world"}"#,
                "1234 messages, too many to show each",
            ]
        )
    }

    @Test(arguments: [30, 60, 80, 200]) func linesFitTheTerminal(width: Int) throws {
        var lost = message(1, 2, String(repeating: "long ", count: 50))
        lost.isLost = true
        let fitted = lines(lost, message(), width: width)
        try #require(fitted.count == 2)
        #expect(fitted.allSatisfy { $0.count <= width && $0.contains("node-1 → node-2  TRANSACTION") }, "\(fitted)")
        // The narrowest terminal has no room for a text. In the others, the long text fills the line.
        #expect(width == 30 || (fitted[0].count == width && fitted[0].hasSuffix("…")), "\(fitted)")
    }

    @Test func aTextThatIsCutSaysSo() {
        let missed = message(1, 2, #"{"type":"TRANSACTION","missed":true,"data":{"hello":"world"}}"#)
        #expect(lines(missed)[0].hasSuffix(#"  {"missed":true,"data":{"hello":"world"}}"#))
        #expect(lines(message(), width: 80)[0].hasSuffix(#"  {"hello":"world"}"#))
        #expect(lines(missed, width: 80)[0].hasSuffix(#"  {"missed":true,"data":{"…"#))
    }

    @Test func membersBehindTheDataAreLeftOut() {
        let text = #"{"type":"HANDSHAKE","data":["ws://localhost:4001"],"node":{"id":"node-1"}}"#
        #expect(lines(message(1, 2, type: "HANDSHAKE", text))[0].hasSuffix(#"  ["ws://localhost:4001"]"#))
    }

    @Test func controlCharactersAreHarmless() {
        let line = lines(message(type: "A\nB", "\u{1B}[2J\n\tend"))[0]
        #expect(line.hasSuffix(#"\u{1B}[2J\n\tend"#))
        #expect(!line.contains("\n"))
    }

    // MARK: Filters

    private func passing(_ words: String..., from messages: [NodeMessage]) throws -> [NodeMessage] {
        let (verb, arguments) = try ArgumentParser.parse(["messages"] + words, verbs: [.messages])
        let filter = try MessageFilter(arguments, of: try #require(verb))
        return messages.filter { filter.passes(.message($0)) }
    }

    @Test func filtersSelectMessages() throws {
        let (one, two, three) = (message(1, 2), message(2, 1, type: "DIGEST", "aab"), message(2, 3, type: nil, nil))
        let all = [one, two, three]
        #expect(try passing(from: all) == all)
        #expect(try passing("all", from: all) == all)
        #expect(try passing("1", from: all) == [one, two])
        #expect(try passing("node-3", "1", from: all) == all)
        #expect(try passing("--type", "transaction", from: all) == [one])
        #expect(try passing("--link", "2-1", from: all) == [one, two])
        #expect(try passing("--link", "node-2-node-3", from: all) == [three])
        #expect(try passing("--grep", "^a{2}(b|c)$", from: all) == [two])
        #expect(try passing("--grep", "hello|aab", "--type", "DIGEST", from: all) == [two])
    }

    @Test func theReasonIsTold() {
        let failure = #expect(throws: Failure.self) { try passing("--grep", "a(b", from: []) }
        #expect(failure?.message.plain.hasPrefix("--grep takes a regular expression, not \"a(b\": Unmatched (") == true)
    }
}
