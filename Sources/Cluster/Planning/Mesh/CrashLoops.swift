import Basics
import ControlAPI
import Supervision

/// Detects crash loops in nodes that pass their readiness check first. For example, gunicorn opens its port and only
/// then fails to load the application. Such a node looks ready most of the time, but the mesh is not formed with it.
///
/// A crash loop ends once the node's new process has run twice as long as the process that crashed. A node that has
/// been part of a formed mesh has to crash twice in a row before it counts as looping.
struct CrashLoops {
    /// A new process has to run this much longer still, because starts vary.
    private static let margin: Duration = .milliseconds(500)
    /// A process that has run for longer has started successfully, and its crash begins no loop.
    private static let maxUptime: Duration = .seconds(60)

    /// When each running process started.
    private var starts: [NodeName: Instant] = [:]
    private var crashes: [NodeName: CrashLoop] = [:]
    /// The nodes that have been part of a formed mesh since the user started them.
    private var proven: Set<NodeName> = []

    /// The nodes that keep the mesh from being formed.
    var current: [NodeName: CrashLoop] { crashes.filter { $1.crashes > 1 || !proven.contains($0) } }
    var hasNewcomers: Bool { starts.keys.contains { !proven.contains($0) } }
    /// When the next loop ends, unless its node crashes again.
    var deadline: Instant? { crashes.keys.compactMap(end).min() }

    mutating func launched(_ node: NodeName, at now: Instant) { starts[node] = now }

    /// Records the exit of a process that nobody has asked to stop.
    mutating func exited(_ node: NodeName, _ status: ExitStatus, wasReady: Bool, at now: Instant) {
        advance(to: now)
        guard let start = starts.removeValue(forKey: node), wasReady, status.isOwnDoing, now - start < Self.maxUptime
        else { return }
        crashes[node] = CrashLoop(crashes: (crashes[node]?.crashes ?? 0) + 1, uptime: now - start)
    }

    /// Forgets a node that was stopped or removed, or that has failed for good.
    mutating func forget(_ node: NodeName) {
        starts[node] = nil
        crashes[node] = nil
        proven.remove(node)
    }

    mutating func meshFormed() { proven.formUnion(starts.keys) }

    mutating func advance(to now: Instant) {
        for node in crashes.keys where end(ofLoopOf: node) ?? .distantFuture <= now { crashes[node] = nil }
    }

    private func end(ofLoopOf node: NodeName) -> Instant? {
        guard let start = starts[node], let loop = crashes[node] else { return nil }
        return start + loop.uptime * 2 + Self.margin
    }
}

extension ExitStatus {
    /// False for a signal such as SIGKILL, which comes from outside and says nothing about the program's next start.
    fileprivate var isOwnDoing: Bool {
        switch self {
        case .code: true
        case .signal(let signal): signal.indicatesBug
        case .unknown: false
        }
    }
}
