import Basics
import ClusterFiles
import CommandKit
import ControlAPI
import Copies
import Posix
import Supervision
import WebSocket
import WireCalls

/// Checks a program in nodes of a ``TemporaryMesh``: first one alone, then all three.
struct MeshCheck {
    private static let logLineCount = 12
    /// The maximum length of a quoted log line. Programs may log what they receive, and one test message has a million
    /// characters.
    private static let maxLogLineLength = 200

    let mesh: TemporaryMesh
    let client: ControlClient
    let deadline: Instant?
    /// Called before each rule.
    let report: (Rule) -> Void

    /// Returns the verdicts in the order of the rules' numbers.
    func run(_ rules: [Rule]) throws(Failure) -> [RuleVerdict] {
        var verdicts: [RuleVerdict] = []
        // Whether the node runs at all, greets, and runs without its peers decides which other rules can be judged.
        let basics = Rule.running.union([Rule.greeting])
        let first = rules.filter { basics.contains($0.number) }
        let others = rules.filter { [.node, .ownNode].contains($0.setup) && !basics.contains($0.number) }
        try startNodes(1)
        try examine(1, first + others + rules.filter { $0.setup == .restart }, &verdicts)
        let together = rules.filter { $0.setup == .mesh }
        if together.contains(where: { $0.obstacle(verdicts) == nil }) {
            // Remove the first node, because the earlier rules have changed its folder and the mesh needs a fresh one.
            try client.request(APICall(.removeNode, on: .first), lacking: "\(node: NodeName.first) has not exited")
            try startNodes(TemporaryMesh.nodeCount)
        }
        try examine(TemporaryMesh.nodeCount, together, &verdicts)
        return verdicts.sorted(on: \.rule.number)
    }

    private func startNodes(_ count: Int) throws(Failure) {
        _ = try client.addNodes(AddNodes(.upTo(count)))
        let (givesIDs, setsUp) = (mesh.plan.hooks.givesIDs, mesh.plan.hooks.commands[.setup] != nil)
        guard givesIDs || setsUp else { return }
        // The check waits for these hooks first, so that a slow or failed hook does not count as a broken rule.
        let limit = MonotonicClock.now() + mesh.plan.hooks.timeout * (count + 2)
        let (isDone, _) = try StatusWaiter(client).look(until: deadline ?? limit) { status throws(Failure) in
            let waiting = status.nodes.first {
                givesIDs && $0.id == nil || setsUp && $0.pid == nil && $0.lastExit == nil
            }
            guard let node = waiting else { return true }
            if node.state == .failed { throw Failure(.failed, node.reason ?? node.stateText) }
            return false
        }
        if !isDone { throw Failure(.timedOut, "timed out: the hook `\(givesIDs ? "init" : "setup")` is still running") }
    }

    private func examine(_ count: Int, _ rules: [Rule], _ verdicts: inout [RuleVerdict]) throws(Failure) {
        guard !rules.isEmpty else { return }
        let names = NodeName.upTo(count)
        let logs = names.map { LogFile(of: $0, at: mesh.layout.logPath(of: $0)) }
        var control = NodeControl(
            original: mesh.original,
            arguments: mesh.plan.worker.command,
            restart: { () throws(CheckError) in
                try controlling { () throws(Failure) in
                    _ = try client.request(
                        APICall(.restart, on: names[0]),
                        lacking: "\(node: names[0]) has not restarted"
                    )
                }
            },
            condition: { () throws(CheckError) in
                let nodes = try controlling { () throws(Failure) in try client.status().nodes }
                let node = nodes.first { $0.name == names[0] }
                return NodeControl.Condition(
                    crashCount: node?.restarts ?? 0,
                    lastExit: node?.lastExit?.cause.text,
                    isReady: node?.state == .ready,
                    reason: node?.reason?.plain,
                    exitAdvice: node?.lastExit?.explanation?.advice
                )
            },
            newLog: { newLog(of: logs) }
        )
        control.repeatedCrash = { () throws(CheckError) in
            let nodes = try controlling { () throws(Failure) in try client.status().nodes }
            let crashing = nodes.first { $0.restarts >= NodeCheck.maxCrashes && $0.lastExit?.explanation != nil }
            guard let crashing, let summary = crashing.lastExit?.explanation?.summary.plain else { return nil }
            return
                "\(crashing.name) keeps exiting: \(summary.replacing(mesh.workingPath(of: mesh.node(crashing.name)), with: "."))"
        }
        let credentials = try client.credentials(of: names[0])
        do {
            let check = try NodeCheck(try nodes(count), control, until: deadline, credentials: credentials)
            check.loopback = mesh.loopback
            if count == 1 { try check.watchStart(playing: Array(try nodes(TemporaryMesh.nodeCount).dropFirst())) }
            for rule in rules {
                report(rule)
                verdicts.append(try check.verdict(on: rule, after: verdicts))
            }
            try check.end()
        } catch {
            throw Failure(error)
        }
    }

    private func nodes(_ count: Int) throws(CheckError) -> [CheckedNode] {
        try NodeName.upTo(count).map { name throws(CheckError) in
            let node = mesh.node(name)
            do {
                let address = try WebSocketURL(node.address)
                let (folder, loopback) = (mesh.layout.nodePath(node.name), mesh.loopback)
                let actual = loopback.isPlain ? nil : loopback.actualAddresses(of: name, port: address.port)
                var checked = CheckedNode(name: name.text, address: address, folder: folder, actualAddresses: actual)
                if case let directory = mesh.workingPath(of: node), directory != folder {
                    checked.directory = directory
                }
                return checked
            } catch {
                throw .control("\(node.name) has no WebSocket address: \(error)")
            }
        }
    }

    /// Returns the new lines in the nodes' logs, without stack traces. With several nodes, each line starts with the node's name.
    private func newLog(of logs: [LogFile]) -> NodeControl.Log {
        var crash: CrashReason?
        let lines = zip(1..., logs).map { number, log in
            var lines = log.readNew()
            while log.hasMore, !log.isUnsettled {
                lines = (lines + log.readNew()).suffix(CrashDiagnosis.searchedLineCount)
            }
            // Remove the temporary folder from paths, because it is gone by the time that the user reads them.
            let folder = mesh.workingPath(of: mesh.node(NodeName(number)))
            crash = crash ?? CrashReason(log: lines.map { $0.text.replacing(folder, with: ".") })
            return CrashDiagnosis.relevantLines(lines).suffix(Self.logLineCount).map { line in
                (logs.count > 1 ? "\(log.node)  \(line)" : line).shortened(to: Self.maxLogLineLength)
            }
        }
        return NodeControl.Log(lines: Array(lines.joined()), crash: crash)
    }
}

/// Converts a failure of the daemon into one of the check.
private func controlling<Result>(_ body: () throws(Failure) -> Result) throws(CheckError) -> Result {
    do {
        return try body()
    } catch {
        throw error.exitCode == .interrupted ? CheckError.interrupted : .control(error.message.plain)
    }
}

extension Failure {
    init(_ error: CheckError) {
        switch error {
        case .interrupted: self = .interrupted
        case .timedOut: self.init(.timedOut, "timed out before all rules were checked")
        case .system(let error): self.init(error)
        case .control(let message): self.init(.failed, Sentence(message))
        case .impossible(let reason): self.init(.failed, "cannot check the node: \(reason)")
        case .broken(let finding): self.init(.failed, "the node does not behave as expected: \(finding.expected)")
        }
    }
}
