import Basics
import ClusterConfig
import ClusterFiles
import CommandKit
import ControlAPI
import JSON
import Posix

/// The common part of `start`, `stop`, `restart`, `kill`, `pause` and their like: requests the operation for each node, then
/// waits until the status shows its effect.
struct NodeAction: Sendable {
    enum Outcome {
        case waiting
        case done
        case failed(String)
        /// The node was stopped or paused before it was ready.
        case halted(NodeStatus)
    }

    /// How many nodes are asked at once, each over a connection of its own.
    private static let batchSize = 64

    let operation: Route.Operation
    var parameters: APICall.Parameters = [:]
    var body: [UInt8] = []
    /// The past participle for reports, such as `stopped`.
    let participle: String
    /// Compares a node's status before the operation with the present one.
    let outcome: @Sendable (_ before: NodeStatus?, _ now: NodeStatus) -> Outcome

    /// Runs the operation on the nodes that the command line names.
    @Sendable func run(_ invocation: Invocation) throws(Failure) {
        let selection = try NodeSelection(invocation)
        let client = try ControlClient(invocation)
        var names = try selection.names(in: client)
        if operation == .rebind, case .all = selection {
            // If no node has a NAT, the daemon's refusal for the first one says what to write.
            let behindNAT = try client.status().nodes.filter { $0.nat != nil }.map(\.name)
            names = behindNAT.isEmpty ? Array(names.prefix(1)) : behindNAT
        }
        if operation == .resume, case .all = selection {
            let paused = try client.status().pausedNodes
            if !paused.isEmpty { names = paused }
        }
        let action = try prepared(client, invocation)
        var report = try action.perform(on: names, client, invocation.console, until: invocation.deadlineForNodes())
        if startsNodes { try report.compare(client) }
        try report.show(invocation)
    }

    private var startsNodes: Bool { operation == .start || operation == .restart }

    /// Runs the build before a restart, and returns the action with what `--update` needs.
    func prepared(_ client: ControlClient, _ invocation: Invocation) throws(Failure) -> NodeAction {
        let updates = startsNodes && invocation.arguments.has(ChangeNews.option)
        guard updates || operation == .restart else { return self }
        let comparison = try client.compare(isExact: updates, withNodes: false)
        if updates, comparison == nil { try client.requireLaterRelease() }
        if operation == .restart {
            let build = comparison.map(Build.init) ?? (try? client.layout.loadPlan()).flatMap(Build.init)
            try build?.run(in: client.layout, invocation.console, until: invocation.deadline)
        }
        var action = self
        action.parameters = ["update": updates]
        if updates, comparison != nil {
            action.body = ShellVariables(environment: CurrentProcess.environment()).json.bytes()
        }
        return action
    }

    func perform(
        on names: [String],
        _ client: ControlClient,
        _ console: Console,
        until deadline: Instant
    ) throws(Failure) -> NodeReport {
        let watch = try ClusterWatch(client, console: console)
        let before = Self.byName(try client.status())
        var report = try begin(on: names, client, until: deadline)
        if !report.done.isEmpty { try wait(for: &report, before, watch, until: deadline) }
        return report
    }

    /// Returns when the daemon has carried out the requests. A restarted node, for instance, has a new process then, but need
    /// not be ready.
    func begin(
        on names: [String],
        _ client: ControlClient,
        until deadline: Instant
    ) throws(Failure) -> NodeReport {
        var report = NodeReport([], participle)
        for start in stride(from: 0, to: names.count, by: Self.batchSize) {
            let batch = names[start...].prefix(Self.batchSize)
            try request(for: batch, client.layout, client.waiter.until(deadline), &report)
        }
        return report
    }

    /// Sends all requests before reading the first response: the daemon responds only when a node is done.
    private func request(
        for names: some Sequence<String>,
        _ layout: Layout,
        _ waiter: DaemonWaiter,
        _ report: inout NodeReport
    ) throws(Failure) {
        let requests = try names.map { name throws(Failure) in
            let client = try ControlClient(layout, waiter)
            try client.send(APICall(operation, on: name, parameters, body: body))
            return (name, client)
        }
        for (name, client) in requests {
            try report.note(name) { () throws(Failure) in
                do throws(Failure) {
                    try client.answer(lacking: "\(name) is not \(participle)")
                } catch {
                    // Ignore a timeout here: `wait` then reports the node's state, which tells the user more.
                    if error.exitCode != .timedOut { throw error }
                }
            }
        }
    }

    private func wait(
        for report: inout NodeReport,
        _ before: [String: NodeStatus],
        _ watch: ClusterWatch,
        until deadline: Instant
    ) throws(Failure) {
        let accepted = report.done
        let outcomes = { (status: ClusterStatus) -> [(String, Outcome)] in
            let now = Self.byName(status)
            return accepted.map { name in
                if startsNodes, status.mesh.blocked > 0, let node = now[name], !node.waitsFor.isEmpty {
                    return (name, .failed(node.stateText))
                }
                return (name, now[name].map { outcome(before[name], $0) } ?? .failed("\(name) was removed"))
            }
        }
        let (_, status) = try watch.look(until: deadline) { status in
            outcomes(status).allSatisfy { if case .waiting = $0.1 { false } else { true } }
        }
        if startsNodes { report.status = status }
        let nodes = Self.byName(status)
        for (name, outcome) in outcomes(status) {
            let isWaiting = nodes[name]?.waitsFor.isEmpty == false
            let advice = "Find out why with: supervisor \(isWaiting ? "status" : "logs \(name)")"
            switch outcome {
            case .done: continue
            case .failed(let reason): report.fail(name, Failure(.failed, reason, advice: advice))
            case .halted(let node): report.fail(name, node.haltFailure)
            case .waiting:
                let state = nodes[name]?.stateText ?? "\(name) is gone"
                report.fail(name, Failure(.timedOut, "timed out: \(state)", advice: advice))
            }
        }
    }

    private static func byName(_ status: ClusterStatus) -> [String: NodeStatus] {
        Dictionary(status.nodes.map { ($0.name, $0) }, uniquingKeysWith: { first, _ in first })
    }
}

extension NodeAction.Outcome {
    static func whenReady(_ now: NodeStatus) -> NodeAction.Outcome {
        switch now.state {
        case .ready: .done
        case .failed: .failed(now.failureText)
        case .stopped, .paused: .halted(now)
        case .created, .starting, .unready, .stopping, .backoff: .waiting
        }
    }

    static func when(_ isDone: Bool) -> NodeAction.Outcome { isDone ? .done : .waiting }
}

/// The result of a command for each of several nodes.
struct NodeReport {
    /// The past participle for the report, such as `stopped`.
    private let participle: String
    private(set) var done: [String]
    private(set) var failures: [(node: String, failure: Failure)] = []
    /// The cluster after a start or a restart.
    var status: ClusterStatus?
    private var news: ChangeNews?

    init(_ done: [String], _ participle: String) {
        self.done = done
        self.participle = participle
    }

    /// Runs `body` and records its result for the node; rethrows only if there is no daemon any more.
    mutating func note(_ node: String, _ body: () throws(Failure) -> Void) throws(Failure) {
        do {
            try body()
            done.append(node)
        } catch {
            if error.exitCode == .noCluster { throw error }
            failures.append((node, error))
        }
    }

    /// Replaces a node's success by a failure.
    mutating func fail(_ node: String, _ failure: Failure) {
        done.removeAll { $0 == node }
        failures.append((node, failure))
    }

    /// Finds out what the started nodes have got, and what is out of date.
    mutating func compare(_ client: ControlClient) throws(Failure) {
        news = try client.compare(isExact: false).map(ChangeNews.init)
    }

    /// Prints the successes, and throws the failures as one.
    func show(_ invocation: Invocation) throws(Failure) {
        if invocation.wantsJSON {
            try invocation.console.print(json)
        } else if !done.isEmpty {
            invocation.console.note("\(participle) \(ReadableText.list(done))\(news?.suffix(for: done) ?? "")")
        }
        for note in notes { invocation.console.note(note) }
        guard let first = failures.first?.failure else { return }
        if done.isEmpty, failures.allSatisfy({ $0.failure == first }) { throw first }
        let lines = failures.map { node, failure in
            failure.message.contains(node) ? failure.message : "\(node): \(failure.message)"
        }
        let code = done.isEmpty ? first.exitCode : .someOnly
        throw Failure(code, lines.joined(separator: "\n"), advice: first.advice)
    }

    private var notes: [String] {
        guard let status else { return [] }
        guard let news else {
            let isBehind = status.unappliedConfiguration != nil || status.nodes.contains { !$0.outdated.isEmpty }
            return isBehind ? ["the nodes lack changes of their files. To apply them: supervisor up --update"] : []
        }
        return news.keptFiles(of: done + failures.map(\.node)) + news.unapplied(paused: status.pausedNodes)
    }

    private var json: JSONValue {
        let failed = failures.map { failure -> JSONValue in
            ["node": .string(failure.node), "message": .string(failure.failure.message)]
        }
        let named = Set(done + failures.map(\.node))
        let updated = status?.nodes.filter { named.contains($0.name) }.flatMap(\.updated)
        return [
            "nodes": .array(done.map(JSONValue.string)), "failed": .array(failed),
            "updated": .strings(Set(updated ?? []).sorted()),
            "unapplied_configuration": .optional(status?.unappliedConfiguration, JSONValue.string),
        ]
    }
}
