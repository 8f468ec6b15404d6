import Basics
import TestSupport
import Testing

@testable import HuntModel

/// Compares each checker with a search that tries everything, on seeded random histories.
@Suite struct BruteForceTests {
    private struct Dice {
        var random = SeededGenerator(seed: 1)

        mutating func number(_ range: ClosedRange<Int>) -> Int { Int.random(in: range, using: &random) }
        mutating func pick<Value>(_ values: [Value]) -> Value { values[number(0...values.count - 1)] }

        mutating func time(near start: Int) -> ClosedRange<Int> {
            let began = start + number(0...4)
            return began...began + number(0...7)
        }

        /// Returns writes of which a few have the same value.
        mutating func writes() -> [Call] {
            (1...number(1...4)).map { index in
                let outcome = pick([Outcome.acknowledged, .acknowledged, .unknown, .refused])
                return call(time(near: 3 * index), write: "v\(pick([index, index, index, 1]))", outcome)
            }
        }

        /// Returns what a node holds: mostly what it should.
        mutating func holding(after writes: [Call]) -> [String] {
            var values = writes.filter { $0.isAcknowledged || $0.outcome == .unknown && pick([true, false]) }
                .compactMap(\.value)
            switch number(0...9) {
            case 0: values.append("v\(number(1...5))")
            case 1: values = Array(values.dropFirst())
            case 2: values.reverse()
            default: break
            }
            return values
        }
    }

    private func compare(
        _ checker: any Checker,
        rounds: Int = 1_500,
        on draw: (inout Dice) -> (Observation, isRight: Bool)
    ) {
        var dice = Dice()
        var verdicts: [Bool: Int] = [:]
        for _ in 0..<rounds {
            let (seen, isRight) = draw(&dice)
            let breach = checker.verdict(on: seen).breach
            verdicts[isRight, default: 0] += 1
            let calls = seen.history.calls + seen.history.after
            guard (breach == nil) == isRight,
                breach.map({ !$0.witnesses.isEmpty && $0.witnesses.allSatisfy(calls.contains) }) ?? true
            else {
                Issue.record(
                    "\(breach?.text.plain ?? "no breach") in \(seen.history.json(keep: checker.name).text(.compact))"
                )
                return
            }
        }
        #expect(verdicts.values.count { $0 > rounds / 10 } == 2, "both verdicts have to be common: \(verdicts)")
    }

    /// Returns each choice of the writes that have had an effect.
    private func effects(of writes: [Call]) -> [[Call]] {
        writes.reduce([[]]) { choices, write in
            write.outcome == .refused ? choices : choices.map { $0 + [write] } + (write.isAcknowledged ? [] : choices)
        }
    }

    /// Returns whether some order of the calls explains their answers, and leaves the register as wanted.
    private func isLinearizable(_ calls: [Call], holding value: String?) -> Bool {
        let calls = calls.filter { $0.outcome != .refused && (!$0.isRead || $0.isAcknowledged) }
        guard let firstEnd = calls.filter({ $0.outcome != .unknown }).map(\.ended).min() else { return true }
        return calls.indices.contains { index in
            var rest = calls
            let next = rest.remove(at: index)
            let fits =
                switch next.operation {
                case .read, .transaction: next.found == value
                case .write: true
                case .cas(let from, _): (from == value) != (next.outcome == .mismatch)
                }
            return next.began <= firstEnd && fits
                && isLinearizable(rest, holding: next.outcome == .mismatch ? value : next.value ?? value)
        }
    }

    /// With 2 or 3 values they repeat all the time; with 6 seldom.
    @Test(arguments: [2, 3, 6])
    func register(values: Int) {
        compare(LinearizabilityChecker(), rounds: amount(quick: 800, full: 4_000)) { dice in
            var known = ["v0"]
            let calls = (0..<dice.number(3...8)).map { index in
                let (time, old, new) = (
                    dice.time(near: index), dice.pick(known.suffix(3)), "v\(dice.number(1...values))"
                )
                let outcome = dice.pick([
                    Outcome.acknowledged, .acknowledged, .acknowledged, .unknown, .unknown, .refused,
                ])
                switch dice.number(0...6) {
                case 0, 1, 2: return call(time, found: old)
                case 3: return call(time, write: new, from: old, .mismatch)
                case let choice:
                    known.append(new)
                    return call(time, write: new, from: choice == 4 ? old : nil, outcome)
                }
            }
            return (observation(calls, initial: "v0"), isLinearizable(calls, holding: "v0"))
        }
    }

    @Test func acknowledged() {
        compare(AcknowledgedChecker()) { dice in
            let writes = dice.writes()
            let holdings = (1...2).map { _ in dice.holding(after: writes) }
            // A set holds a value once that was written twice, and a list twice.
            let isRight = holdings.allSatisfy { held in
                effects(of: writes).map { $0.compactMap(\.value) }.contains { written in
                    Set(written) == Set(held) && held.counted.allSatisfy { $0.value <= written.counted[$0.key] ?? 0 }
                }
            }
            return (observation(writes, holding: holdings.map { $0.joined(separator: " ") }), isRight)
        }
    }

    @Test func acknowledgedWhereWritesReplace() {
        compare(AcknowledgedChecker()) { dice in
            let writes = dice.writes()
            let seen = observation(writes, holding: [dice.pick(["", "v1", "v2", "v3"])], habits: [.replacesValues])
            return (seen, isLinearizable(writes + seen.history.after, holding: nil))
        }
    }

    @Test(arguments: [false, true])
    func equal(isOrdered: Bool) {
        func orders(of values: [String]) -> [[String]] {
            values.reduce([[]]) { orders, value in
                orders.flatMap { order in (0...order.count).map { order[..<$0] + [value] + order[$0...] } }.map(
                    Array.init
                )
            }
        }
        compare(EqualChecker(isOrdered: isOrdered)) { dice in
            let writes = dice.writes()
            let holdings = (1...3).map { _ in dice.holding(after: writes) }
            let written = writes.filter(\.mayHaveWritten).compactMap(\.value).counted
            let isRight =
                holdings.allSatisfy((isOrdered ? [holdings[0]] : orders(of: holdings[0])).contains)
                && holdings[0].counted.allSatisfy { $0.value <= written[$0.key] ?? .max }
            return (observation(writes, holding: holdings.map { $0.joined(separator: " ") }), isRight)
        }
    }

    @Test func counter() {
        compare(CounterChecker()) { dice in
            let writes = dice.writes().map { call(0...1, write: dice.pick(["v1", "1", "-1"]), $0.outcome) }
            let counts = (1...dice.number(1...2)).map { _ in dice.number(-1...2) }
            let sums = effects(of: writes).map { $0.reduce(0) { $0 + ($1.value == "-1" ? -1 : 1) } }
            return (observation(writes, holding: counts.map(String.init)), counts.allSatisfy(sums.contains))
        }
    }

    @Test func unique() {
        compare(UniqueChecker()) { dice in
            let calls = dice.writes().map { call(0...1, write: "v1", found: "\(dice.number(1...3))", $0.outcome) }
            let ids = calls.filter(\.isAcknowledged).map(\.answer.values)
            let isRight = ids.indices.allSatisfy { one in ids.indices.allSatisfy { $0 == one || ids[$0] != ids[one] } }
            return (observation(calls), isRight)
        }
    }
}
