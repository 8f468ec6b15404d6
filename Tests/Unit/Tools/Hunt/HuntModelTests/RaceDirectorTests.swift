import Supervision
import Testing

@testable import HuntModel
@testable import HuntStories

@Suite struct RaceDirectorTests {
    /// Stands in for the wire: holds messages as its traps do, and notes what happens.
    private struct Wire {
        var director: RaceDirector
        var log: [String] = []
        private var traps: [Int: (trap: RaceDirector.Trap, seen: Int)] = [:]
        private var held: [(text: String, traps: Set<Int>)] = []
        private var now = Duration.zero

        /// Begins a race among five nodes, of which node-5 leads.
        init(_ words: String, datagrams: Bool = false) throws {
            var fault = ActiveFault(try Story(parsing: "nodes 5\n0ms race \(words)").faults[0], leader: 5)
            fault.traffic = datagrams ? .datagrams : .connections
            director = RaceDirector(try #require(fault.fault.race), of: fault, leader: 5, nodes: Array(1...5))
            perform(director.begin(at: now))
        }

        mutating func send(_ type: String, from: NodeName, to receivers: NodeName...) {
            for to in receivers {
                now += .milliseconds(1)
                let matching = traps.filter { _, gate in
                    (gate.trap.from, gate.trap.to, gate.trap.type ?? type) == (from, to, type)
                }
                for id in matching.keys { traps[id]?.seen += 1 }
                held.append(
                    ("\(type) \(from.number)>\(to.number)", Set(matching.filter { $1.seen + 1 >= $1.trap.nth }.keys))
                )
                perform([])
                for id in matching.filter({ $1.seen + 1 == $1.trap.nth }).keys.sorted() {
                    perform(director.sprang(id, name: type, at: now))
                }
            }
        }

        mutating func wait() throws {
            now = try #require(director.deadline)
            perform(director.timedOut(at: now))
        }

        private mutating func perform(_ actions: [RaceDirector.Action]) {
            for action in actions {
                switch action {
                case .set(let trap): traps[trap.id] = (trap, 0)
                case .release(let id):
                    traps[id] = nil
                    for index in held.indices { held[index].traps.remove(id) }
                    deliver()
                case .restart(let node):
                    log.append("restart \(node.number)")
                    held.removeAll { $0.text.hasSuffix(">\(node.number)") }
                    perform(director.restarted(at: now))
                case .finish: log.append("finish")
                }
            }
            deliver()
        }

        private mutating func deliver() {
            log += held.filter(\.traps.isEmpty).map(\.text)
            held.removeAll(where: \.traps.isEmpty)
        }
    }

    @Test func aVoterRestartsBetweenTwoCandidates() throws {
        var wire = try Wire(
            "without leader for 1s on 1 VOTE then first to other-1 then restart other-1 then second to leader other-1"
        )
        wire.send("APPEND", from: 5, to: 1, 2)
        wire.send("VOTE", from: 3, to: 1, 2, 4, 5)
        wire.send("VOTE", from: 2, to: 1, 3, 4)
        wire.send("VOTED", from: 1, to: 3)
        wire.send("APPEND", from: 3, to: 1, 2, 4, 5)
        wire.send("VOTE", from: 2, to: 5)
        wire.send("VOTED", from: 5, to: 2)
        #expect(wire.log == ["VOTE 3>1", "VOTED 1>3", "restart 1", "APPEND 5>2", "VOTE 2>5", "VOTED 5>2"])
        wire.send("VOTE", from: 2, to: 1)
        try wire.wait()
        try wire.wait()
        #expect(wire.log.suffix(2) == ["VOTE 2>1", "finish"])
        let record = wire.director.end(at: .seconds(1))
        #expect(record.isComplete && record.passes.map(\.message.to) == [1, 5, 1])
    }

    @Test func aMoveWaitsForTheRetryAndPrefersANodeThatHasNotSent() throws {
        var wire = try Wire("for 1s on 2 VOTE then first to other-1")
        wire.send("VOTE", from: 4, to: 1, 2, 3)
        wire.send("VOTE", from: 1, to: 2)
        #expect(wire.log.isEmpty)
        wire.send("VOTE", from: 4, to: 1, 2, 3)
        #expect(wire.log == ["VOTE 4>2", "VOTE 4>2"])
    }

    @Test func aSenderThatTellsOnlyOneNodeGetsThatOne() throws {
        var wire = try Wire("for 1s on 1 PUSH then first to other-1")
        wire.send("PUSH", from: 1, to: 4)
        #expect(wire.log.isEmpty)
        try wire.wait()
        #expect(wire.log == ["PUSH 1>4"])
    }

    @Test(arguments: [true, false]) func onlyADatagramIsPassedAgainToANodeThatStarts(datagrams: Bool) throws {
        var wire = try Wire("for 1s on 1 VOTE then restart leader then first to leader", datagrams: datagrams)
        wire.send("VOTE", from: 1, to: 5)
        try wire.wait()
        wire.send("VOTE", from: 1, to: 5)
        #expect(wire.log == ["restart 5", "VOTE 1>5"] + (datagrams ? ["VOTE 1>5"] : []))
    }

    @Test func aRaceWithoutItsSecondSenderIsIncomplete() throws {
        var wire = try Wire("for 1s on 1 VOTE then first to second")
        wire.send("VOTE", from: 1, to: 2, 3)
        let record = wire.director.end(at: .seconds(1))
        #expect(record.hasHeld && !record.isComplete && wire.log.isEmpty)
    }
}
