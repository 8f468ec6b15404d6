import Basics
import ControlAPI
import Testing

@testable import HuntModel

@Suite struct BreachTests {
    private func call(
        _ time: ClosedRange<Int>,
        write: String? = nil,
        found: String? = nil,
        _ outcome: History.Call.Outcome = .acknowledged,
        key: String = "k1"
    ) -> History.Call {
        let request = ClientRequest(at: time.lowerBound, value: write, key: key, node: .node(1))
        return History.Call(
            request,
            node: 1,
            time: .milliseconds(time.lowerBound) ... .milliseconds(time.upperBound),
            outcome,
            found: found
        )
    }

    private func history(_ calls: [History.Call]) -> History {
        var history = History()
        (history.calls, history.earlier) = (calls, ["v0"])
        return history
    }

    @Test func onlyAcknowledgedWritesHaveToBeEverywhere() {
        let history = history([
            call(0...1, write: "v1"), call(0...1, write: "v2", .unknown), call(0...1, write: "v3", .refused),
        ])
        #expect(Breach.ofAcknowledged(in: history, holdings: [["v1", "v2"], ["v1"]]) == nil)
        #expect(
            Breach.ofAcknowledged(in: history, holdings: [["v1"], []])?.text
                == "node-2 lacks v1, which node-1 had acknowledged"
        )
    }

    @Test func theValueFromBeforeTheStoryMustStay() {
        var history = history([call(0...1)])
        history.initial = "v0"
        #expect(
            Breach.ofAcknowledged(in: history, holdings: [["v0"], []])?.text
                == "node-2 has lost v0, which it had at the beginning"
        )
        #expect(Breach.ofRegister(in: history)?.kind == .register)
    }

    @Test func equalNodesMayDifferInOrderButNotInNumber() {
        #expect(Breach.ofEqual(in: History(), holdings: [["a", "b"], ["b", "a"]]) == nil)
        #expect(Breach.ofEqual(in: History(), holdings: [[], ["a"]])?.text == "node-2 has a, and node-1 has not")
        #expect(
            Breach.ofEqual(in: History(), holdings: [["a", "a"], ["a"]])?.text == "node-1 has a more often than node-2"
        )
    }

    @Test func aStaleReadIsNamedAndKeysAreApart() {
        let write = call(0...1, write: "v1")
        let breach = Breach.ofRegister(in: history([write, call(2...3, found: "v0")]))
        #expect(breach?.text == "node-1 answers a read with the initial value, although v1 had replaced it")
        #expect(Breach.ofRegister(in: history([write, call(2...3, key: "k2")])) == nil)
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
            #expect((Breach.ofRegister(in: history(calls)) == nil) == expected, "\(calls)")
        }
        #expect(verdicts.values.count { $0 > 300 } == 2)
    }

    @Test func twoSendersInOneTermAreFound() {
        let messages = [("node-1", 1), ("node-1", 1), ("node-2", 2), ("node-3", 2)].map { node, term in
            NodeMessage(
                cursor: 0,
                time: "",
                from: node,
                to: "",
                type: "APPEND",
                bytes: 0,
                text: #"POST / {"data":{"term":\#(term)}}"#
            )
        }
        #expect(Breach.ofOneSender(of: "APPEND", per: "data.term", in: messages.dropLast()) == nil)
        #expect(
            Breach.ofOneSender(of: "APPEND", per: "data.term", in: messages)?.text
                == "node-2 and node-3 both send APPEND with data.term 2"
        )
    }

    @Test func aLifeIsToldInTheOrderOfItsSteps() {
        var history = history([
            call(0...1, write: "v1"), call(1...2, write: "v2"), call(50...51, write: "v3", .unknown),
        ])
        let kill = Fault(kind: .kill, at: 0, length: 20, roles: [.receiver], trigger: .init())
        history.faults = [
            (
                ActiveFault(kill, leader: 1, message: HeldMessage(from: 1, to: 3, type: "COPY")),
                .milliseconds(5) ... .milliseconds(25)
            )
        ]
        #expect(
            history.sentences(namingKeys: false).map(\.text) == [
                "a client writes v1 and v2 to node-1, which acknowledges them",
                "while node-1's COPY to node-3 is on its way, node-3 is killed, and starts again after a moment",
                "node-3 starts again", "a client writes v3 to node-1, which does not acknowledge it",
            ]
        )
    }
}
