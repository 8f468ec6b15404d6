import Basics
import ClusterFiles
import CommandKit

extension Verb {
    static let start = Verb(
        name: "start",
        summary: "start nodes that are not running",
        operands: "NODE…",
        operandCount: 1...1_000,
        options: [ChangeNotes.option],
        details: "Forgets the earlier crashes of a node that has failed. Returns when the nodes are ready.",
        examples: [("start node-2", "start node-2 again"), ("start all", "start all that are not running")],
        run: NodeAction.start.run
    )

    static let stop = forNodes(
        .stop,
        "stop nodes until the next `start`",
        details:
            "Sends the signal that `stop` in cluster.yaml names, and SIGKILL after its timeout. Folders and data stay.",
        examples: [("stop node-2", "stop node-2"), ("stop 1 3", "stop two nodes")]
    )

    static let kill = Verb(
        name: "kill",
        summary: "kill the processes of nodes, like a crash",
        operands: "NODE…",
        operandCount: 1...1_000,
        options: [Kill.time, Kill.power, Kill.torn],
        details: """
            cluster.yaml decides whether the nodes are restarted. With --for they are restarted when the time is over, or
            earlier by `start` or `up`. Returns when the processes have exited.

            A killed node keeps all that it has written. With --power the nodes die at once, and their files lose what was not
            synchronised. That needs `power_cuts: true` in cluster.yaml.
            """,
        examples: [
            ("kill node-2", "watch node-2 crash and come back"),
            ("kill node-2 --for 10s", "see how the others manage without node-2"),
            ("kill all --power", "see what survives a power cut"),
        ],
        run: Kill.run
    )

    static let pause = forNodes(
        NodeAction(operation: .pause, participle: "paused") { _, now in .when(now.state == .paused) },
        "suspend the processes of nodes",
        details: "A paused node keeps its connections, but answers nobody until `resume`.",
        examples: [("pause node-2", "make node-2 hang")]
    )

    static let resume = forNodes(
        NodeAction(operation: .resume, participle: "resumed") { _, now in .when(now.state != .paused) },
        "resume paused nodes",
        examples: [("resume node-2", "resume node-2"), ("resume all", "resume all paused nodes")]
    )

    static let rebind = forNodes(
        NodeAction(operation: .rebind, participle: "rebound") { _, _ in .done },
        "make the NATs of nodes forget their mappings",
        details: """
            As when a phone changes networks, the node's connections are reset, and it sends from new ports. Its gateway
            keeps its address. The node needs a `nat` in cluster.yaml; `all` means all that have one.
            """,
        examples: [("rebind node-2", "see whether the others find node-2 again")]
    )

    private static func forNodes(
        _ action: NodeAction,
        _ summary: String,
        details: String = "",
        examples: [(String, String)]
    ) -> Verb {
        Verb(
            name: action.operation.rawValue,
            summary: summary,
            operands: "NODE…",
            operandCount: 1...1_000,
            details: details,
            examples: examples,
            run: action.run
        )
    }

    static let restart = Verb(
        name: "restart",
        summary: "stop nodes and start them again",
        operands: "NODE…",
        operandCount: 1...1_000,
        options: [Restart.rolling, ChangeNotes.option],
        details: "Returns when the nodes are ready again.",
        examples: [
            ("restart node-2", "restart node-2"),
            ("restart all --update", "with what you have changed in cluster.yaml and the template"),
            ("restart all --rolling", "one after the other, so that the mesh stays up"),
        ],
        run: Restart.run
    )
}

extension NodeAction {
    static let start = NodeAction(operation: .start, participle: "started") { _, now in .whenReady(now) }
    static let stop = NodeAction(operation: .stop, participle: "stopped") { _, now in
        .when(now.pid == nil && [.stopped, .failed, .created].contains(now.state))
    }
}

enum Restart {
    static let rolling = CommandOption("rolling", "one node after the other, each once the mesh has formed again")

    static let action = NodeAction(operation: .restart, participle: "restarted") { before, now in
        // If the node still has its old process id, the restart has not begun.
        before?.pid != nil && now.pid == before?.pid ? .waiting : .whenReady(now)
    }

    @Sendable static func run(_ invocation: Invocation) throws(Failure) {
        guard invocation.arguments.has(rolling) else { return try action.run(invocation) }
        let selection = try NodeSelection(invocation)
        let client = try ControlClient(invocation)
        let names = try action.names(of: selection, client, invocation)
        let action = try action.prepared(client, invocation)
        var all = NodeReport([], action.participle)
        for name in names {
            let deadline = invocation.deadlineForNodes()
            let one = try action.perform(on: [name], client, invocation.console, until: deadline)
            all.status = one.status ?? all.status
            try all.note(name) { () throws(Failure) in
                if let failure = one.failures.first?.failure { throw failure }
            }
            // With one node down already, restarting the next could cut the mesh.
            if !all.failures.isEmpty { break }
            let (isFormed, status) = try StatusWaiter(client).look(until: deadline) { Shortfall($0).isAsFormedAsCanBe }
            if !isFormed { throw Shortfall(status).timeout(after: "the restart of \(name)") }
            invocation.console.note("restarted \(invocation.console.labels.label(of: name))")
        }
        try all.compare(client, invocation.console)
        try all.show(invocation)
    }
}
