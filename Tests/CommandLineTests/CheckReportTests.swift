import Checking
import JSON
import PlainText
import Testing

@testable import Supervisor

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
            Verdict(Rule.all[3], .kept), Verdict(Rule.all[4], .broken(finding)),
            Verdict(Rule.all[10], .skipped("needs rule 5")),
        ],
        duration: .milliseconds(1_500)
    )

    @Test("shows for a broken rule what was sent, expected and received, the log, and a hint")
    func text() {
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

    @Test("shows nothing but the reason if the node does not run")
    func notRunning() {
        let broken = Verdict(Rule.all[1], .broken(Finding(expected: "it runs", received: ["it exits"])))
        let report = CheckReport(
            subject: "node index.js",
            verdicts: [broken, Verdict(Rule.all[4], .skipped("needs rule 2"))],
            duration: .zero
        )
        let text = report.text(Style(hasColours: false))
        #expect(text.hasPrefix("✗ 2  node-1 accepts a connection\n  expected    it runs\n  got         it exits\n"))
        #expect(!text.contains("needs rule 2"))
    }

    @Test("prefers the hint of a finding to that of its rule")
    func ownHint() {
        var finding = Self.finding
        finding.hint = "The message is not JSON."
        let report = CheckReport(subject: "", verdicts: [Verdict(Rule.all[4], .broken(finding))], duration: .zero)
        let text = report.text(Style(hasColours: false))
        #expect(text.contains("hint        The message is not JSON.\n") && !text.contains("Dial every address"))
        #expect(report.json["rules"]?.array?[0]["hint"] == "The message is not JSON.")
    }

    @Test("marks the rules that the course does not require")
    func extras() {
        let report = CheckReport(subject: "", verdicts: Rule.all.map { Verdict($0, .kept) }, duration: .zero)
        let text = report.text(Style(hasColours: false))
        #expect(text.contains("the course's bonus\n  ✓ 17") && text.contains("beyond the course\n  ✓ 21"))
        #expect([16, 17, 20, 21].map { Rule.all[$0 - 1].json["extra"]?.string } == [nil, "bonus", "bonus", "beyond"])
    }

    @Test("says the same as JSON")
    func json() {
        let rules = report.json["rules"]?.array
        #expect(rules?.map { $0["result"] } == ["kept", "broken", "skipped"])
        #expect(rules?[1]["sent"]?.array?.count == 1)
        #expect(rules?[1]["received"] == [])
        #expect(rules?[2]["reason"] == "needs rule 5")
    }
}

@Suite("The rules of check")
struct RuleTests {
    @Test("are numbered from 1, and need only others that are checked before them")
    func numbers() {
        #expect(Rule.all.map(\.number) == Array(1...Rule.all.count))
        #expect(Rule.all.filter { $0.topic == .course }.count == 10)
        for rule in Rule.all {
            #expect(!rule.needs.contains(rule.number))
            let later = rule.needs.filter { $0 > rule.number && !Rule.running.contains($0) }
            #expect(later.isEmpty, "rule \(rule.number)")
        }
    }

    @Test("are not checked if one that they need is broken")
    func obstacles() {
        let broken = Verdict(Rule.all[4], .broken(Finding(expected: "")))
        #expect(Rule.all[5].obstacle([broken]) == "needs rule 5")
        #expect(Rule.all[5].obstacle([Verdict(Rule.all[4], .kept)]) == nil)
        #expect(Rule.all[20].obstacle([broken]) == nil)
    }

    @Test("all need the rule after which the node keeps crashing, except the one about a file")
    func fatal() {
        var finding = Finding(expected: "")
        finding.isFatal = true
        let broken = Verdict(Rule.all[4], .broken(finding))
        #expect(Rule.all[20].obstacle([broken]) == "needs rule 5")
        #expect(Rule.all[0].obstacle([broken]) == nil)
    }

    @Test("show a crash once, and another crash again")
    func sameCrash() {
        func verdict(_ error: String, line: Int, after earlier: Verdict...) -> Verdict {
            var finding = Finding(expected: "")
            finding.crash = CrashReason(log: [error, "    at dial (/lab/index.js:\(line):3)"])
            return Verdict(Rule.all[16 + earlier.count], finding, after: earlier)
        }
        let first = verdict("Error: port 4001", line: 7)
        #expect(verdict("Error: port 4002", line: 7, after: first).outcome == .skipped("needs rule 17"))
        #expect(verdict("Error: port 4001", line: 8, after: first).isBroken)
        #expect(verdict("Error: no data", line: 7, after: first).isBroken)
        #expect(verdict("no error", line: 7, after: verdict("no error", line: 7)).isBroken)
    }
}

@Suite("The mistakes that check recognises")
struct MistakeTests {
    @Test(arguments: [
        ("[object Object]", Mistake.objectNotEncoded),
        ("{'type': 'HANDSHAKE', 'data': []}", .objectNotEncoded),
        (#""{\"type\":\"HANDSHAKE\",\"data\":[]}""#, .encodedTwice),
        (#"{"type":"HANDSHAKE","data":"[]"}"#, .encodedTwice),
        (#"{"type":"Handshake","data":[]}"#, .wrongCase("Handshake")),
        (#"{"type":"HELLO","data":[]}"#, .otherType("HELLO")),
        (#"{"type":"HANDSHAKE","data":"[::1]:4001"}"#, .noAddresses),
    ])
    func inMessage(_ text: String, _ mistake: Mistake) {
        #expect(throws: mistake) { try Array(text.utf8).withUnsafeBytes { try Mistake.addresses(inHandshake: $0) } }
    }

    @Test func similarErrorsAreNotBlamed() {
        #expect(Mistake(error: "Error: WebSocket is not open: readyState 3 (CLOSED)") == nil)
        // This is what fs.writeFileSync throws.
        #expect(Mistake(error: "… Buffer, TypedArray, or DataView. Received an instance of Object") == nil)
    }

    @Test func similarLinesAreNotBlamed() {
        #expect(!Mistake.wrongCase("handshake").shows(in: "function handshake(socket) {"))
        #expect(!Mistake.encodedTwice.shows(in: "socket.send(JSON.stringify(message));"))
    }
}
