import CommandKit
import ControlAPI

extension Verb {
    static let start = Verb(
        name: "start",
        summary: "start nodes that are not running",
        operands: "NODE…",
        operandCount: 1...1_000,
        options: [ChangeNotes.option],
        details: """
            Starts the nodes and the roles that they come after, and returns when they are ready. This also starts a
            node that has failed after too many crashes, and resets its count of crashes.
            """,
        examples: [("start node-2", "start node-2 again"), ("start all", "start all nodes that are not running")],
        run: NodeAction.start.run
    )

    static let stop = forNodes(
        .stop,
        "stop nodes, and keep their data",
        details: """
            Sends SIGTERM to the nodes, and SIGKILL if they have not exited after 5 seconds. You can change the signal
            and the time under `stop` in cluster.yaml. The nodes stay stopped until you run `start` or `up`.
            """,
        examples: [("stop node-2", "stop node-2"), ("stop 1 3", "stop two nodes")]
    )

    static let kill = Verb(
        name: "kill",
        summary: "kill nodes, to simulate a crash",
        operands: "NODE…",
        operandCount: 1...1_000,
        options: [Kill.time, Kill.power, Kill.torn, Kill.signal],
        details: """
            Kills the nodes' processes, and returns when they have exited. The restart policy in cluster.yaml decides
            whether the nodes are restarted. With --for, they stay down for that time, unless you run `start` or `up`
            earlier.

            A killed node keeps everything that it has written to its files. With --power, the nodes that you name die
            at the same moment, and lose the data that they have not synced to disk. This needs `power_cuts: true` in
            cluster.yaml.

            With --signal, the command only sends that signal to the main process of each node, and returns at once.
            """,
        examples: [
            ("kill node-2", "watch node-2 crash and come back"),
            ("kill node-2 --for 10s", "see how the others manage without node-2"),
            ("kill all --power", "see what survives a power cut"),
            ("kill --signal HUP web", "have the nodes of the role `web` reload their settings"),
        ],
        run: Kill.run
    )

    static let pause = forNodes(
        NodeAction(operation: .pause, participle: "paused") { _, now in .when(now.state == .paused) },
        "freeze nodes, as if they hung",
        details: """
            Suspends the nodes' processes. A paused node keeps its connections open, but does not answer until you run
            `resume`.
            """,
        examples: [("pause node-2", "make node-2 hang")]
    )

    static let resume = forNodes(
        NodeAction(operation: .resume, participle: "resumed") { _, now in .when(now.state != .paused) },
        "let paused nodes continue",
        examples: [("resume node-2", "resume node-2"), ("resume all", "resume all paused nodes")]
    )

    static let rebind = forNodes(
        NodeAction(operation: .rebind, participle: "rebound") { _, _ in .done },
        "reset the simulated NAT router in front of nodes",
        details: """
            Makes the NAT forget its port mappings, as happens when a phone changes networks. The node's connections are
            reset, and its new connections come from other ports. The NAT's public address stays the same.

            This works only for nodes that have the setting `nat` in cluster.yaml. `supervisor rebind all` selects all
            those nodes.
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
            ("restart all --update", "restart all nodes, and apply your changes"),
            ("restart all --rolling", "restart one node at a time, so that the cluster stays available"),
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
    static let rolling = CommandOption(
        "rolling",
        "restart one node at a time, and wait for the mesh to form again after each"
    )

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
            if !isFormed { throw Shortfall(status).timeout(after: "the restart of \(node: name)") }
            invocation.console.note("restarted \(invocation.console.labels.label(of: name))")
        }
        try all.compare(client, invocation.console)
        try all.show(invocation)
    }
}
