import Basics
import ClusterConfig
import JSON
import MaelstromModel
import Testing

@testable import HuntModel

/// Makes calls of a workload from the bodies of their messages, one after the other.
private struct Script {
    let workload: any MaelstromWorkload
    var history = History()
    private var time = Duration.zero

    init(_ kind: MaelstromPlan.Workload, _ isolation: IsolationLevel = .readCommitted) {
        var plan = MaelstromPlan(kind)
        plan.isolation = isolation
        workload = plan.makeWorkload(.plain)
    }

    var breach: Breach? { workload.checker.verdict(on: Observation(history)).breach }

    mutating func call(_ request: Request, _ replies: [JSONValue], node: String = "n0", isFinal: Bool = false) throws {
        var conversation = Conversation(request, workload)
        let answer =
            try replies.compactMap { try conversation.replied($0) }.last
            ?? conversation.failed("no reply", mayHaveArrived: true)
        time += .milliseconds(2)
        var call = Call(request.operation, key: request.key, node: node, time: time...time + .milliseconds(1), answer)
        call.client = 0
        if isFinal { history.after.append(call) } else { history.calls.append(call) }
    }

    /// - Parameter steps: as they are answered. A read is asked without its value.
    mutating func transaction(_ steps: JSONValue, node: String = "n0", isFinal: Bool = false) throws {
        let asked = (steps.array ?? []).map { $0.array?[0] == "r" ? ["r", $0.array?[1] ?? nil, nil] : $0 }
        let request = Request(operation: isFinal ? .read : .write("txn"), body: ["type": "txn", "txn": .array(asked)])
        try call(request, [["type": "txn_ok", "txn": steps]], node: node, isFinal: isFinal)
    }

    mutating func send(_ message: Int, offset: Int) throws {
        try call(
            workload.request(for: .write("\(message)"), key: "1"),
            [["type": "send_ok", "offset": .integer(offset)]]
        )
    }

    mutating func readLog(_ entries: JSONValue) throws {
        let pages: [JSONValue] = [["type": "poll_ok", "msgs": ["1": entries]], ["type": "poll_ok", "msgs": [:]]]
        try call(workload.request(for: .read, key: "1"), entries == [] ? [pages[1]] : pages, isFinal: true)
    }
}

@Suite struct ReplyTests {
    @Test(arguments: [
        (1, Outcome.refused), (14, .refused), (30, .refused), (0, .unknown), (13, .unknown), (1_000, .unknown),
    ])
    func onlySomeErrorsSayThatNothingHasHappened(code: Int, outcome: Outcome) throws {
        var script = Script(.broadcast)
        try script.call(
            script.workload.request(for: .write("1"), key: "k1"),
            [["type": "error", "code": .integer(code)]]
        )
        #expect(script.history.calls.map(\.outcome) == [outcome])
    }

    @Test func anEmptyListMayBeNullAndANumberMayHaveAFraction() throws {
        var script = Script(.broadcast)
        for messages in ["null", "[5.0, 6]"] {
            try script.call(
                script.workload.request(for: .read, key: "k1"),
                [["type": "read_ok", "messages": try JSONValue(parsing: messages)]]
            )
        }
        #expect(script.history.calls.map(\.answer.values) == [[], ["5", "6"]])
    }

    @Test(arguments: [["1": [[1]]], ["1": [["a", 1]]], [1], nil] as [JSONValue])
    func aPollOfAnotherShapeIsAMistake(messages: JSONValue) {
        var script = Script(.kafka)
        #expect(throws: Mistake.self) {
            try script.call(script.workload.request(for: .read, key: "1"), [["type": "poll_ok", "msgs": messages]])
        }
    }

    @Test(arguments: [false, true])
    func aFalseErrorOfARegisterBreaksOnlyOurRule(isFinal: Bool) throws {
        var script = Script(.linKV)
        try script.call(script.workload.request(for: .write("1"), key: "0"), [["type": "write_ok"]])
        try script.call(
            script.workload.request(for: .read, key: "0"),
            [["type": "error", "code": 20]],
            isFinal: isFinal
        )
        let breach = try #require(script.breach)
        #expect(script.workload.leniency(toward: breach, in: script.history) != nil)
    }

    @Test(arguments: [(0, false), (2, true), (3, false)])
    func aRefusedAdditionExcusesOnlyWhatItExplains(count: Int, isOurs: Bool) throws {
        var script = Script(.gCounter)
        let add = script.workload.request(for: .write("v1"), key: "k1")
        try script.call(add, [["type": "add_ok"]])
        try script.call(add, [["type": "error", "code": 11]])
        try script.call(
            script.workload.request(for: .read, key: "k1"),
            [["type": "read_ok", "value": .integer(count)]],
            isFinal: true
        )
        let breach = script.workload.comparedWithMaelstrom(try #require(script.breach), in: script.history)
        #expect((breach.leniency != nil) == isOurs)
    }

    @Test(arguments: [("answers", true), ("writes", true), ("one_sender", false)])
    func otherPromisesOfAHuntAreOursOrTheUsers(promise: String, isOurs: Bool) {
        let breach = Script(.linKV).workload.comparedWithMaelstrom(Breach(of: promise, .safety, ""), in: History())
        #expect((breach.leniency != nil) == isOurs)
    }

    @Test(arguments: -1...10)
    func aCounterHoldsTheAcknowledgedSumAndSomeOfTheOthers(count: Int) throws {
        var script = Script(.gCounter)
        let add = { (delta: Int) in
            Request(operation: .write("\(delta)"), body: ["type": "add", "delta": .integer(delta)])
        }
        try script.call(add(2), [["type": "add_ok"]])
        for delta in [3, 4] { try script.call(add(delta), []) }
        try script.call(
            script.workload.request(for: .read, key: "k1"),
            [["type": "read_ok", "value": .integer(count)]],
            isFinal: true
        )
        #expect((script.breach == nil) == [2, 5, 6, 9].contains(count))
    }
}

@Suite struct LogCheckerTests {
    @Test(
        arguments: [
            ([[5, 1], [9, 2]], nil), ([[5, 1]], "no node returns the message 2"), ([[9, 2]], "which has the value 1"),
            ([[5, 2]], "has the value 2 at offset 5"),
            ([[5, 1], [9, 2], [10, 3]], "no client has sent"),
            ([[5, 1], [9, 2], [10, 1]], "reported it at offset 5 as well"),
            ([[9, 2], [5, 1]], "after offset 9"), ([], "2 of 2 acknowledged messages are missing"),
        ] as [(JSONValue, String?)]
    )
    func aLogIsComparedWithItsSends(entries: JSONValue, words: String?) throws {
        var script = Script(.kafka)
        try script.send(1, offset: 5)
        try script.send(2, offset: 9)
        try script.readLog(entries)
        #expect(words.map { script.breach?.text.plain.contains($0) == true } ?? (script.breach == nil))
    }

    @Test func aClientsLaterMessageHasTheHigherOffset() throws {
        var script = Script(.kafka)
        try script.send(1, offset: 9)
        try script.send(2, offset: 5)
        #expect(script.breach?.text.plain.contains("before the same client's earlier message") == true)
    }

    @Test func aMessageThatWasSentTwiceIsNotCalledDoubled() throws {
        var script = Script(.kafka)
        try script.send(7, offset: 0)
        try script.send(7, offset: 1)
        #expect(script.workload.checker.verdict(on: Observation(script.history)) == .ambiguous(value: "7", key: "1"))
    }

    @Test func aMessageWithoutAFinalReadIsNotCalledKept() throws {
        var script = Script(.kafka)
        try script.send(1, offset: 0)
        #expect(
            script.workload.checker.verdict(on: Observation(script.history))
                == .unknown("no poll follows the send of the message 1 to key 1")
        )
    }
}

@Suite struct IsolationTests {
    @Test func aValueThatWasWrittenTwiceNamesNoWriter() throws {
        var script = Script(.transactions)
        try script.transaction([["w", 1, 7]])
        try script.transaction([["r", 1, 7], ["w", 1, 8]])
        try script.transaction([["r", 1, 8], ["w", 1, 7]])
        #expect(script.workload.checker.verdict(on: Observation(script.history)) == .ambiguous(value: "7", key: "1"))
    }

    @Test(arguments: [nil, 7] as [JSONValue])
    func aWrittenKeyKeepsAValueAtSomeNode(atOtherNode: JSONValue) throws {
        var script = Script(.transactions)
        try script.transaction([["w", 1, 7], ["r", 1, 7]])
        try script.transaction([["r", 1, nil]], isFinal: true)
        try script.transaction([["r", 1, atOtherNode]], node: "n1", isFinal: true)
        let loss = "no node has a value for key 1, although n0 had acknowledged a write of the value 7"
        #expect(script.breach?.text.plain == (atOtherNode == .null ? loss : nil))
    }

    @Test func readsThatFindNothingProveNothing() throws {
        var script = Script(.transactions)
        try script.transaction([["r", 1, nil], ["w", 1, 7]])
        let verdict = script.workload.checker.verdict(on: Observation(script.history))
        #expect(verdict == .unknown("no read has returned a value"))
    }

    private func anomaly(_ transactions: [JSONValue], final: JSONValue? = nil, _ isolation: IsolationLevel)
        throws -> String?
    {
        var script = Script(.transactions, isolation)
        for steps in transactions { try script.transaction(steps) }
        if let final { try script.transaction(final, isFinal: true) }
        return script.breach.map { String($0.text.plain.split(separator: " ").last?.prefix { $0 != ")" } ?? "") }
    }

    @Test func eachLevelForbidsItsAnomalies() throws {
        let cases: [(transactions: [JSONValue], uncommitted: String?, committed: String?)] = [
            ([[["w", 1, 1], ["r", 2, 1], ["w", 2, 2]], [["w", 2, 1], ["r", 1, 1], ["w", 1, 2]]], "G0", "G0"),
            ([[["w", 1, 1], ["w", 1, 2]], [["r", 1, 1]]], nil, "G1b"),
            ([[["w", 1, 1], ["r", 2, 1]], [["w", 2, 1], ["r", 1, 1]]], nil, "G1c"),
            // A transaction may read its own first write, and a lost update is allowed.
            (
                [
                    [["w", 1, 1], ["r", 1, 1], ["w", 1, 2]], [["r", 1, 2], ["w", 1, 3]], [["r", 1, 2], ["w", 1, 4]],
                ], nil, nil
            ),
        ]
        for (transactions, uncommitted, committed) in cases {
            #expect(try anomaly(transactions, .readUncommitted) == uncommitted)
            #expect(try anomaly(transactions, .readCommitted) == committed)
        }
    }

    @Test(arguments: [(1, 1), (2, 2), (1, 2), (2, 1)])
    func theValuesThatStayComeFromOneOrder(first: Int, second: Int) throws {
        let writes: [JSONValue] = [[["w", 1, 1], ["w", 2, 1]], [["w", 1, 2], ["w", 2, 2]]]
        let found = try anomaly(
            writes,
            final: [["r", 1, .integer(first)], ["r", 2, .integer(second)]],
            .readUncommitted
        )
        #expect(found == (first == second ? nil : "G0"))
    }

    @Test func cyclesAgreeWithTheTransitiveClosure() {
        var random = SeededGenerator(seed: 1)
        for _ in 0..<2_000 {
            var graph = DependencyGraph(count: 6)
            var reaches = Array(repeating: Set<Int>(), count: 6)
            for _ in 0..<Int.random(in: 0...9, using: &random) {
                let (from, to) = (Int.random(in: 0..<6, using: &random), Int.random(in: 0..<6, using: &random))
                graph.add(from: from, to: to, key: "k")
                if from != to { reaches[from].insert(to) }
            }
            let direct = reaches
            for _ in 0..<6 { reaches = reaches.map { $0.union($0.flatMap { direct[$0] }) } }
            let cycle = graph.cycle()
            #expect((cycle != nil) == reaches.indices.contains { reaches[$0].contains($0) })
            guard let cycle else { continue }
            #expect(
                cycle.map(\.to) == cycle.dropFirst().map(\.from) + [cycle[0].from]
                    && cycle.allSatisfy { direct[$0.from].contains($0.to) }
            )
        }
    }
}

@Suite struct TestFigureTests {
    @Test func aValueIsStableFromTheStartOfTheLastReadWithoutIt() {
        var latencies = StableLatencies()
        func call(_ operation: ClientOperation, _ time: ClosedRange<Int>, _ values: [String] = []) {
            latencies.asked(operation)
            let period = Duration.milliseconds(time.lowerBound)...Duration.milliseconds(time.upperBound)
            latencies.saw(
                Call(operation, key: "k1", node: "n0", time: period, NodeAnswer(.acknowledged, "", values: values))
            )
        }
        call(.write("0"), 0...10)
        call(.read, 20...25, ["0"])
        call(.read, 40...90)
        call(.write("1"), 91...95)
        call(.write("2"), 96...97)
        call(.read, 100...101, ["0", "1"])
        #expect(latencies.sorted == [.zero, .milliseconds(30)])
    }

    @Test(arguments: 1...20 as ClosedRange<UInt64>)
    func faultsOfOneKindAlternateAndEndInTime(seed: UInt64) {
        var nemesis = Nemesis()
        (nemesis.kinds, nemesis.interval) = ([.partition], .seconds(2))
        let story = nemesis.story(nodes: 5, until: .seconds(20), seed: seed)
        #expect(
            story == nemesis.story(nodes: 5, until: .seconds(20), seed: seed) && story.end <= 20_000
                && story.faults.count > 1
        )
        #expect(
            zip(story.faults, story.faults.dropFirst()).allSatisfy {
                $0.at + $0.length < $1.at && (1...2).contains($0.titles.count)
            }
        )
        #expect(nemesis.story(nodes: 1, until: .seconds(20), seed: seed).faults.isEmpty)
    }
}
