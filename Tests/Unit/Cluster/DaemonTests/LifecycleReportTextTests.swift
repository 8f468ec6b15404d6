import Basics
import ControlAPI
import Supervision
import Testing

@testable import ClusterFiles
@testable import Daemon

@Suite struct LifecycleReportTextTests {
    private let now = Instant(nanoseconds: 1_000_000_000)

    @Test func exitsSayWhatComesNext() {
        let atOnce = LifecycleReport.exited(.signal(.kill), nextTry: now).message(about: "node-1", at: now)
        #expect(atOnce == "node-1: killed by SIGKILL; restarting now")
        let due = now + .milliseconds(150)
        let later = LifecycleReport.exited(.code(1), nextTry: due).message(about: "node-1", at: now)
        #expect(later == "node-1: exit code 1; restarting in 150 ms")
        let never = LifecycleReport.exited(.unknown, nextTry: nil).message(about: "node-1", at: now)
        #expect(never == "node-1: exit status unknown; not restarting")
    }

    @Test func theDeadlineThatEndedANodeIsTheReasonOfItsFailure() {
        let missed = KillReason.startupTimedOut(.seconds(3)).missedDeadline
        let reason = FailureReason.crashLoop(restarts: 2, within: .seconds(30))
        let text = "gave up after 2 restarts in 30 s: not ready within 3 s (the limit set by health.startup)"
        #expect(reason.text(after: missed).plain == text)
        #expect(LifecycleReport.gaveUp(reason).message(about: "node-1", at: now, after: missed).plain.hasSuffix(text))
        #expect(reason.text(after: nil) == "gave up after 2 restarts in 30 s")
        #expect(KillReason.requested.missedDeadline == nil)
    }

    @Test func theRefusalOfAStartKeepsItsNodes() {
        let refusal: Sentence = "the hook `init` failed in \(node: "node-1")"
        let report = LifecycleReport.gaveUp(.cannotStart(refusal.plain))
        let labels = NodeLabels(entries: ["node-1": ("db", "db"), "node-2": ("web", "web")], misnamedHosts: [:])
        let text = report.message(about: "node-2", at: now, refusal: refusal).text(with: labels)
        #expect(text == "web: failed: cannot start: the hook `init` failed in db")
    }

    @Test(arguments: [
        (Duration.zero, "0 ms"), (.milliseconds(999), "999 ms"), (.milliseconds(1_540), "1.5 s"),
        (.seconds(30), "30 s"),
    ])
    func durationsAreBrief(_ duration: Duration, _ text: String) {
        #expect(duration.brief == text)
    }
}
