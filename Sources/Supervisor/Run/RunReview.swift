import Basics
import CommandKit
import ControlAPI
import Copies
import HuntModel
import Posix

/// Collects what a test leaves in its copy, before the copy is deleted.
final class RunReview {
    struct Findings {
        /// The end of each log, if the test has failed.
        var logs: [String] = []
        var notes: [String] = []
        var crashes: [String] = []
        /// Why the test cannot pass, even if no crash was found.
        var doubts: [Doubt] = []
        /// Where the logs and the page are, or why they are missing; nil if there was no reason to keep them.
        var evidence: String?
        var result = PassRule.Result.passed
    }

    static let failOnCrash = CommandOption(
        "fail-on-crash",
        "exit with code 1 if a node exits by itself, even with exit code 0"
    )

    private let mesh: TemporaryMesh
    private let failedRun: FailedRun
    private let invocation: Invocation
    private let crashes: CrashSearch
    private let coverage: CoverageFiles
    private let roles: RecordedLabels
    private let rule: PassRule
    private var voidFault: Sentence?

    init(of mesh: TemporaryMesh, _ coverage: CoverageFiles, _ failedRun: FailedRun, _ invocation: Invocation) {
        self.mesh = mesh
        self.failedRun = failedRun
        self.invocation = invocation
        crashes = CrashSearch(mesh.layout, readsLogs: mesh.plan.runsOwnPrograms)
        self.coverage = coverage
        roles = RecordedLabels(mesh.layout)
        let has = invocation.arguments.has
        rule = PassRule(
            crashes: has(Self.failOnCrash) ? .forbidden : has(TemporaryMesh.allowCrashes) ? .allowed : .usual
        )
    }

    /// Call this before the test begins, which may delete the cluster's events.
    func begin() { crashes.holdEvents() }

    /// Reviews a test whose cluster goes on.
    ///
    /// - Parameter name: the test's, for the folder of its evidence.
    func look(hasFailed: Bool, name: String? = nil) -> Findings { review(hasFailed, name, isLast: false) }

    /// Reviews a cluster that has not formed. The failure has the output of a hook that may have caused it.
    func look(afterFailedStart failure: Failure) -> Findings {
        review(true, nil, isLast: false, said: failure.message.plain)
    }

    /// Reviews the last test, and stops the nodes for that. Leaks and coverage are written only at an exit.
    func finish(hasFailed: Bool, name: String? = nil) -> Findings { review(hasFailed, name, isLast: true) }

    private func review(_ hasFailed: Bool, _ name: String?, isLast: Bool, said: String = "") -> Findings {
        var findings = Findings(logs: hasFailed ? failedRun.lastLines(of: mesh, roles.read()) : [])
        var found = crashes.news()
        // The page has to show the mesh as the test has left it, and the logs have to include the stop.
        var page = hasFailed || !found.isEmpty ? failedRun.page(of: mesh) : nil
        let stops = isLast && mesh.plan.runsOwnPrograms
        let status = status()
        if let status, hasFailed || stops { findings.notes += Self.caveats(in: status) }
        if stops {
            // Without a daemon, the copy's end stops the nodes, and reports what goes wrong.
            try? stopNodes()
            found += crashes.news()
            findings.notes += coverage.deliver()
        }
        if hasFailed || stops, let refusal = mesh.refusal(besidesLogs: said), hasFailed || refusal.hasTarget {
            findings.notes.append(refusal.note.text(with: roles.read()))
        }
        findings.crashes = CrashSearch.Crash.sentences(found, roles.read())
        var facts = PassRule.Facts()
        facts.exits = found.map { ($0.blame, Sentence($0.reason)) }
        facts.unsearched = crashes.takeDoubts()
        // Report an ineffective fault once. Otherwise all later tests that share this cluster would fail too.
        if let obstacle = status?.voidFault, exchange(&voidFault, with: obstacle) != obstacle {
            facts.gaps = [Doubt("your test set a fault that does not fit the traffic: \(obstacle)")]
        }
        findings.result = rule.result(of: facts)
        findings.doubts = findings.result.doubts.filter((facts.gaps + facts.unsearched).contains)
        if page == nil, !found.isEmpty { page = failedRun.page(of: mesh) }
        findings.evidence = page.map { failedRun.keep(mesh, $0, named: name, &findings.notes) }
        return findings
    }

    /// Returns nil if the test has taken the cluster down.
    private func status() -> ClusterStatus? {
        let waiter = DaemonWaiter(mesh.layout, invocation.console, until: MonotonicClock.now() + FailedRun.timeout)
        return try? ControlClient(mesh.layout, waiter).status()
    }

    /// Returns what limits the worth of the test, such as traffic that faults do not reach.
    private static func caveats(in status: ClusterStatus) -> [String] {
        (status.caveats + status.unreached).map(\.plain) + [status.lateness?.complaint].compactMap(\.self)
    }

    private func stopNodes() throws(Failure) {
        let client = try ControlClient(mesh.layout, DaemonWaiter(mesh.layout, invocation.console, until: nil))
        // The daemon refuses only to stop a node that has been removed, and has left its folder.
        _ = try NodeAction.stop.begin(
            on: try reporting(mesh.layout.nodesWithFolders()),
            in: try client.status(),
            client,
            until: .distantFuture
        )
    }
}
