import ClusterConfig
import ControlAPI
import EventLoop
import NodeDisk
import Supervision

/// Runs the hooks of cluster.yaml, one at a time.
package final class Hooks {
    private enum Departure: Equatable {
        case running, complete
        case failed(Sentence)
    }

    private struct Job {
        let hook: HookPlan.Name
        let node: Node
        /// Receives what went wrong, or nil.
        let done: (Sentence?) -> Void
    }

    /// The limits on the output that is recorded as events.
    private static let maxLines = 100
    private static let maxLineLength = 1_000

    private let nodes: NodeRegistry
    private let events: EventLog
    private let waiters: Waiters
    private let gate: StartGate
    private let ids: any IDStore
    private let saver: StateSaver
    /// The first job is the running one.
    private var jobs: [Job] = []
    private var cancelCommand: (() -> Void)?
    /// Why nodes have not joined, by node. They are tried again when the user starts or adds nodes.
    private var failures: [NodeName: Sentence] = [:]
    /// How far the hook `removed` has come in the nodes that have begun it ahead of their removal.
    private var departures: [NodeName: Departure] = [:]
    private let isCopy: Bool
    /// Whether the latest new nodes have begun with the data of earlier ones.
    var mayFindOldData = false

    init(_ parts: SharedParts, _ gate: StartGate, _ ids: any IDStore, _ saver: StateSaver) {
        nodes = parts.nodes
        events = parts.events
        waiters = parts.waiters
        isCopy = parts.copy != nil
        self.gate = gate
        self.ids = ids
        self.saver = saver
    }

    /// The name of the running hook.
    package var running: String? { jobs.first?.hook.key }

    /// What `status` says about hooks that have failed, or that have not run.
    package var notes: [Sentence] {
        nodes.all.compactMap { failures[$0.name] }.map { "\($0); fix this, then type: supervisor up" }
            + nodes.admission.notesOnPendingHooks
    }

    package var blockedCount: Int { nodes.all.count(where: isBlocked) }

    /// Whether a node waits for another that will not get ready by itself, or for a hook that has failed.
    func isBlocked(_ node: Node) -> Bool {
        !node.wanted.prerequisites.isEmpty && node.state == .starting
            && nodes.admission.awaited(by: node).contains { !$0.isWanted && !$0.isDone || failures[$0.name] != nil }
    }

    /// Why a node has not joined; nil if no hook has failed.
    var failure: Sentence? { failures.values.min { $0.plain < $1.plain } }

    /// Runs failed hooks again, at the end of this turn.
    func retry() {
        failures = [:]
        waiters.hasChanged = true
    }

    /// Starts the next hook that is due. Called at the end of each turn in which anything has changed.
    func runDue() {
        guard jobs.isEmpty, gate.isOpen else { return }
        if nodes.admission.awaitsIDs { initialise() }
        if jobs.isEmpty, nodes.admission.awaitsSetup, nodesWithoutID.isEmpty { setUp() }
        guard jobs.isEmpty, let (hook, node, admitted) = nodes.admission.nextHook(failed: failures.keys) else { return }
        run(hook, in: node) { [unowned self] problem in
            if hook == .adding { return prepared(node, problem) }
            failures[node.name] = problem
            let membership: Membership = hook == .readyOfRole && !nodes.admission.hasMembers ? .founder : .member
            if problem == nil { for node in admitted { node.advance(to: membership) } }
            saver.changed()
            guard hook == .readyOfRole else { return }
            // If this daemon is killed while the next role starts, the next one must not run the hook again.
            saver.saveChanges()
            gate.reconsider()
        }
    }

    private func setUp() {
        guard let first = nodes.all.first(where: nodes.admission.awaitsSetup) else { return }
        // Folders that `remove --keep` has left may contain keys, which a second run would overwrite.
        if nodes.all.map(\.stored).contains(where: ids.isSetUp) { return setupEnded(nil) }
        run(.setup, in: first) { [unowned self] in setupEnded($0) }
    }

    private func setupEnded(_ problem: Sentence?) {
        if let problem {
            if gate.isOpen { for node in nodes.all { gate.refuse(node, problem) } }
            return
        }
        nodes.isSetUp = true
        saver.changed()
        saver.saveChanges()
        gate.reconsider()
    }

    /// Saves the files of the hook `setup`. Returns what went wrong, or nil.
    private func acceptSetup(_ result: NodeCommand.Result) -> Sentence? {
        do {
            if result.complaint == nil { try ids.keepSetup(of: nodes.all.map(\.stored)) }
            return result.complaint.map { Sentence($0) }
        } catch {
            return error.message
        }
    }

    private func prepared(_ node: Node, _ problem: Sentence?) {
        if let problem { return gate.refuse(node, problem) }
        node.advance(to: .prepared)
        saver.changed()
        // If this daemon is killed now, the next one must not run the hook again.
        saver.saveChanges()
        gate.reconsider()
    }

    /// Runs the hook `removed`, then calls `done` with what went wrong, or nil.
    func remove(_ node: Node, done: @escaping (Sentence?) -> Void) { run(.removed, in: node, done) }

    /// Stops the running hook. Everybody who waits for a hook is told the reason.
    package func cancel(because reason: Sentence) {
        cancelCommand.take()?()
        for job in exchange(&jobs, with: []) { job.done(reason) }
    }

    // MARK: Kept data

    /// Whether a hook `ready` may have run before. It is then sealed, because data outside the cluster outlives `down`.
    private var mayRepeatReady: Bool { !isCopy && !nodes.isBeingCreated }

    /// Whether a hook `ready` could overwrite kept data. It then follows the rule of `job: once`.
    private var skipsReady: Bool { mayFindOldData || mayRepeatReady && nodes.all.contains(where: \.isMarked) }

    /// Warns of new nodes that lack the files which the hook `setup` gave to the first nodes.
    func notesOnMissingSetup(in new: [Node]) -> [Sentence] {
        guard nodes.isSetUp else { return [] }
        let lacking = new.filter { $0.wanted.hooks.commands[.setup] != nil && !$0.isJob && !ids.isSetUp($0.stored) }
        return lacking.isEmpty ? [] : [HookNotes.onMissingSetup(in: lacking.map(\.wanted))]
    }

    // MARK: Ids

    private var nodesWithoutID: [Node] { nodes.all.filter(\.wanted.awaitsID) }

    /// Runs the hook `init` in the next node, or assigns the ids once it has run in all. The ids are assigned together,
    /// because a node's files and command may contain those of other nodes.
    private func initialise() {
        let pending = nodesWithoutID
        do throws(APIError) {
            while let next = try ids.firstUninitialised(among: pending.map(\.stored)) {
                let node = pending[next].wanted
                guard node.hooks.givesIDs else {
                    if let problem = ids.save(node.name.text, of: node, among: nodes.wanted) {
                        throw APIError(.internalError, "\(node: node.name): \(problem)")
                    }
                    continue
                }
                return run(.initialise, in: pending[next]) { [unowned self] problem in
                    if let problem, gate.isOpen { refuseStarts(problem) }
                }
            }
            let given = try ids.complete(
                pending.map(\.stored),
                among: nodes.wanted,
                isFirst: !nodes.admission.hasMembers
            )
            for (node, (id, isNew)) in zip(pending, given) {
                if isNew, let twin = nodes.all.first(where: { $0.wanted.id == .known(id) }) {
                    node.warn(
                        "has the same id as \(node: twin.name)",
                        advice: "Make the hook `init` create a different key for each node"
                    )
                }
                node.identify(as: id)
            }
            gate.reconsider()
        } catch {
            events.record(.hookFailed, node: pending.first?.name, message: error.message)
            refuseStarts(error.message)
        }
    }

    private func refuseStarts(_ reason: Sentence) {
        for node in nodesWithoutID { gate.refuse(node, reason) }
    }

    /// Saves the id that the hook `init` has printed. Returns what went wrong, or nil.
    private func acceptID(from result: NodeCommand.Result, of node: Node) -> String? {
        if let complaint = result.complaint {
            return complaint + ids.noteOnWithheldFiles(of: node.wanted, among: nodes.wanted)
        }
        switch PrintedID(lines: result.output) {
        case .invalid(let reason): return reason
        case .valid(let id): return ids.save(id, of: node.wanted, among: nodes.wanted)
        }
    }

    // MARK: Hooks under faults

    /// Returns how far an added node has come, and runs its failed hooks again.
    package func advanceJoin(of node: Node) -> HookProgress {
        let failure = failures[node.name] ?? (node.history.exitedAt == nil ? node.failure : nil)
        let progress = progress(of: node, isComplete: node.membership == .member, failure: failure)
        if failure != nil { retry() }
        if node.failure != nil { node.start() }
        return progress
    }

    /// Starts the hook `removed`, or retries it after a failure. Returns its progress.
    package func advanceLeave(of node: Node) -> HookProgress {
        let failure: Sentence? = if case .failed(let problem) = departure(of: node) { problem } else { nil }
        if !node.isDeparting || failure != nil {
            node.beginDeparture()
            departures[node.name] = .running
            remove(node) { [unowned self] in departures[node.name] = $0.map(Departure.failed) ?? .complete }
        }
        return progress(of: node, isComplete: departure(of: node) == .complete, failure: failure)
    }

    /// Ignores the entry of an earlier node with the same name, and one from before a reset.
    private func departure(of node: Node) -> Departure? { node.isDeparting ? departures[node.name] : nil }

    private func progress(of node: Node, isComplete: Bool, failure: Sentence?) -> HookProgress {
        let hasStarted = node.hasProcess || node.history.exitedAt != nil
        return HookProgress(
            isComplete: isComplete,
            hasStarted: hasStarted,
            isHookRunning: running != nil,
            failure: failure
        )
    }

    // MARK: Running

    private func run(_ hook: HookPlan.Name, in node: Node, _ done: @escaping (Sentence?) -> Void) {
        jobs.append(Job(hook: hook, node: node, done: done))
        startNext()
    }

    private func startNext() {
        while cancelCommand == nil, let job = jobs.first {
            if let command = takeCommand(of: job) {
                cancelCommand = start(command, of: job)
            } else {
                jobs.removeFirst()
                job.done(nil)
            }
            waiters.hasChanged = true
        }
    }

    /// Returns a function that kills the command.
    private func start(_ command: [String], of job: Job) -> () -> Void {
        let (spawner, plan) = (job.node.spawner, job.node.configuration.plan)
        let timeout = ([.setup, .ready].contains(job.hook) ? plan.hooks : job.node.wanted.hooks).timeout
        let done = { [unowned self] in ended($0, refused: nil) }
        switch job.hook {
        case .setup: return spawner.setUp(command, timeout: timeout, done: done)
        case .ready where mayRepeatReady, .readyOfRole where mayRepeatReady:
            return spawner.runSealed(command, timeout: timeout) { [unowned self] in ended($0, refused: $1) }
        default: return spawner.run(command, timeout: timeout, splitsOutput: job.hook == .initialise, done: done)
        }
    }

    /// Returns nil if there is nothing to run. Decided only now, because an earlier job may have changed the node.
    private func takeCommand(of job: Job) -> [String]? {
        // The other nodes have never heard of a new node. They do know a prepared one, even if it never got ready.
        if job.hook == .removed, job.node.membership == .new || departure(of: job.node) == .complete { return nil }
        // A second request to remove a node may have waited behind the first.
        if job.hook == .removed, job.node.lifecycle.record.intent == .removed { return nil }
        guard let command = job.node.wanted.hooks.commands[job.hook] else { return nil }
        guard [.ready, .readyOfRole].contains(job.hook), skipsReady else { return command }
        let note = HookNotes.onSkipped(job.hook, in: job.node.wanted, among: nodes.wanted)
        events.record(.warning, node: job.node.name, message: note)
        return nil
    }

    private func ended(_ result: NodeCommand.Result, refused attempt: RefusedAttempt?) {
        cancelCommand = nil
        let job = jobs.removeFirst()
        let omitted = result.lines.count - Self.maxLines
        if omitted > 0 { record("(\(omitted) earlier lines omitted)", of: job) }
        for line in result.lines.suffix(Self.maxLines) { record(line, of: job) }
        let complaint: Sentence? =
            switch job.hook {
            case .initialise: acceptID(from: result, of: job.node).map { Sentence($0) }
            case .setup: acceptSetup(result)
            default: Self.complaint(about: result, refused: attempt)
            }
        let place: Sentence = job.hook == .setup ? "" : " in \(node: job.node.name)"
        let problem: Sentence? = complaint.map { "the hook `\(job.hook.key)` failed\(place): \($0)" }
        if let problem { events.record(.hookFailed, node: job.node.name, message: problem) }
        job.done(problem)
        startNext()
        waiters.hasChanged = true
    }

    private static func complaint(about result: NodeCommand.Result, refused attempt: RefusedAttempt?) -> Sentence? {
        guard let attempt, attempt.isAtLocalServer || result.complaint != nil else {
            return result.complaint.map { Sentence($0) }
        }
        let subject = result.complaint.map { "\($0). It" } ?? "it"
        let entry = attempt.entry.map(YAMLText.quoted) ?? "the file's folder"
        return
            "\(subject) \(attempt.text), but a `ready` hook that runs again can reach only the nodes of this cluster "
            + "and their folders. If the hook is safe to repeat, add \(entry) to `allow_outside` in cluster.yaml, "
            + "and apply that with `up --update`. Otherwise, turn the hook into a role with `job: once`"
    }

    private func record(_ line: String, of job: Job) {
        events.record(.hook, node: job.node.name, message: "\(job.hook.key): \(line.prefix(Self.maxLineLength))")
    }
}
