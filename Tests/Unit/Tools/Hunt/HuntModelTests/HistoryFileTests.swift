import ControlAPI
import JSON
import Testing

@testable import HuntModel

@Suite struct HistoryFileTests {
    private func read(_ text: String) throws(DocumentError) -> History {
        try History(FieldReader(parsing: text.utf8), writes: .add)
    }

    @Test func aSavedHistoryHasItsWitnessesAndReadsBack() throws {
        let calls = [call(0...1, write: "v1"), call(2...3, write: "v2", from: "v0", .mismatch)]
        let seen = observation(calls, holding: ["v1", "v0"], initial: "v0", habits: [.repeatsValues])
        let breach = try #require(LinearizabilityChecker().verdict(on: seen).breach)
        let json = seen.history.json(keep: "register", breach: breach)
        let marks = ["calls", "after"].map { json[$0]?.array?.map { $0["witness"] != nil } }
        #expect(marks == [[true, false], [false, true]])
        let copy = try read(json.text(.compact))
        #expect(copy.calls == calls && copy.after == seen.history.after)
        #expect(copy.initial == "v0" && copy.habits == [.repeatsValues])
    }

    @Test func aHistoryWithoutFinalReadsIsJudgedByItsLastOnes() throws {
        let history = try read(
            """
            {"earlier": ["v0"], "calls": [
              {"kind": "write", "value": 1, "outcome": "acknowledged", "began": 0, "ended": 5},
              {"kind": "write", "value": 2, "outcome": "unknown", "began": 1},
              {"kind": "read", "node": "a", "value": "v0", "outcome": "acknowledged", "began": 6, "ended": 7},
              {"kind": "read", "node": "a", "values": ["v0", 1], "outcome": "acknowledged", "began": 8, "ended": 9},
              {"kind": "read", "node": "b", "value": "1", "outcome": "acknowledged", "began": 8, "ended": 9}]}
            """
        )
        let verdict = AcknowledgedChecker().verdict(on: Observation(history))
        #expect(verdict.breach?.text.plain == "b has lost v0, which was written before the story's first step")
    }

    @Test(arguments: [
        (#""kind": "add""#, "calls[0].kind: expected `read`, `write`, `cas` or `txn`"),
        (#""kind": "cas", "value": 1"#, "calls[0].from: expected a string or a number"),
        (#""kind": "read", "outcome": "mismatch""#, "calls[0].outcome: expected one of acknowledged, refused, unknown"),
        (
            #""kind": "read", "outcome": "refused", "began": 2, "ended": 1"#,
            "calls[0].ended: expected a time that is not before `began`"
        ),
    ])
    func aMistakeIsNamed(members: String, message: String) {
        #expect(
            #expect(throws: DocumentError.self) { try read(#"{"calls": [{\#(members)}]}"#) }?.description == message
        )
    }
}
