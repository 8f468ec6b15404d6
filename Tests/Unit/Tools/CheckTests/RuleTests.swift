import Basics
import Check
import Supervision
import Testing

@Suite("The rules of check")
struct RuleTests {
    @Test func rulesAreNumberedFromOneAndNeedOnlyEarlierChecks() {
        #expect(Rule.all.map(\.number) == Array(1...Rule.all.count))
        #expect(Rule.all.filter { $0.topic == .course }.count == 10)
        for rule in Rule.all {
            #expect(!rule.needs.contains(rule.number))
            let later = rule.needs.filter { $0 > rule.number && !Rule.running.contains($0) }
            #expect(later.isEmpty, "rule \(rule.number)")
        }
    }

    @Test func aRuleIsSkippedIfOneThatItNeedsIsBroken() {
        let broken = RuleVerdict(Rule.all[4], .broken(Finding(expected: "")))
        #expect(Rule.all[5].obstacle([broken]) == "needs rule 5")
        #expect(Rule.all[5].obstacle([RuleVerdict(Rule.all[4], .kept)]) == nil)
        #expect(Rule.all[20].obstacle([broken]) == nil)
    }

    @Test func aNodeThatKeepsCrashingIsJudgedOnlyByItsFile() {
        var finding = Finding(expected: "")
        finding.isFatal = true
        let broken = RuleVerdict(Rule.all[4], .broken(finding))
        #expect(Rule.all[20].obstacle([broken]) == "needs rule 5")
        #expect(Rule.all[0].obstacle([broken]) == nil)
    }

    @Test func eachCrashIsShownOnce() {
        func verdict(_ error: String, line: Int, after earlier: RuleVerdict...) -> RuleVerdict {
            var finding = Finding(expected: "")
            finding.crash = CrashReason(log: [error, "    at dial (/lab/index.js:\(line):3)"])
            return RuleVerdict(Rule.all[16 + earlier.count], finding, after: earlier)
        }
        let first = verdict("Error: port 4001", line: 7)
        #expect(verdict("Error: port 4002", line: 7, after: first).outcome == .skipped("needs rule 17"))
        #expect(verdict("Error: port 4001", line: 8, after: first).isBroken)
        #expect(verdict("Error: no data", line: 7, after: first).isBroken)
        #expect(verdict("no error", line: 7, after: verdict("no error", line: 7)).isBroken)
    }
}
