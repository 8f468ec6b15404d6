import Basics
import Testing

@testable import HuntModel

@Suite struct CheckerTests {
    private let acknowledged = AcknowledgedChecker()
    private let equal = EqualChecker()
    private let register = LinearizabilityChecker()

    @Test func onlyAcknowledgedWritesHaveToBeEverywhere() {
        let calls = [call(0...1, write: "v1"), call(0...1, write: "v2", .unknown), call(0...1, write: "v3", .refused)]
        #expect(acknowledged.breach(in: observation(calls, holding: [["v1", "v2"], ["v1"]])) == nil)
        let breach = acknowledged.breach(in: observation(calls, holding: [["v1"], []]))
        #expect(breach?.text == "node-2 lacks v1, which node-1 had acknowledged")
        #expect(breach?.witnesses == [calls[0].request])
    }

    @Test func theValueFromBeforeTheStoryMustStay() {
        var seen = observation(holding: [["v0"], []])
        seen.history.initial = "v0"
        #expect(acknowledged.breach(in: seen)?.text == "node-2 has lost v0, which it had at the beginning")
        #expect(
            register.breach(in: seen)?.text
                == "node-2 answers a read with an empty value, although v0 was there at the beginning"
        )
    }

    @Test func equalNodesMayDifferInOrderButNotInNumber() {
        #expect(equal.breach(in: observation(holding: [["a", "b"], ["b", "a"]])) == nil)
        #expect(equal.breach(in: observation(holding: [[], ["a"]]))?.text == "node-2 has a, and node-1 has not")
        #expect(
            equal.breach(in: observation(holding: [["a", "a"], ["a"]]))?.text == "node-1 has a more often than node-2"
        )
    }

    @Test(arguments: Checkers.named.map(\.name))
    func aNodeThatDoesNotAnswerIsUnavailable(_ name: String) {
        let breach = Checkers.named.first { $0.name == name }?.breach(in: observation(holding: [["v0"], nil]))
        #expect(breach == Breach(of: "answers", .availability(node: 2), "node-2 does not answer a read (timed out)"))
    }

    @Test func whereOnlyTheLeaderServesReadsOneAnswerIsEnough() {
        var (served, unserved) = (observation(holding: [nil, ["v0"]]), observation(holding: [nil, nil]))
        (served.areAllReadable, unserved.areAllReadable) = (false, false)
        #expect(register.breach(in: served) == nil)
        #expect(register.breach(in: unserved)?.property == .availability(node: 1))
    }

    @Test func aStaleReadIsNamedAndKeysAreApart() {
        let write = call(0...1, write: "v1")
        let breach = register.breach(in: observation([write, call(2...3, found: "v0")]))
        #expect(breach?.text == "node-1 answers a read with the initial value, although v1 had replaced it")
        #expect(register.breach(in: observation([write, call(2...3, key: "k2")])) == nil)
    }

    /// Tries every order.
    private func isLinearizable(_ calls: [History.Call], holding value: String? = nil) -> Bool {
        guard let firstEnd = calls.filter({ $0.outcome == .acknowledged }).map(\.time.upperBound).min() else {
            return true
        }
        return calls.indices.contains { index in
            var rest = calls
            let next = rest.remove(at: index)
            return next.outcome != .refused && next.time.lowerBound <= firstEnd
                && (next.request.value != nil || next.found == value)
                && isLinearizable(rest, holding: next.request.value ?? value)
        }
    }

    @Test func theRegisterCheckAgreesWithASearchThroughAllOrders() {
        var random = SeededGenerator(seed: 1)
        var verdicts: [Bool: Int] = [:]
        for _ in 0..<3_000 {
            let calls = (0..<6).map { index in
                let (start, choice) = (
                    Int.random(in: 0...9, using: &random) + index, Int.random(in: 0...7, using: &random)
                )
                let time = start...start + Int.random(in: 0...6, using: &random)
                if index < 3 {
                    return call(
                        time,
                        write: "v\(index + 1)",
                        choice == 0 ? .refused : choice < 3 ? .unknown : .acknowledged
                    )
                }
                return call(time, found: choice == 0 ? nil : "v\(choice % 3 + 1)")
            }
            let expected = isLinearizable(calls)
            verdicts[expected, default: 0] += 1
            #expect((register.breach(in: observation(calls)) == nil) == expected, "\(calls)")
        }
        #expect(verdicts.values.count { $0 > 300 } == 2)
    }

    @Test func twoSendersInOneTermAreFound() {
        let checker = OneSenderChecker(of: "APPEND", per: "data.term")
        var seen = Observation()
        #expect(checker.reasonNotChecked(in: seen) == "no message of type APPEND had the member data.term")
        seen.messages = [("node-1", 1), ("node-1", 1), ("node-2", 2)].map(append)
        #expect(checker.breach(in: seen) == nil && checker.reasonNotChecked(in: seen) == nil)
        seen.messages.append(append(from: "node-3", term: 2))
        #expect(checker.breach(in: seen)?.text == "node-2 and node-3 both send APPEND with data.term 2")
    }
}
