import JSON
import TestSupport
import Testing

@testable import ControlAPI

@Suite struct SentenceTests {
    private let shop = NodeLabels.shop

    private func event(_ message: Sentence) -> ClusterEvent {
        ClusterEvent(cursor: 1, time: "", kind: .warning, message: message)
    }

    private func readBack<Document: APIDocument>(_ document: Document) throws -> Document {
        try Document(parsing: document.json.bytes())
    }

    // MARK: Plain and labelled text

    @Test func onlyTheTextForPeopleHasLabels() {
        let sentence: Sentence = "\(node: "node-2") has waited \(3) s for \(node: "node-1") and \(node: "node-9")"
        #expect(sentence.plain == "node-2 has waited 3 s for node-1 and node-9")
        #expect(sentence.text(with: shop) == "web-1 has waited 3 s for db and node-9")
        #expect(sentence.text(with: NodeLabels()) == sentence.plain)
    }

    @Test func thePlainTextOfAListHasNoLabelsOfTheDaemon() {
        let list = Sentence.list([Sentence.node("node-1").labelled(with: shop), "others"])
        #expect(list.plain == "node-1 and others")
        #expect(list.text(with: NodeLabels()) == "db and others")
    }

    @Test func aLabelReplacesTheRoleToo() {
        let node = Sentence.node("node-2", role: "web")
        #expect(node.plain == "node-2 (web)")
        #expect(node.text(with: shop) == "web-1")
        #expect(node.text(with: NodeLabels()) == "node-2 (web)")
        #expect(Sentence.node("node-2", role: nil).plain == "node-2")
    }

    @Test func nodesSurviveInLongerSentences() {
        let (db, web) = (Sentence.node("node-1"), Sentence.node("node-2"))
        let error = APIError(.conflict, "\(db) is paused")
        #expect((db + " and " + web).text(with: shop) == "db and web-1")
        #expect([db, web].joined(separator: "\n").text(with: shop) == "db\nweb-1")
        #expect(Sentence.list([db, web, "others"]).text(with: shop) == "db, web-1 and others")
        #expect(("cannot send: \(error)" as Sentence).text(with: shop) == "cannot send: db is paused")
        let shouted = error.message.transformed { $0.uppercased() }
        #expect(shouted.plain == "NODE-1 IS PAUSED")
        #expect(shouted.text(with: shop) == "DB IS PAUSED")
    }

    @Test func eachNodeCanBeReplacedButAQuotationCannot() {
        let nodes = Sentence.few((1...7).map { .node("node-\($0)") })
        let sentence = ("\(nodes) say\n\("node-1")" as Sentence).onOneLine
        let replaced = sentence.replacingNodes { Sentence($0.text.uppercased()) }
        #expect(replaced.plain == #"NODE-1, NODE-2, NODE-3, NODE-4, NODE-5 and 2 more say\nnode-1"#)
    }

    @Test func labelsAreNotReadForASentenceWithoutNodes() {
        func unwanted() -> NodeLabels {
            Issue.record("the labels were read")
            return shop
        }
        let sentence: Sentence = "found \(2) files" + " in node-1"
        #expect(sentence.text(with: unwanted()) == "found 2 files in node-1")
    }

    @Test func linesOfFaultsHaveNumbersOrLabels() throws {
        var faults = Faults()
        try faults.divide(into: [["node-1"], ["node-2", "node-3"]], silently: false)
        #expect(faults.lines.map(\.plain) == ["partitioned 1 | 2,3"])
        #expect(faults.lines.map { $0.text(with: shop) } == ["partitioned db | web-1,web-2"])
    }

    // MARK: JSON

    @Test func bothTextsSurviveTheWayThroughJSON() throws {
        let sent = event(("\(node: "node-2") is paused" as Sentence).labelled(with: shop))
        #expect(sent.json["message"] == "node-2 is paused")
        #expect(sent.json["labelled_message"] == "web-1 is paused")
        let read = try readBack(sent)
        #expect(read.message.plain == "node-2 is paused")
        // The reader needs no labels of its own.
        #expect(read.message.text(with: NodeLabels()) == "web-1 is paused")
        #expect(read.json == sent.json)
    }

    @Test func theLabelledFieldIsLeftOutWhereItWouldSayNothing() {
        let withoutRoles = Sentence.node("node-2").labelled(with: NodeLabels())
        let withoutNodes = Sentence("the disk is full").labelled(with: shop)
        #expect(event(withoutRoles).json["labelled_message"] == nil)
        #expect(event(withoutNodes).json["labelled_message"] == nil)
    }

    @Test func aLabelledListHasAnEntryForEachSentence() throws {
        var result = PowerCutResult(nodes: [])
        result.notes = ["the disk is full", "\(node: "node-1") has lost nothing"]
        result.notes = result.notes.labelled(with: shop)
        #expect(result.json["notes"] == ["the disk is full", "node-1 has lost nothing"])
        #expect(result.json["labelled_notes"] == ["the disk is full", "db has lost nothing"])
        let texts = try readBack(result).notes.map { $0.text(with: NodeLabels()) }
        #expect(texts == ["the disk is full", "db has lost nothing"])
    }

    @Test func aRefusalOfANodeArrivesWithItsNodeAsAValue() throws {
        let refusal = APIError(.unknownCursor, "\(node: "node-2") has no cursor \("node-1")")
        guard case .refused(let read) = try PoolAnswer(decoding: PoolAnswer.refused(refusal).encoded)
        else { throw refusal }
        #expect(read == refusal)
        #expect(read.message.text(with: shop) == "web-1 has no cursor node-1")
    }

    @Test func anEventBeginsWithItsOwnNodeOnly() {
        var paused = event("\(node: "node-12"): paused")
        paused.node = "node-12"
        #expect(paused.messageAfterNode == ": paused")
        paused.node = "node-1"
        #expect(paused.messageAfterNode == nil)
    }

    @Test func theWordsOfAProgramStayAsTheyAre() throws {
        let words = "cannot reach node-2"
        let sentence: Sentence = "\(node: "node-1") says: \(words)"
        #expect(sentence.text(with: shop) == "db says: cannot reach node-2")
        let read = try readBack(event(sentence.labelled(with: shop)))
        #expect(read.message.text(with: shop) == "db says: cannot reach node-2")

        let alone = event(Sentence(words).labelled(with: shop))
        #expect(try readBack(alone).message.text(with: shop) == words)
    }
}
