import Basics
import ClusterConfig
import ClusterFiles
import CommandKit
import ControlAPI
import Copies
import JSON
import Posix
import WebSocket

// `check` tests a node against the rules of the protocol. The rules and their tests are in Rules/.
//
//     MeshCheck       runs the user's program in a TemporaryMesh; a node at a given address needs none
//     Rule            a demand, with the function that tests it; Rule+All lists them
//     NodeCheck       runs each rule's test, acting as the node's clients (Client) and peers (Peer)
//     RuleVerdict     the result for one rule: kept, broken or skipped
//     GossipMistake   recognises the usual causes of a broken rule
//     CheckReport     prints the RuleVerdict of each rule, as text or as JSON

extension Verb {
    package static let checkNode = Verb(
        name: "check",
        summary: "check that your node program follows the gossip protocol",
        options: [Check.address, Check.only, Check.list, TemporaryMesh.copy],
        details: """
            Starts the program from cluster.yaml in a temporary cluster of up to three nodes, and talks to them as a
            client and as a peer. Your own nodes and files are not changed.

            With --address, the command checks a node that is already running instead. It sends that node a few test
            transactions, which stay in the node and spread to its peers. If the node has a token, set CLIENT_TOKEN_FILE
            and MESH_SECRET_FILE in your shell.

            For each rule that the program breaks, the command prints what it sent, what it expected, what it received,
            and the usual cause. It exits with code 1 if a rule is broken.
            """,
        examples: [
            ("check", "check the program in cluster.yaml, or else the built-in node"),
            ("check --only 6", "check only rule 6"),
            (
                "check --address ws://localhost:4001",
                "check a running node; this skips the rules that need a restart or the node's folder"
            ),
        ],
        run: Check.run
    )
}

enum Check {
    static let address = CommandOption(
        "address",
        value: "ADDRESS",
        "check the running node at this address, and leave test transactions in it"
    )
    static let only = CommandOption("only", value: "RULE", "check only the rule with this number")
    static let list = CommandOption("list", "list the rules with their numbers")

    @Sendable static func run(_ invocation: Invocation) throws(Failure) {
        let (arguments, console) = (invocation.arguments, invocation.console)
        if arguments.has(list) {
            if invocation.wantsJSON { return try console.print(.array(Rule.all.map(\.json))) }
            return try console.print(CheckReport.list(Rule.all, console.style))
        }
        let number = try arguments.number(only, in: 1...Rule.all.count, of: invocation.verb)
        var line = LiveLine(console)
        defer { line.clear() }
        var report = try check(rules(for: number), invocation) { rule in
            line.draw("checking rule \(rule.number): \(rule.title)")
        }
        line.clear()
        report.verdicts.removeAll { number != nil && $0.rule.number != number && !$0.isBroken }
        try report.show(invocation)
    }

    /// Returns all rules; or one, and those that decide whether it can be judged.
    private static func rules(for number: Int?) -> [Rule] {
        guard let number else { return Rule.all }
        let needed = Rule.all[number - 1].needs.intersection(Rule.running)
        return Rule.all.filter { $0.number == number || needed.contains($0.number) }
    }

    /// Checks the node at the address of the command line, or the program of cluster.yaml.
    private static func check(
        _ rules: [Rule],
        _ invocation: Invocation,
        _ report: @escaping (Rule) -> Void
    ) throws(Failure) -> CheckReport {
        let start = MonotonicClock.now()
        if let text = invocation.arguments[address] {
            let verdicts = try check(nodeAt: text, rules, invocation, report)
            return CheckReport(subject: text, verdicts: verdicts, duration: MonotonicClock.now() - start)
        }
        let layout = try invocation.announcedLayout()
        let plan = try invocation.builtPlan(in: layout)
        if let spoken = plan.carrier.onlyProtocol {
            throw Failure(
                .configuration,
                "`check` tests nodes that exchange HANDSHAKE and TRANSACTION messages, "
                    + "but your nodes speak \(spoken.name)",
                advice: "Test them with: supervisor hunt, or: \(spoken.test)"
            )
        }
        invocation.noteUnused(by: plan, in: layout)
        guard plan.roles.isEmpty else {
            throw Failure(
                .configuration,
                "`check` tests three nodes of one program, and cluster.yaml has roles",
                advice: "Give it a file without roles, with --file, or test the whole cluster with: supervisor hunt"
            )
        }
        if plan.hasNetwork {
            invocation.console.note(
                "`check` ignores the simulated network in cluster.yaml (regions, uplinks, jitter and NAT). "
                    + "`supervisor hunt` does use those settings"
            )
        }
        if let advice = OriginalNode.advice(in: layout) {
            throw Failure(.configuration, "cannot tell how to run the program in node-1", advice: Sentence(advice))
        }
        let command = plan.worker.command
        let subject = command == ClusterPlan().worker.command ? "the built-in node" : command.joined(separator: " ")
        let verdicts = try check(plan, in: layout, rules, invocation, report)
        return CheckReport(subject: subject, verdicts: verdicts, duration: MonotonicClock.now() - start)
    }

    private static func check(
        nodeAt text: String,
        _ rules: [Rule],
        _ invocation: Invocation,
        _ report: (Rule) -> Void
    ) throws(Failure) -> [RuleVerdict] {
        guard let url = try? WebSocketURL(text), url.scheme == .webSocket else {
            throw .usage("--address takes an address such as ws://localhost:4001, not \"\(text)\"", of: invocation.verb)
        }
        let shell = NodeSurroundings(directory: ".", variables: CurrentProcess.environment())
        let credentials = try reporting(NodeCredentials(shell))
        do {
            let check = try NodeCheck(
                [CheckedNode(name: text, address: url)],
                nil,
                until: invocation.deadline,
                credentials: credentials
            )
            var verdicts: [RuleVerdict] = []
            for rule in rules {
                report(rule)
                verdicts.append(try check.verdict(on: rule, after: verdicts))
            }
            try check.end()
            return verdicts
        } catch {
            throw Failure(error)
        }
    }

    /// Checks the program of cluster.yaml in a temporary mesh, which is gone afterwards in any case.
    private static func check(
        _ plan: ClusterPlan,
        in layout: Layout,
        _ rules: [Rule],
        _ invocation: Invocation,
        _ report: @escaping (Rule) -> Void
    ) throws(Failure) -> [RuleVerdict] {
        let interruption = try reporting(SignalReceiver([.interrupt, .terminate, .hangUp]))
        let mesh = try TemporaryMesh(for: plan, in: layout, copyingWhole: try TemporaryMesh.wholePaths(invocation))
        for warning in mesh.warnings(invocation.console.labels) { invocation.console.note(warning) }
        var result: Result<[RuleVerdict], Failure>
        // Start and stop the daemon without a deadline or Ctrl-C: an interrupted command would leave it running.
        let start = DaemonStart(
            mesh.layout,
            invocation.console,
            DaemonWaiter(mesh.layout, invocation.console, until: nil)
        )
        do throws(Failure) {
            _ = try start.start()
            let client = try ControlClient(mesh.layout, DaemonWaiter(invocation, mesh.layout, interruption))
            let check = MeshCheck(mesh: mesh, client: client, deadline: invocation.deadline, report: report)
            result = .success(try check.run(rules))
            for caveat in try client.status().caveats { invocation.console.note(caveat.plain) }
        } catch {
            result = .failure(error)
        }
        let isBroken = (try? result.get())?.contains(where: \.isBroken) == true
        let said = if case .failure(let failure) = result { failure.message.plain } else { "" }
        let refusal = mesh.refusal(besidesLogs: said)
        if isBroken, let refusal, refusal.isCertain {
            result = .failure(refusal.failure)
        } else if let note = refusal?.note.plain ?? (isBroken ? mesh.noteOnLinks : nil) {
            invocation.console.note(note)
        }
        // There may be no daemon any more: it exits by itself if it cannot create its first nodes.
        if let daemon = try start.answeringDaemon() { _ = try daemon.client.shutDown(keep: false) }
        try mesh.delete()
        return try result.get()
    }
}
