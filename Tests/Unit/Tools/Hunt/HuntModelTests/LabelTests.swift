import ControlAPI
import JSON
import Testing

@testable import HuntModel
@testable import HuntSearch
@testable import HuntStories

@Suite struct LabelTests {
    private let labels = NodeLabels(
        entries: ["node-1": ("db", "db"), "node-2": ("web-1", "web"), "node-3": ("web-2", "web")],
        misnamedHosts: [:]
    )

    private func call(_ operation: ClientOperation, at node: String, _ answer: NodeAnswer) -> Call {
        Call(operation, key: ClientRequest.key(1), node: node, time: .zero ... .milliseconds(1), answer)
    }

    @Test(arguments: Fault.Kind.allCases) func aFaultNamesItsNodesByTheirLabels(kind: Fault.Kind) {
        let message = HeldMessage(from: 1, to: 2, name: "VOTE")
        var fault = ActiveFault(Fault(kind: kind, at: 0, length: 100, amount: 1), leader: 1, message: message)
        fault.nodes = [1, 2]
        fault.oldNodes = [3]
        for sentence in [fault.beginning, fault.ending].compactMap(\.self) {
            let expected = labels.nodes.reduce(sentence.plain) { $0.replacing($1.text, with: labels.label(of: $1)) }
            #expect(sentence.text(with: labels) == expected)
        }
    }

    @Test func onlyThePageGetsTheLabelledTextOfAFault() {
        var fault = ActiveFault(Fault(kind: .restart, at: 0, length: 100, amount: 0), leader: 1)
        fault.nodes = [2]
        var history = History()
        history.faults = [PastFault(fault, time: .zero ... .seconds(1), hadEffect: true)]
        let ofPage = history.json(keep: "equal", labels: labels)["faults"]?.array?.first
        #expect(ofPage?["text"]?.string == "node-2 is stopped, and starts again")
        #expect(ofPage?["labelled_text"]?.string == "web-1 is stopped, and starts again")
        #expect(!history.json(keep: "equal").text().contains("labelled"))
    }

    @Test func aBreachKeepsTheWordsOfTheProgram() {
        var history = History()
        history.after = [call(.read, at: "node-2", NodeAnswer(.refused, "ask node-1"))]
        #expect(FinalReads(history).silence?.text.text(with: labels) == "web-1 does not answer a read (ask node-1)")
    }

    @Test func ourOwnAnswerNamesItsNodeByItsLabel() {
        let answer = NodeAnswer(.refused, sentence: "\(node: "node-2") is private")
        #expect(answer.text == "node-2 is private")
        #expect(answer.sentence.text(with: labels) == "web-1 is private")
    }

    @Test func onlyANodeWithoutALabelKeepsItsRole() {
        var history = History()
        history.roles = ["node-1": "db", "node-4": "web"]
        let sentence = history.namingRoles(in: "\(node: "node-1") and \(node: "node-4") lack v1")
        #expect(sentence.plain == "node-1 (db) and node-4 (web) lack v1")
        #expect(sentence.text(with: labels) == "db and node-4 (web) lack v1")
    }

    @Test func theDaemonsLabelledReasonStaysOutOfThePlainText() {
        let reason: Sentence = "\(node: "node-3") has its port"
        var history = History()
        history.roles = ["node-1": "db", "node-2": "web"]
        history.crashes = [History.Crash(of: "node-2", at: .zero, reason: reason.labelled(with: labels))]
        let steps = history.sentences().map { history.namingRoles(in: $0.text) }
        #expect(steps.map(\.plain) == ["node-2 (web) crashes: node-3 has its port"])
        #expect(steps.map { $0.text(with: labels) } == ["web-1 crashes: web-2 has its port"])
    }
}
