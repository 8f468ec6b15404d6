import JSON
import Testing

@testable import CommandKit
@testable import Check

@Suite("The report of check")
struct CheckReportTests {
    private static let finding = Finding(
        sent: [#"{"type":"HANDSHAKE","data":["ws://localhost:40001"]}"#],
        expected: "a connection to ws://localhost:40001",
        log: ["Error: no such luck"]
    )

    private let report = CheckReport(
        subject: "node index.js",
        verdicts: [
            RuleVerdict(Rule.all[3], .kept), RuleVerdict(Rule.all[4], .broken(finding)),
            RuleVerdict(Rule.all[10], .skipped("needs rule 5")),
        ],
        duration: .milliseconds(1_500)
    )

    @Test func aBrokenRuleShowsItsFindingTheLogAndAHint() {
        #expect(
            report.text(Style(hasColours: false)) == """
                The course
                  ✓  4  node-3 accepts a connection
                  ✗  5  dials a new address, and sends it a HANDSHAKE

                Links
                  – 11  never dials itself: needs rule 5

                ✗ 5  dials a new address, and sends it a HANDSHAKE
                  sent        {"type":"HANDSHAKE","data":["ws://localhost:40001"]}
                  expected    a connection to ws://localhost:40001
                  got         nothing
                  node's log  Error: no such luck
                  hint        Dial every address in a HANDSHAKE. Send your own HANDSHAKE once the connection is open.

                node index.js: 1 of 3 rules kept, 1 broken, 1 not checked, in 1.5 s
                """
        )
    }

    @Test func theReportShowsNothingButTheReasonIfTheNodeDoesNotRun() {
        let broken = RuleVerdict(Rule.all[1], .broken(Finding(expected: "it runs", received: ["it exits"])))
        let report = CheckReport(
            subject: "node index.js",
            verdicts: [broken, RuleVerdict(Rule.all[4], .skipped("needs rule 2"))],
            duration: .zero
        )
        let text = report.text(Style(hasColours: false))
        #expect(text.hasPrefix("✗ 2  node-1 accepts a connection\n  expected    it runs\n  got         it exits\n"))
        #expect(!text.contains("needs rule 2"))
    }

    @Test func theReportPrefersTheHintOfAFindingToThatOfItsRule() {
        var finding = Self.finding
        finding.hint = "The message is not JSON."
        let report = CheckReport(subject: "", verdicts: [RuleVerdict(Rule.all[4], .broken(finding))], duration: .zero)
        let text = report.text(Style(hasColours: false))
        #expect(text.contains("hint        The message is not JSON.\n") && !text.contains("Dial every address"))
        #expect(report.json["rules"]?.array?[0]["hint"] == "The message is not JSON.")
    }

    @Test func theReportMarksTheRulesThatTheCourseDoesNotRequire() {
        let report = CheckReport(subject: "", verdicts: Rule.all.map { RuleVerdict($0, .kept) }, duration: .zero)
        let text = report.text(Style(hasColours: false))
        #expect(text.contains("the course's bonus\n  ✓ 17") && text.contains("beyond the course\n  ✓ 21"))
        #expect([16, 17, 20, 21].map { Rule.all[$0 - 1].json["extra"]?.string } == [nil, "bonus", "bonus", "beyond"])
    }

    @Test func theReportSaysTheSameAsJSON() {
        let rules = report.json["rules"]?.array
        #expect(rules?.map { $0["result"] } == ["kept", "broken", "skipped"])
        #expect(rules?[1]["sent"]?.array?.count == 1)
        #expect(rules?[1]["received"] == [])
        #expect(rules?[2]["reason"] == "needs rule 5")
    }
}
