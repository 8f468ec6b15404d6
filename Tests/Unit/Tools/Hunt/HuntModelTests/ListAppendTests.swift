import ClusterConfig
import HuntStories
import Testing

@testable import HuntModel
@testable import HuntSearch

@Suite struct ListAppendTests {
    /// Reads transactions such as `x=1,2 y+3 | …`, in which `=` reads and `+` appends. They all overlap, unless `inTurn`.
    /// A word `refused` or `unknown` gives the outcome.
    private func history(_ text: String, inTurn: Bool = false) -> History {
        var history = History()
        history.calls = text.split(separator: "|").enumerated().map { place, text in
            let words = text.split(separator: " ").map(String.init)
            let parts = words.filter { Outcome(rawValue: $0) == nil }
            var answer = NodeAnswer(words.compactMap(Outcome.init).first ?? .acknowledged, "")
            answer.lists = parts.map { $0.contains("=") ? $0.dropFirst(2).split(separator: ",").map(String.init) : [] }
            let steps = parts.map {
                TransactionStep(key: String($0.prefix(1)), value: $0.contains("=") ? nil : String($0.dropFirst(2)))
            }
            let time = Duration.seconds(inTurn ? place : 0)
            return Call(.transaction(steps), key: steps[0].key, node: "node-1", time: time...time, answer)
        }
        return history
    }

    private func verdict(_ history: History, _ level: IsolationLevel = .strictSerializable) -> Verdict {
        ListAppendChecker(level: level).verdict(on: Observation(history))
    }

    @Test(arguments: [
        ("x+1 y+1 | x+2 y+2 | x=1,2 y=2,1", "dirty write (G0)", 2),
        ("x+1 refused | x=1", "dirty read (G1a)", 2),
        ("x+1 x+2 | x=1", "intermediate read (G1b)", 2),
        ("x+1 y=1 | y+1 x=1", "circular information flow (G1c)", 2),
        ("x+1 x=", "inconsistent transaction", 1),
        ("x=1 x+1", "inconsistent transaction", 1),
        ("x+1 | x+2 | x=1 | x=2", "contradictory reads", 2),
        ("x+1 | x=1,1", "doubled append", 2),
        ("x=1", "invented value", 1),
        ("x+1 x+2 | x=2", "lost or reordered append", 2),
        ("x= x+1 | x= x+2", "lost update (G-single)", 2),
        ("x= x+4 | x+1 | x+2 | x+3 | x=1,2,3,4", "lost update (G-single)", 2),
        ("x= x=1 | x+1", "non-repeatable read (G-single)", 2),
        ("x= x=1 x+2 | x+1", "lost update (G-single)", 2),
        ("x= y=1 | x+1 y+1 unknown", "read skew (G-single)", 2),
        ("x= y+1 z+1 | y= x+2 z+2", "read skew (G-single)", 2),
        ("x+1 | y+1 | x=1 y= | x= y=1", "long fork (G-nonadjacent)", 4),
        ("x= y+1 | y= z+1 | z= x+1 | a= b+1 | b= a+1", "write skew (G2-item)", 2),
    ])
    func anAnomalyHasItsNamesAndFewestTransactions(_ text: String, _ name: String, _ count: Int) throws {
        let breach = try #require(verdict(history(text)).breach)
        #expect(breach.text.plain.hasPrefix(name) && breach.witnesses.count == count, "\(breach.text.plain)")
    }

    @Test func eachStepOfACycleIsASentence() {
        #expect(
            verdict(history("x= y+1 | y= x+2")).breach?.anomaly?.sentences.map(\.plain) == [
                "transaction A at node-1 commits: read x = [], append 1 to y",
                "transaction B at node-1 commits: read y = [], append 2 to x",
                "A read x without 2, so A came before B", "B read y without 1, so B came before A",
            ]
        )
    }

    @Test func aCycleThatLooksLikeWriteSkewNamesTheSharedList() {
        #expect(
            verdict(history("x= y+1 | y= y+2 x+3")).breach?.anomaly?.sentences.last?.plain
                == "B read y without 1, so B came before A; both appended to that key, so they must not overlap"
        )
    }

    @Test func anUnknownOutcomeMayCommitLateOrNever() {
        #expect(verdict(history("x+1 unknown | y+1 unknown | x= y= | x=1 y=", inTurn: true)) == .kept)
        #expect(verdict(history("x+1 | x= | x=1", inTurn: true)).breach?.anomaly?.keptLevel == .serializable)
    }

    @Test func readUncommittedForbidsOnlyDirtyWrites() {
        #expect(verdict(history("x+1 refused | x=1 | x+2 x+3 | x=2"), .readUncommitted) == .kept)
        #expect(verdict(history("x+1 y+1 | x+2 y+2 | x=1,2 y=2,1"), .readUncommitted).breach != nil)
    }

    @Test func aValueThatWasAppendedTwiceLeavesNoVerdict() {
        #expect(verdict(history("x+1 | x+1 | x=1")) == .ambiguous(value: "1", key: "x"))
    }

    @Test func halfATransactionIsALossUnlessARemovedNodeMayHaveTakenIt() {
        var history = history("x+1 y+2 unknown | x=1 | y=", inTurn: true)
        history.after = [history.calls.removeLast()]
        #expect(verdict(history).breach?.property == .convergence && verdict(history).breach?.values == ["2"])
        history.removals = .seconds(2) ... .seconds(2)
        #expect(verdict(history).breach == nil && verdict(history) != .kept)
    }

    @Test func aNodeThatStaysBehindBreaksOnlyTheStrictLevel() {
        var history = history("x+1 | x= | x=1", inTurn: true)
        history.after = Array(history.calls[1...])
        history.calls.removeLast(2)
        #expect(verdict(history).breach?.anomaly?.keptLevel == .serializable)
    }

    @Test func aBreachShrinksToAStoryThatCanBeSaved() throws {
        let story = try Story(parsing: "nodes 1\n0ms txn random 7 at node-1 400 times and wait\n5ms kill for 1ms")
        let breach = try #require(verdict(history("x= z= y+1 | y= x+2 a+3")).breach)
        let guesses = story.transactionGuesses(from: breach, hasLeader: false)
        #expect(
            guesses[0].text(comments: [])
                == "nodes 1\n0ms txn read k1 append k2 at node-1 100 times\n0ms txn read k2 append k1 at node-1 100 times\n"
        )
        for story in guesses + [story] { #expect(try Story(parsing: story.text(comments: [])) == story) }
    }

    @Test func randomTransactionsRetireTheirKeysAndAvoidThoseOfTheStory() throws {
        var source = TransactionGenerator(for: try Story(parsing: "nodes 1\n0ms write v9990 at node-1 key k3"))
        let appends = (0..<500).flatMap { _ in source.next(.random(seed: 1)).steps(at: "") }.filter { !$0.isRead }
        #expect(appends.map(\.key).counted.values.max() == 16 && appends.allSatisfy { Notation.number(in: $0.key) > 3 })
        let values = appends.compactMap(\.value) + ["v9990", OwnWrite.warmUp.value(0)]
        #expect(Set(values).count == values.count)
    }
}
