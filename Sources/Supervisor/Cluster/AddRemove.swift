import Basics
import ClusterConfig
import ClusterFiles
import CommandKit
import ControlAPI
import Posix

extension Verb {
    static let add = Verb(
        name: "add",
        summary: "add nodes to the running cluster",
        operands: "[ROLE] [COUNT]",
        operandCount: 0...2,
        options: [Add.isPrivate],
        details: """
            Adds COUNT nodes, or one node if you give no count. The new nodes get the lowest free numbers. A role is a
            kind of node in cluster.yaml, such as `db` or `web`. If you leave out ROLE, the new nodes get the role that
            already has several nodes. If there is more than one such role, give ROLE.

            Returns when the new nodes have joined the mesh and fetched its transactions. If fetching takes more than a
            second, the command tells you so and returns, and the nodes go on fetching.
            """,
        examples: [
            ("add", "add one node"), ("add 2 --private", "add two nodes that accept no connections"),
            ("add peer 2", "add two nodes of the role peer"),
        ],
        run: Add.run
    )

    static let remove = Verb(
        name: "remove",
        aliases: ["rm"],
        summary: "stop nodes and remove them from the cluster",
        operands: "NODE…",
        operandCount: 1...1_000,
        options: [Remove.keep, Remove.force],
        details: """
            Stops the nodes, and deletes their folders. This also works while the cluster is down. If the folders hold
            any data, they go into a bin, from which `supervisor undelete` can bring them back.

            Before a running node is removed, it passes its transactions to another node. If that fails, the supervisor
            saves them in a file, and tells you how to send them again.
            """,
        examples: [
            ("remove node-3", "stop node-3 and delete its folder"),
            ("remove 4 5 --keep", "remove two nodes, but keep their folders"),
        ],
        run: Remove.run
    )
}

enum Add {
    static let isPrivate = CommandOption(
        "private",
        "add nodes that connect to others, but accept no connections themselves"
    )

    /// How long the command waits for the new nodes to fetch the mesh's transactions.
    private static let timeToCatchUp: Duration = .seconds(1)

    @Sendable static func run(_ invocation: Invocation) throws(Failure) {
        let arguments = invocation.arguments
        let (role, count) = try operands(of: invocation)
        let client = try ControlClient(invocation)
        let before = try client.status()
        let wanted = before.nodes.count(where: \.state.isMeantToRun) + count
        let formation = try Formation(client, invocation.console)
        let added = try client.addNodes(
            AddNodes(
                .more(count),
                role: role,
                isPublic: !arguments.has(isPrivate),
                environment: CurrentProcess.environment()
            )
        )
        added.notes.forEach(invocation.console.note(sentence:))
        for path in added.skipped {
            invocation.console.note("skipped \(path): \(FolderOrigin(of: path).text)")
        }
        // The daemon has time for the comparison while the new nodes start.
        let news = ChangeNotes(try client.compare(.nodes), invocation.console)
        news.unapplied(paused: before.pausedNodes).forEach(invocation.console.note)
        defer { ChangeNotes.reportOldLists(client, invocation.console) }
        let progress = FormationProgress(wanted: wanted, before: before)
        let deadline = invocation.deadlineForNodes()
        let cluster = try formation.wait(from: progress, added: added.names, until: deadline)
        let endOfWait = min(deadline, MonotonicClock.now() + timeToCatchUp)
        try formation.waitForPools(of: added.names, in: cluster, until: endOfWait).show(invocation)
    }

    /// Reads a role and a count, in either order.
    private static func operands(of invocation: Invocation) throws(Failure) -> (role: String?, count: Int) {
        var rest = invocation.arguments
        let place = rest.operands.firstIndex(where: RoleName.isValid)
        // A word names a role only if cluster.yaml has roles. If the file is invalid, the daemon reports the error.
        let hasRoles = place != nil && (try? invocation.layout().loadPlan())?.roles.isEmpty != true
        let role = place.flatMap { hasRoles ? rest.operands.remove(at: $0) : nil }
        guard rest.operands.count < 2 else { throw .usage("add takes one role and one count", of: invocation.verb) }
        return (role, try rest.count(in: 1...AddNodes.maxCount, of: invocation.verb) ?? 1)
    }
}

enum Remove {
    static let keep = CommandOption("keep", "keep the nodes' folders, so that a later `up` can use them again")

    static let force = CommandOption(
        "force",
        "also delete folders that `keep_data` protects, "
            + "and continue even if the command under `hooks.removed` in cluster.yaml fails"
    )

    @Sendable static func run(_ invocation: Invocation) throws(Failure) {
        if let (role, nodes) = try invocation.roles(in: invocation.arguments.operands).filter({ $1.count > 1 }).min(
            by: { $0.key < $1.key })
        {
            let labels = invocation.console.labels
            throw Failure(
                .usage,
                "\(role) is a role with several nodes (\(labels.text(of: nodes))); nothing was removed",
                advice:
                    "`remove` deletes data, so name each node that you mean, as in: supervisor remove \(labels.label(of: nodes[nodes.count - 1]))"
            )
        }
        let selection = try NodeSelection(invocation)
        let layout = try invocation.announcedLayout()
        let waiter = DaemonWaiter(invocation, layout)
        guard layout.runningDaemon == nil, let record = try? StateFile.load(layout),
            !record.nodes.contains(where: { record.isAlive($0, in: layout) })
        else { return try remove(selection, ControlClient(layout, waiter), invocation) }
        // Only a daemon deletes folders and writes the state file. This one starts no node.
        let client = try DaemonStart(layout, invocation.console, waiter).start(isForStopping: true)
        let result = Result { () throws(Failure) in try remove(selection, client, invocation) }
        _ = try ControlClient(layout, DaemonWaiter(layout, invocation.console, until: nil)).shutDown(keep: true)
        try result.get()
    }

    private static func remove(_ selection: NodeSelection, _ client: ControlClient, _ invocation: Invocation)
        throws(Failure)
    {
        var report = NodeReport([], "removed")
        let names = try selection.names(in: client)
        let (keeps, isForced) = (invocation.arguments.has(keep), invocation.arguments.has(force))
        let bin = Bin(client.layout)
        let newestBefore = try? bin.entry(nil)
        // The nodes of one request share an entry of the bin.
        let subject: Sentence = names.count == 1 ? .node(names[0]) : "a node"
        let lack: Sentence = "\(subject) has not exited, or is still handing over its transactions"
        try report.request(for: names, among: try client.status(), client, lacking: lack) {
            .removal(of: $0, keepsFolder: keeps, isForced: isForced)
        }
        defer { if !report.done.isEmpty { ChangeNotes.reportOldLists(client, invocation.console) } }
        try report.show(invocation)
        if !invocation.wantsJSON, let newest = try? bin.entry(nil), newest.number > newestBefore?.number ?? 0 {
            invocation.console.note(Undelete.advice)
        }
    }
}
