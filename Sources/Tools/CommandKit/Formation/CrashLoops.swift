import Basics
import ControlAPI
import Supervision

/// Detects crash loops in nodes that pass their readiness check first. For example, gunicorn opens its port and only
/// then fails to load the application. A restarted node counts as stable once it has run twice as long as the process
/// that crashed.
struct CrashLoops: Equatable, Sendable {
    /// A command gives up on a node after this many such crashes.
    private static let maxCrashes = 3
    /// A new process has to run twice as long as the last one, and this much longer, because starts vary.
    private static let margin: Duration = .milliseconds(500)

    /// Faster crashes are left to `restart.limit`, because a program may exit until a server outside the cluster is up.
    private static let minHopelessUptime: Duration = .seconds(3)

    private struct Run: Equatable {
        var start: Instant
        var state: NodeState
        var crashes = 0
        var requiredUptime = Duration.zero
        var reason = ""
    }

    /// The nodes to track; nil for all.
    var nodes: Set<String>?
    private var runs: [String: Run] = [:]

    /// The time from which all restarted nodes count as up.
    var stableAt: Instant {
        runs.values.filter { $0.crashes > 0 && $0.state == .ready }.map { $0.start + $0.requiredUptime }.max()
            ?? .origin
    }

    /// Returns the nodes that have crashed, and have not yet stayed up for long enough, each with the reason.
    func unstable(at now: Instant) -> [String: String] {
        // One late crash of a single node proves no loop, even if the command has no time left to outwait it.
        let minCrashes = runs.values.allSatisfy { $0.crashes > 0 || !$0.state.isMeantToRun } ? 1 : 2
        return runs.filter {
            $1.crashes >= minCrashes && $1.state.isMeantToRun
                && ($1.state != .ready || now < $1.start + $1.requiredUptime)
        }
        .mapValues { "crashed \(ReadableText.count($0.crashes, "time")) after getting ready: \($0.reason)" }
    }

    /// Whether every node that the command has started keeps crashing. If only some do, they may be waiting for the others.
    var isHopeless: Bool {
        let running = runs.values.lazy.filter(\.state.isMeantToRun)
        return !running.isEmpty
            && running.allSatisfy { $0.crashes >= Self.maxCrashes && $0.requiredUptime > Self.minHopelessUptime }
    }

    mutating func take(_ event: ClusterEvent, at now: Instant) {
        guard let node = event.node, let state = event.state, nodes?.contains(node) != false else { return }
        // The nodes that were running before the command are not tracked, because their uptime is unknown.
        guard var run = runs[node] ?? (state == .starting || state == .created ? Run(start: now, state: state) : nil)
        else { return }
        // SIGKILL comes from outside, and says nothing about the program's next start.
        if let reason = event.crash, run.state == .ready, !reason.contains("SIGKILL") {
            run.crashes += 1
            run.requiredUptime = (now - run.start) * 2 + Self.margin
            run.reason = reason
        }
        if event.crash != nil || [.created, .backoff].contains(run.state) { run.start = now }
        run.state = state
        runs[node] = run
    }
}
