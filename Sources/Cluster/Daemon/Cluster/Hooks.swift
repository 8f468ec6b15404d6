import ClusterConfig
import ClusterFiles
import ControlAPI
import EventLoop
import Supervision

/// Runs the hooks of cluster.yaml, one at a time.
///
/// A node becomes a member of the cluster when its hook has succeeded. The first nodes share one run of the hook `ready`. Each
/// later node has its own run of `added`. If cluster.yaml lacks the hook, a node becomes a member as soon as it is ready.
final class Hooks {
    enum Departure: Equatable {
        case running, complete
        case failed(String)
    }

    private struct Job {
        let hook: HookPlan.Name
        let node: Node
        /// Receives what went wrong, or nil.
        let done: (String?) -> Void
    }

    /// The limits on the output that is recorded as events.
    private static let maxLines = 100
    private static let maxLineLength = 1_000

    private unowned let cluster: Cluster
    /// The first job is the running one.
    private var jobs: [Job] = []
    private var command: NodeCommand?
    /// Why nodes have not joined, by node. They are tried again when the user starts or adds nodes.
    private var failures: [String: String] = [:]

    init(_ cluster: Cluster) {
        self.cluster = cluster
    }

    /// The name of the running hook.
    var running: String? { jobs.first?.hook.rawValue }

    var initHook: InitHook { InitHook(cluster: cluster) }

    private var plan: HookPlan { cluster.setup.plan.hooks }

    /// Whether the cluster has any members yet.
    var hasMembers: Bool { cluster.nodes.contains { $0.membership == .member } }

    /// What `status` says about hooks that have failed.
    var notes: [String] {
        cluster.nodes.compactMap { failures[$0.name] }.map { "\($0); fix this, then type: supervisor up" }
    }

    /// Why a node has not joined; nil if no hook has failed.
    var failure: String? { failures.values.min() }

    /// Runs failed hooks again, at the end of this turn.
    func retry() {
        failures = [:]
        cluster.meshChanged()
    }

    /// Starts the next hook that is due. Called at the end of each turn in which anything has changed.
    func runDue() {
        guard jobs.isEmpty, cluster.shutdown == nil, cluster.setup.canStart else { return }
        if initHook.isAwaited { initialise() }
        guard jobs.isEmpty, let first = cluster.nodes.first(where: { $0.membership != .member }) else { return }
        guard hasMembers else {
            guard failures.isEmpty, cluster.formation.readyCount == cluster.nodes.count else { return }
            return admit(cluster.nodes, by: .ready, in: first)
        }
        // The hooks of further nodes talk to the members, so they wait until those have started.
        if cluster.nodes.contains(where: { $0.membership == .member && $0.lifecycle.state == .starting }) { return }
        let new = cluster.nodes.filter { $0.membership != .member && failures[$0.name] == nil }
        let ready = new.filter { $0.lifecycle.state == .ready }
        if let next = ready.first {
            admit(plan.commands[.added] == nil ? ready : [next], by: .added, in: next)
        } else if !new.contains(where: isPreparedAndComing), let next = new.first(where: isHeldBack) {
            prepare(next)
        }
    }

    private func initialise() {
        do {
            if let node = try initHook.nextNode() {
                return run(.initialise, in: node) { [unowned self] problem in
                    if let problem, cluster.shutdown == nil { initHook.refuseStarts(problem) }
                }
            }
            try initHook.complete()
            cluster.startGate.releaseWaiting()
        } catch {
            let first = cluster.nodes.first(where: \.settings.awaitsID)
            cluster.events.record(.hookFailed, node: first?.name, message: error.message)
            initHook.refuseStarts(error.message)
        }
    }

    private func admit(_ nodes: [Node], by hook: HookPlan.Name, in node: Node) {
        run(hook, in: node) { [unowned self] problem in
            failures[node.name] = problem
            if problem == nil { for node in nodes { node.membership = .member } }
            cluster.stateChanged()
        }
    }

    private func prepare(_ node: Node) {
        run(.adding, in: node) { [cluster] problem in
            if let problem { return cluster.startGate.refuse(node, problem) }
            node.membership = .prepared
            cluster.stateChanged()
            // If this daemon is killed now, the next one must not run the hook again.
            cluster.stateSaver.saveChanges()
            cluster.startGate.releaseWaiting()
        }
    }

    /// Whether the node has to wait for the hook `adding` before it starts for the first time.
    func holdsBack(_ node: Node) -> Bool {
        plan.commands[.adding] != nil && node.membership == .new && hasMembers
    }

    private func isHeldBack(_ node: Node) -> Bool { holdsBack(node) && node.lifecycle.state == .starting }

    private func isPreparedAndComing(_ node: Node) -> Bool {
        node.membership == .prepared && [.starting, .unready, .backoff].contains(node.lifecycle.state)
    }

    /// Runs the hook `removed`, then calls `done` with what went wrong, or nil.
    func remove(_ node: Node, done: @escaping (String?) -> Void) {
        run(.removed, in: node, done)
    }

    /// Stops the running hook. Everybody who waits for a hook is told the reason.
    func cancel(because reason: String = "the cluster is going down") {
        command?.cancel()
        command = nil
        for job in exchange(&jobs, with: []) { job.done(reason) }
    }

    // MARK: Hooks under faults

    /// Returns how far an added node has come, and runs its failed hooks again.
    func advanceJoin(of node: Node) -> HookProgress {
        let failure = failures[node.name] ?? (node.exitedAt == nil ? node.failure : nil)
        let progress = progress(of: node, isComplete: node.membership == .member, failure: failure)
        if failure != nil { retry() }
        if node.failure != nil { node.handle { $0.startRequested(at: cluster.loop.now) } }
        return progress
    }

    /// Starts the hook `removed`, or retries it after a failure. Returns its progress.
    func advanceLeave(of node: Node) -> HookProgress {
        let failure: String? = if case .failed(let problem) = node.departure { problem } else { nil }
        if node.departure == nil || failure != nil {
            node.departure = .running
            remove(node) { node.departure = $0.map(Departure.failed) ?? .complete }
        }
        return progress(of: node, isComplete: node.departure == .complete, failure: failure)
    }

    private func progress(of node: Node, isComplete: Bool, failure: String?) -> HookProgress {
        let hasStarted = node.process != nil || node.exitedAt != nil
        return HookProgress(
            isComplete: isComplete,
            hasStarted: hasStarted,
            isHookRunning: running != nil,
            failure: failure
        )
    }

    // MARK: Running

    private func run(_ hook: HookPlan.Name, in node: Node, _ done: @escaping (String?) -> Void) {
        jobs.append(Job(hook: hook, node: node, done: done))
        startNext()
    }

    private func startNext() {
        while command == nil, let job = jobs.first {
            if let wanted = wantedCommand(of: job) {
                command = job.node.run(wanted, timeout: plan.timeout, splitsOutput: job.hook == .initialise) {
                    [unowned self] in ended($0)
                }
                cluster.meshChanged()
            } else {
                jobs.removeFirst()
                job.done(nil)
            }
        }
    }

    /// Returns nil if there is nothing to run. Decided only now, because an earlier job may have changed the node.
    private func wantedCommand(of job: Job) -> [String]? {
        // The other nodes have never heard of a new node. They do know a prepared one, even if it never got ready.
        if job.hook == .removed, job.node.membership == .new || job.node.departure == .complete { return nil }
        return plan.commands[job.hook]
    }

    private func ended(_ result: NodeCommand.Result) {
        command = nil
        let job = jobs.removeFirst()
        let omitted = result.lines.count - Self.maxLines
        if omitted > 0 { record("(\(omitted) earlier lines omitted)", of: job) }
        for line in result.lines.suffix(Self.maxLines) { record(line, of: job) }
        var complaint = result.complaint
        if job.hook == .initialise {
            complaint =
                complaint.map { $0 + initHook.noteOnMissingFiles(in: job.node) }
                ?? initHook.accept(result.output, of: job.node)
        }
        let problem = complaint.map { "the hook `\(job.hook.rawValue)` failed in \(job.node.name): \($0)" }
        if let problem { cluster.events.record(.hookFailed, node: job.node.name, message: problem) }
        job.done(problem)
        startNext()
        cluster.meshChanged()
    }

    private func record(_ line: String, of job: Job) {
        let message = "\(job.hook.rawValue): \(line.prefix(Self.maxLineLength))"
        cluster.events.record(.hook, node: job.node.name, message: message)
    }
}
