import Basics
import ClusterConfig
import JSON
import TestSupport
import Testing

@testable import MaelstromModel

@Suite struct EnvelopeTests {
    private func envelope(_ line: String, firstID: Int = 0) throws(Mistake) -> Envelope {
        var (plan, tape) = (MaelstromPlan(.echo), JSONTape(limits: MaelstromLimits.json))
        plan.firstID = firstID
        return try Array(line.utf8).withUnsafeBufferPointer { bytes throws(Mistake) in
            try Envelope(UnsafeRawBufferPointer(bytes), plan, using: &tape)
        }
    }

    @Test func namesBecomeTheSupervisorsNumbers() throws {
        let line = #"{"body": {"type": "a"}, "dest": "n1", "src": "c12", "id": 3}"#
        let found = try envelope(line)
        #expect(found.source == .client(12) && found.destination == .node(2))
        #expect(String(decoding: Array(line.utf8)[found.body], as: UTF8.self) == #"{"type": "a"}"#)
        #expect(try envelope(line, firstID: 1).destination == .node(1))
        #expect(try envelope(line.replacing("n1", with: "lin-tso")).destination == .service(.timestamps))
    }

    @Test(arguments: ["n", "n-1", "n0", "x1", "n99999999999999999999", "", "node-1"])
    func otherNamesAreNobody(name: String) {
        let mistake = #expect(throws: Mistake.self) {
            try envelope(#"{"src": "n1", "dest": "\#(name)", "body": {}}"#, firstID: 1)
        }
        #expect(mistake?.problem.contains("`dest` is not a known node") == true)
    }

    @Test func whatIsWrittenIsReadBack() throws {
        var line: [UInt8] = []
        Array("{}".utf8).withUnsafeBytes {
            MaelstromPlan(.echo).write($0, numbered: 7, from: .service(.sequential), to: .node(1), into: &line)
        }
        #expect(String(decoding: line, as: UTF8.self) == #"{"id":7,"src":"seq-kv","dest":"n0","body":{}}"# + "\n")
    }

    @Test(arguments: [(MaelstromPlan.Distribution.constant, 0.0), (.uniform, 0.0), (.exponential, 0.135)])
    func latenciesHaveTheirMeanAndTheirTail(distribution: MaelstromPlan.Distribution, beyondTwiceTheMean: Double) {
        var (plan, random) = (MaelstromPlan(.echo), SeededGenerator(seed: 1))
        (plan.latency, plan.distribution) = (.seconds(1), distribution)
        let draws = (0..<20_000).map { _ in plan.drawLatency(using: &random).seconds }
        #expect(abs(draws.reduce(0, +) / 20_000 - 1) < 0.03)
        #expect(abs(Double(draws.count { $0 > 2 }) / 20_000 - beyondTwiceTheMean) < 0.01)
    }
}

@Suite struct GreetingTests {
    @Test func aBroadcastNodeGetsInitAndThenItsTopology() throws {
        var greeting = Greeting(of: 2, among: [1, 2], MaelstromPlan(.broadcast))
        #expect(greeting.request == ["type": "init", "node_id": "n1", "node_ids": ["n0", "n1"], "msg_id": 1])
        #expect(try greeting.received(["type": "gossip"]) == false)
        #expect(try greeting.received(["type": "init_ok", "in_reply_to": 1]))
        #expect(greeting.request == ["type": "topology", "topology": ["n0": ["n1"], "n1": ["n0"]], "msg_id": 2])
        #expect(try greeting.received(["type": "topology_ok", "in_reply_to": 2]) && greeting.request == nil)
    }

    @Test func theGridIsFilledRowByRow() {
        #expect(
            (0..<5).map { MaelstromPlan.Topology.grid.neighbours(of: $0, among: 5) } == [
                [3, 1], [4, 2, 0], [1], [0, 4], [1, 3],
            ]
        )
        #expect(MaelstromPlan.Topology.tree3.neighbours(of: 1, among: 6) == [0, 4, 5])
    }

    @Test(arguments: MaelstromPlan.Topology.allCases)
    func everyTopologyIsMutualAndConnected(topology: MaelstromPlan.Topology) {
        for count in 1...30 {
            let all = (0..<count).map { topology.neighbours(of: $0, among: count) }
            #expect(
                all.indices.allSatisfy { place in all[place].allSatisfy { $0 != place && all[$0].contains(place) } }
            )
            #expect(
                (0..<count).reduce(Set([0])) { reached, _ in reached.union(reached.flatMap { all[$0] }) }.count == count
            )
        }
    }
}

@Suite struct ServiceTests {
    private let read: JSONValue = ["type": "read", "key": "k"]

    private func write(_ value: Int) -> JSONValue {
        ["type": "write", "key": "k", "value": .number(JSONNumber(value))]
    }

    @Test func compareAndSetComparesValuesNotTexts() {
        var services = Services(seed: 1)
        func code(_ body: JSONValue) -> JSONValue? { services.answer(body, to: .linearizable, from: .node(1))["code"] }
        #expect(code(read) == 20 && code(["type": "cas", "key": "k", "from": 1, "to": 2]) == 20)
        #expect(
            code(["type": "cas", "key": "k", "from": 1, "to": ["a": 1, "b": 2], "create_if_not_exists": true]) == nil
        )
        #expect(code(["type": "cas", "key": "k", "from": 1, "to": 2, "create_if_not_exists": true]) == 22)
        #expect(code(["type": "cas", "key": "k", "from": ["b": 2, "a": 1], "to": 3]) == nil)
        #expect(code(["type": "ts"]) == 10)
        #expect(
            services.answer(["type": "read", "key": "k", "msg_id": "x"], to: .linearizable, from: .node(2)) == [
                "type": "read_ok", "value": 3, "in_reply_to": "x",
            ]
        )
    }

    @Test(arguments: seeds(quick: 3, full: 20))
    func sequentialReadsAreStaleButNeverGoBack(seed: UInt64) {
        var services = Services(seed: seed)
        for value in 1...2_000 { _ = services.answer(write(value), to: .sequential, from: .node(1)) }
        #expect(services.answer(read, to: .sequential, from: .node(1))["value"] == 2_000 && services.staleAnswers == 0)
        let seen = (0..<100).map { _ in services.answer(read, to: .sequential, from: .node(2))["value"]?.integer ?? 0 }
        #expect(seen == seen.sorted() && seen[0] >= 1_000 && seen.last == 2_000)
        #expect(services.staleAnswers == seen.count { $0 < 2_000 } && services.staleAnswers > 0)
        _ = services.answer(["type": "write", "key": "other", "value": 1], to: .sequential, from: .node(3))
        #expect(services.answer(read, to: .sequential, from: .node(3))["value"] == 2_000)
    }

    @Test func theReplicasOfLastWriteWinsDifferAndThenAgree() {
        var services = Services(seed: 1)
        let answers = (1...50).map { value in
            _ = services.answer(write(value), to: .lastWriteWins, from: .node(1))
            return services.answer(read, to: .lastWriteWins, from: .node(1))["value"]?.integer
        }
        #expect(answers != Array(1...50))
        let later = (0..<100).map { _ in services.answer(read, to: .lastWriteWins, from: .node(1))["value"] }
        #expect(later.suffix(50).allSatisfy { $0 == 50 })
    }

    @Test func timestampsRise() {
        var services = Services(seed: 1)
        #expect((1...3).map { services.answer(["type": "ts"], to: .timestamps, from: .node($0))["ts"] } == [0, 1, 2])
    }
}
