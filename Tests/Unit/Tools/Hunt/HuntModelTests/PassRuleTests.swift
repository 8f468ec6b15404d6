import Basics
import Supervision
import Testing

@testable import HuntModel
@testable import HuntStories

@Suite struct PassRuleTests {
    private func result(_ crashes: PassRule.Crashes, _ blame: ExitBlame) -> String {
        var facts = PassRule.Facts()
        facts.exits = [(blame, "an exit")]
        return switch PassRule(crashes: crashes).result(of: facts) {
        case .passed: "passed"
        case .crashed: "crashed"
        case .unknown: "unknown"
        }
    }

    @Test func aBugFailsAndAnErrorLeavesTheResultUnknown() {
        let blames: [ExitBlame] = [.bug, .error, .nothing]
        #expect(blames.map { result(.usual, $0) } == ["crashed", "unknown", "passed"])
        #expect(blames.map { result(.allowed, $0) } == ["passed", "passed", "passed"])
        #expect(blames.map { result(.forbidden, $0) } == ["crashed", "crashed", "crashed"])
    }

    @Test func aCrashThatMayHaveGoneUnnoticedLeavesTheResultUnknown() {
        var facts = PassRule.Facts()
        facts.unsearched = [Doubt("a log was too long")]
        #expect(PassRule().result(of: facts) == .unknown(facts.unsearched))
        #expect(PassRule(crashes: .allowed).result(of: facts) == .passed)
    }

    @Test func theExitStatusTellsWhoIsToBlame() {
        let signals: [Int32] = [11, 6, 13, 14, 9, 15]
        let expected: [ExitBlame] = [.bug, .bug, .bug, .error, .unclear, .unclear]
        #expect(signals.map { ExitBlame(.signal(Signal(rawValue: $0))) } == expected)
        #expect(signals.map { ExitBlame(.code(128 + $0)) } == expected)
        #expect([0, 1, 255].map { ExitBlame(.code($0)) } == [.unclear, .error, .error])
    }

    @Test func eachUncheckedPartHasToBeDeclared() {
        var facts = PassRule.Facts()
        facts.unchecked = [.followers: "no reads", .duplicates: "repeats"]
        var rule = PassRule()
        #expect(rule.result(of: facts).doubts.map(\.reason) == ["no reads", "repeats"])
        rule.unchecked = [.followers]
        let advice = rule.result(of: facts).doubts.compactMap(\.advice?.plain)
        #expect(advice.count == 1 && advice[0].hasSuffix("unchecked: [followers, duplicates]"))
        rule.unchecked.insert(.duplicates)
        #expect(rule.result(of: facts) == .passed)
        facts.gaps = [Doubt("no fault has happened")]
        #expect(rule.result(of: facts) == .unknown(facts.gaps))
    }

    @Test(arguments: [(10, 10, 3), (1, 1, 13), (2, 10, 37), (1, 10, 95), (0, 0, 100), (0, 1, 199)])
    func aRareStoryNeedsMoreLives(breaches: Int, lives: Int, needed: Int) {
        #expect(StoryMemory.Rate(breaches: breaches, of: lives).livesNeeded == needed)
    }

    @Test func aLuckyRepetitionDoesNotMakeARareBugCommon() {
        var memory = StoryMemory()
        memory.note(.init(breaches: 2, of: 13))
        memory.note(.init(breaches: 3, of: 10))
        #expect(memory.rate == .init(breaches: 5, of: 23))
        memory.note(.init(breaches: 1, of: 30))
        #expect(memory.rate == .init(breaches: 1, of: 30))
    }

    @Test(arguments: ["\n", "\r\n"]) func theMemoryLeavesTheOtherLinesAsTheyAre(ending: String) throws {
        let own = ["# seen by Ann", "nodes  3", "", "0ms read at node-2 key k2 for 500ms # late"]
        var memory = StoryMemory()
        memory.rate = .init(breaches: 2, of: 10)
        memory.settle = .seconds(23)
        memory.unrecoveredBuild = "5f0c2a91"
        let text = memory.written(into: (own + ["seen 1 of 1 times"]).joined(separator: ending))
        let added = ["seen 2 of 10 times", "settle 23s", "no recovery in build 5f0c2a91", ""]
        #expect(text == (own + added).joined(separator: ending))
        #expect(try StoryMemory(parsing: text) == memory)
        #expect(try Story(parsing: text).text(comments: []) == "nodes 3\n0ms read at node-2 key k2 for 500ms\n")
    }

    @Test(arguments: ["seen 3 of 2 times", "seen -1 of 5 times", "seen 1 of 2", "settle soon", "no way"])
    func aDamagedMemoryIsRefused(line: String) {
        #expect(throws: StoryError.self) { try StoryMemory(parsing: "nodes 1\n\(line)") }
    }

    @Test func theHuntsOwnBacklogAccusesNobody() {
        var waits = Waits(settle: .seconds(10))
        func suffice(change: Int, progress: Int, healing: Int) -> Bool {
            waits.suffice(
                for: .convergence,
                sinceChange: .seconds(change),
                sinceProgress: .seconds(progress),
                sinceHealing: .seconds(healing)
            )
        }
        #expect(!suffice(change: 2, progress: 2, healing: 400))
        #expect(suffice(change: 2, progress: 31, healing: 400))
        waits.backlog = .seconds(20)
        #expect(!suffice(change: 29, progress: 29, healing: 29))
        #expect(suffice(change: 31, progress: 31, healing: 31))
    }
}
