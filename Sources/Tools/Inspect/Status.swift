import Basics
import ClusterConfig
import ClusterFiles
import CommandKit
import ControlAPI
import JSON
import Posix

extension Verb {
    package static let status = Verb(
        name: "status",
        aliases: ["ps"],
        summary: "show the state of the nodes and their connections",
        operands: "[NODE…]",
        operandCount: 0...1_000,
        options: [Status.watch, Status.ports],
        details: """
            Prints a table of the nodes, followed by a summary of the mesh. The mesh consists of the nodes and the
            connections between them. It is "formed" when all nodes are ready and connected. It is "converged" when
            all nodes also hold the same transactions.

            With --watch, the table is updated until the cluster is taken down or --timeout has passed. If the window is
            too small for all nodes, those with problems are shown first.

            With --json, the command prints all details. Together with --watch, it prints one JSON document per line.
            """,
        examples: [
            ("status", "show all nodes"),
            ("status node-1", "show only node-1"),
            ("status --ports", "also show every port that the nodes listen on"),
            ("status --watch", "update the table whenever something changes"),
            ("status --json", "print all details, for a script"),
        ],
        run: Status.run
    )
}

enum Status {
    static let watch = CommandOption("watch", letter: "w", "show the status again whenever something changes")

    static let ports = CommandOption(
        "ports",
        "show every port that the nodes listen on, and the named ports from cluster.yaml"
    )

    /// The least time between two drawings, so that a busy cluster does not flicker.
    private static let pause = Duration.milliseconds(100)

    @Sendable static func run(_ invocation: Invocation) throws(Failure) {
        let layout = try invocation.layout()
        // Check the operands first, so that a mistake in them is reported even without a cluster.
        _ = try NodeSelection(invocation)
        do throws(Failure) {
            let client = try ControlClient(layout, DaemonWaiter(invocation, layout))
            if invocation.arguments.has(watch) { return try follow(client, invocation) }
            try show(client, invocation)
        } catch {
            if error.exitCode == .noCluster { try showRecord(layout, invocation) }
            throw error
        }
    }

    /// Redraws the status after each event and each resizing of the window, until the daemon exits.
    private static func follow(_ client: ControlClient, _ invocation: Invocation) throws(Failure) {
        Readable.endWaitsWithReaderOfOutput()
        let events = try EventStream<ClusterEvent>(client.layout, client.waiter)
        // After SIGCONT other text may cover the window.
        let window = try reporting(SignalReceiver([.resize, .resume]))
        var screen = Screen(invocation.console)
        do throws(Failure) {
            repeat {
                if invocation.wantsJSON {
                    try show(client, invocation)
                } else {
                    try screen.draw(
                        text(client.status(measuring: true), client.layout, invocation, lineLimit: screen.lineLimit)
                    )
                }
                if MonotonicClock.now() >= invocation.endOfFollowing { return invocation.noteEndOfFollowing() }
            } while try waitForNews(events, window, until: invocation.endOfFollowing)
        } catch {
            // The daemon may exit between the event and the request for the status.
            if error.exitCode != .noCluster || error.kind == .daemonGone { throw error }
        }
        invocation.console.note("the cluster was taken down")
    }

    /// Returns when there is something new to show, but not before the pause is over, or at the end; false if the daemon has
    /// exited.
    private static func waitForNews(
        _ events: EventStream<ClusterEvent>,
        _ window: SignalReceiver,
        until end: Instant
    ) throws(Failure) -> Bool {
        guard let news = try events.drain(until: MonotonicClock.now() + pause) else { return false }
        if !news.isEmpty { return true }
        _ = try reporting(Readable.wait(for: [events.rawValue, window.rawValue], until: end))
        try reporting(window.clear())
        return try events.drain() != nil
    }

    /// Shows what is known without a daemon.
    private static func showRecord(_ layout: Layout, _ invocation: Invocation) throws(Failure) {
        let record: ClusterRecord?
        do {
            record = try StateFile.load(layout)
        } catch {
            throw Failure(error)
        }
        guard let status = try reporting(record?.status(in: layout)) else { return }
        if invocation.wantsJSON { return try invocation.console.print(document(status, invocation)) }
        try invocation.console.print(table(status, invocation).text)
    }

    private static func show(_ client: ControlClient, _ invocation: Invocation) throws(Failure) {
        let console = invocation.console
        if invocation.wantsJSON, invocation.arguments.operands.isEmpty {
            return try console.write(client.statusDocument(measuring: true) + [UInt8(ascii: "\n")])
        }
        let status = try client.status(measuring: true)
        if invocation.wantsJSON { return try console.print(document(status, invocation)) }
        try console.print(text(status, client.layout, invocation))
        if let version = status.supervisor?.version, version != Version.current {
            console.note(
                sentence: "the running daemon is version \(version), but this command is version \(Version.current)\n"
                    + "To replace the daemon without stopping the nodes, type: supervisor up"
            )
        }
    }

    /// Returns the nodes of the command line; all if it names none.
    ///
    /// - Throws: if the cluster lacks one of them.
    private static func selection(in status: ClusterStatus, _ invocation: Invocation) throws(Failure) -> NodeSelection {
        if invocation.arguments.operands.isEmpty { return .all }
        let selection = try NodeSelection(invocation)
        let missing = (selection.typedNames ?? []).filter { name in !status.nodes.contains { $0.name == name } }
        guard missing.isEmpty else { throw .noNodes(missing) }
        return selection
    }

    private static func document(_ status: ClusterStatus, _ invocation: Invocation) throws(Failure) -> JSONValue {
        let selection = try selection(in: status, invocation)
        var selected = status
        selected.nodes.removeAll { !selection.contains($0.name) }
        return selected.json
    }

    private static func table(_ status: ClusterStatus, _ invocation: Invocation) throws(Failure) -> StatusTable {
        var status = status
        for index in status.nodes.indices where invocation.arguments.has(ports) {
            try reporting(status.nodes[index].addListenersFromKernel())
        }
        var table = StatusTable(status, invocation.console)
        table.selection = try selection(in: status, invocation)
        table.showsNamedPorts = invocation.arguments.has(ports)
        // The hint is always true for a server such as PostgreSQL, so it appears only if the user names the node.
        table.showsGuards = table.selection != .all
        return table
    }

    /// Returns the table, and below it the crash that most nodes have in common, if there is one.
    private static func text(
        _ status: ClusterStatus,
        _ layout: Layout,
        _ invocation: Invocation,
        lineLimit: Int? = nil
    ) throws(Failure) -> String {
        var table = try table(status, invocation)
        table.lineLimit = lineLimit
        guard let diagnosis = CrashDiagnosis(status, in: layout),
            diagnosis.nodes.contains(where: table.selection.contains)
        else { return table.text }
        let lines = "\n\n\(diagnosis.text.text(with: NodeLabels(status)))"
        if let lineLimit {
            let rest = lineLimit - lines.count { $0 == "\n" }
            // In a small window, show only the table.
            if rest < lineLimit / 2 { return table.text }
            table.lineLimit = rest
        }
        table.explainedElsewhere = Set(diagnosis.nodes)
        return table.text + lines
    }
}

extension ClusterRecord {
    /// Returns what can be known without the daemon: which processes are running.
    func status(in layout: Layout) throws(SystemCallError) -> ClusterStatus {
        // A node that was restarted right before the daemon died may be missing from the record, but has its marker.
        let marked = try ProcessMarker.processes(of: layout)
        let labels = NodeLabels(aliases)
        var statuses: [NodeStatus] = []
        for node in nodes {
            let recorded = try identity(of: node, in: layout)?.isAlive() == true ? node.process?.pid : nil
            let pid = recorded ?? ProcessMarker.leaders(among: marked[layout.marker(of: node.name)] ?? []).first?.pid
            var status = NodeStatus(
                name: node.name,
                // Show a running node as unready, because only the daemon knows whether it is ready.
                state: pid == nil ? .stopped : .unready,
                port: node.port,
                isPublic: !node.isPrivateByRequest,
                directory: layout.nodePath(node.name)
            )
            status.role = node.role?.name
            status.index = node.role?.index
            if node.role != nil { status.label = labels.label(of: node.name) }
            status.published = node.aliases.published
            (status.isJob, status.isDone) = (node.isDone, node.isDone)
            status.host = hosts?.host(of: node.name) ?? status.host
            status.pid = pid.map { Int($0) }
            status.restarts = node.restarts
            status.id = try InitRecord(in: status.directory).read()?.id
            statuses.append(status)
        }
        let mesh = MeshStatus(isFormed: false, isConverged: false, links: 0, linksExpected: 0)
        var status = ClusterStatus(
            name: name,
            directory: layout.directory,
            supervisor: nil,
            mesh: mesh,
            nodes: statuses
        )
        status.hasPools = statuses.contains { layout.hasPoolFile(of: $0.name) }
        status.takesSubmissions = false
        return status
    }
}
