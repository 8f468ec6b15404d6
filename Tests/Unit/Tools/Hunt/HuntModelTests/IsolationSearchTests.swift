import Basics
import ClusterConfig
import TestSupport
import Testing

@testable import HuntModel

/// Compares the checker with a database that tries every order of commits, and knows nothing of graphs.
@Suite struct IsolationSearchTests {
    private typealias State = [String: [String]]

    @Test(arguments: IsolationLevel.allCases.dropFirst())
    func theCheckerAgreesWithTheSearch(_ level: IsolationLevel) {
        var counts: [Bool: Int] = [:]
        for seed in seeds(quick: 700, full: 30_000) {
            var history = History()
            history.calls = Self.transactions(seed: seed)
            let breach = ListAppendChecker(level: level).verdict(on: Observation(history)).breach
            let isPossible = Self.canRun(history.calls, after: [[:]], level)
            counts[isPossible, default: 0] += 1
            #expect(isPossible == (breach == nil), "seed \(seed): \(history.calls.map(\.stepList.text))")
            guard let anomaly = breach?.anomaly else { continue }
            let kept = IsolationLevel.allCases.last {
                $0 >= .readCommitted && $0 < level && Self.canRun(history.calls, after: [[:]], $0)
            }
            #expect(anomaly.keptLevel == kept, "seed \(seed)")
        }
        #expect(counts.count == 2 && counts.values.allSatisfy { $0 > 50 })
    }

    /// Returns whether the transactions can commit in some order, after those that have led through these states.
    private static func canRun(_ calls: [Call], after states: [State], _ level: IsolationLevel) -> Bool {
        guard calls.contains(where: \.isAcknowledged) else { return true }
        return calls.indices.contains { index in
            var rest = calls
            let next = rest.remove(at: index)
            let isEarly = level == .strictSerializable && rest.contains { $0.isAcknowledged && $0.ended < next.began }
            guard next.outcome != .refused, !isEarly, !next.isAcknowledged || hasItsReads(next, states, level) else {
                return false
            }
            return canRun(rest, after: states + [run(next.steps, on: states[states.count - 1]).state], level)
        }
    }

    private static func hasItsReads(_ call: Call, _ states: [State], _ level: IsolationLevel) -> Bool {
        /// The states since which nobody has changed what these steps append to.
        func snapshots(for steps: [TransactionStep]) -> [State] {
            states.filter { state in steps.allSatisfy { $0.isRead || state[$0.key] == states.last?[$0.key] } }
        }
        if level >= .serializable { return run(call.steps, on: states[states.count - 1]).lists == call.lists }
        if level == .snapshotIsolation {
            return snapshots(for: call.steps).contains { run(call.steps, on: $0).lists == call.lists }
        }
        return call.steps.indices.allSatisfy { place in
            let steps = call.steps[...place].filter { $0.key == call.steps[place].key }
            return snapshots(for: steps).contains { run(steps, on: $0).lists.last == call.lists[place] }
        }
    }

    private static func run(_ steps: [TransactionStep], on before: State) -> (state: State, lists: [[String]]) {
        var state = before
        let lists = steps.map { step -> [String] in
            guard let value = step.value else { return state[step.key] ?? [] }
            state[step.key, default: []].append(value)
            return []
        }
        return (state, lists)
    }

    /// Returns the transactions of a database that reads from the wrong moment now and then, and rarely damages a list.
    private static func transactions(seed: UInt64) -> [Call] {
        var random = SeededGenerator(seed: seed)
        func number(_ range: ClosedRange<Int>) -> Int { Int.random(in: range, using: &random) }
        let plans = (0..<number(2...5)).map { index in
            (0..<number(1...3)).map {
                TransactionStep(key: "k\(number(1...3))", value: number(0...1) == 0 ? nil : "v\(index)\($0)")
            }
        }
        let states = plans.reduce([State()]) { $0 + [run($1, on: $0[$0.count - 1]).state] }
        return plans.enumerated().map { index, steps in
            let snapshot = number(0...index)
            var answer = NodeAnswer([.refused, .unknown, .unknown, .acknowledged][min(3, number(0...15))], "")
            answer.lists = steps.indices.map { place in
                var list = run(steps, on: states[number(0...5) == 0 ? number(0...plans.count) : snapshot]).lists[place]
                if number(0...20) == 0 { list = Array(list.shuffled(using: &random).dropLast(number(0...1))) }
                return list
            }
            let began = index + number(0...3)
            let time = Duration.seconds(began)...Duration.seconds(began + number(0...3))
            return Call(.transaction(steps), key: "", node: "node-1", time: time, answer)
        }
    }
}
