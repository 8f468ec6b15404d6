import Basics
import ClusterConfig
import ClusterFiles
import CommandKit
import ControlAPI
import Init
import Inspect
import Posix

// This folder has the command's side of `supervisor up`. The daemon's side is in Sources/Cluster/Planning/Plan.
//
// This file has the first `up`, from reading cluster.yaml to the formed mesh. `RepeatedUp` has what is different when
// the cluster existed before, which includes `--update`. Up+Foreground.swift has `--foreground` and `--watch`.

extension Verb {
    static let up = Verb(
        name: "up",
        summary: "start the cluster, or add nodes until it has N",
        operands: "[N] [ROLE…]",
        operandCount: 0...1_000,
        options: [Up.nodes, Up.foreground, Up.watch, Up.noWait, ChangeNotes.option, TakeBack.option],
        details: """
            Creates a folder for each node, starts the nodes, and returns when they are ready and connected to each
            other. Without N, it starts as many nodes as cluster.yaml asks for. `up` never removes a node.

            A background process, the daemon, keeps the nodes running. `up` starts the daemon if necessary.

            A role is a kind of node, such as `db` or `web`, that you define in cluster.yaml. If you name roles, `up`
            starts only those, and the roles that they come after. The other nodes get their folders, and stay stopped.

            Suppose that one role has several nodes, and every other role has just one. Then N is the number of nodes
            in that one role, not the total. For example, if cluster.yaml has one `db` node and three `web` nodes,
            `up 5` gives you one `db` node and five `web` nodes.

            Suppose that cluster.yaml has a role `peer` with several nodes, and a separate role `peer1` with one node.
            Then `up 5` starts five nodes in total: one of `peer1` and four of `peer`. The two roles are counted
            together, because their names differ only by a number at the end.

            --timeout limits how long the command waits for the nodes to start. Once they are ready, --timeout has no
            effect, even if the command keeps running because of --foreground.
            """,
        examples: [
            ("up 3", "start three nodes that are connected to each other"),
            ("up 5 --timeout 1m", "grow to five nodes, and wait for at most a minute"),
            ("up db web", "start two roles, and all roles that they come after"),
            ("up --update", "restart the nodes whose settings, files or program have changed"),
            ("up --foreground", "start the cluster, and show its logs until Ctrl-C"),
            ("up 3 --watch", "show the logs, and apply each change when you save it"),
        ],
        run: Up.run
    )
}

/// One run of `supervisor up`.
struct Up {
    static let nodes = CommandOption(
        "nodes",
        letter: "n",
        value: "N",
        "the number of nodes, the same as `up N` (default: as in cluster.yaml)"
    )
    static let foreground = CommandOption(
        "foreground",
        "show the logs until Ctrl-C, which stops the cluster and keeps its data"
    )
    static let watch = CommandOption(
        "watch",
        "like --foreground, but also restart the nodes when you change their settings, files or program"
    )
    static let noWait = CommandOption("no-wait", "return without waiting for the nodes to be ready and connected")

    /// The daemon that `up` talks to, and what `up` has found before it asked for any nodes.
    struct Daemon {
        let client: ControlClient
        /// Whether this command has started the daemon.
        let isNew: Bool
        /// Whether the cluster had nodes before this command, running or not.
        let hadNodes: Bool
        /// How a running cluster differed from its files; nil if the daemon is new.
        var comparison: Comparison?
        /// A time just before the hook `build` ran. Files that are newer may be its output.
        let timeBeforeBuild: Timestamp
        var runsOwnPrograms = false
    }

    /// The nodes that the daemon has begun to start.
    struct StartingNodes {
        let amount: AddNodes.Amount
        let answer: AffectedNodes
        /// Follows the daemon's events since before the request, so that it misses none.
        let formation: Formation
    }

    let invocation: Invocation
    /// How many nodes there should be; nil for as many as cluster.yaml says.
    let count: Int?
    /// The roles to start; none for the whole cluster.
    let roles: [String]
    var layout: Layout
    let interruption: SignalReceiver
    /// Nil without `--watch`.
    var watchMode: WatchMode?

    var console: Console { invocation.console }
    var mode: StartMode {
        invocation.arguments.has(ChangeNotes.option) || invocation.arguments.has(Self.watch) ? .update : .plain
    }

    @Sendable static func run(_ invocation: Invocation) throws(Failure) {
        var arguments = invocation.arguments
        let roles = try takeRoles(from: &arguments, of: invocation)
        var up = try Up(invocation, count: count(arguments, of: invocation.verb), roles: roles)
        if invocation.arguments.has(foreground) || invocation.arguments.has(watch) { return try up.runInForeground() }

        try up.recoverFoldersIfAsked()
        let plan = up.readConfiguration()
        let daemon = try up.findOrStartDaemon(for: plan)
        do {
            try up.reportingInterruption { () throws(Failure) in try up.startMesh(with: daemon) }
        } catch let error where [.timedOut, .interrupted].contains(error.exitCode) && !daemon.hadNodes {
            if plan?.roles.contains(where: { $0.job == .once }) == true { try up.holdBackWaitingJobs() }
            throw error
        }
    }

    /// Keeps the jobs with `job: once` from starting after this command has given up. The user may fill the database now.
    private func holdBackWaitingJobs() throws(Failure) {
        let client = try ControlClient(
            layout,
            DaemonWaiter(layout, console, until: MonotonicClock.now() + .seconds(5), interruption)
        )
        let jobs = try client.status().nodes.filter { $0.jobKind == .once && $0.state == .starting && $0.pid == nil }
        for job in jobs {
            try client.request(APICall(.stop, on: job.name))
            console.note(
                sentence: Advice.start([job]).offered(
                    "\(node: job.name) has not begun, and now waits until you start it"
                )
            )
        }
    }

    init(_ invocation: Invocation, count: Int?, roles: [String] = []) throws(Failure) {
        self.invocation = invocation
        self.count = count
        self.roles = roles
        layout = try invocation.announcedLayout()
        try layout.refuseNodeFolder()
        interruption = try reporting(SignalReceiver([.interrupt, .terminate, .hangUp]))
    }

    /// Runs a start of nodes. If the user interrupts it, this says that the daemon goes on.
    func reportingInterruption(_ start: () throws(Failure) -> Void) throws(Failure) {
        do {
            try start()
        } catch {
            // A Ctrl-C that is still pending would kill this process before it has printed the message.
            try reporting(interruption.clear())
            guard error.exitCode == .interrupted else { throw error }
            throw Failure(
                .interrupted,
                "interrupted; the cluster keeps running",
                advice: "Check it with: supervisor status\nStop it with: supervisor down --keep"
            )
        }
    }

    // MARK: Step 1: cluster.yaml

    /// Returns what cluster.yaml says, or nil if it has an error.
    ///
    /// It is the daemon that reports such an error, because a running daemon may have variables that this shell lacks.
    func readConfiguration() -> ClusterPlan? { try? layout.loadPlan() }

    /// Carries out `--recover`, which enters existing folders into the state file again.
    func recoverFoldersIfAsked() throws(Failure) {
        guard invocation.arguments.has(TakeBack.option) else { return }
        try TakeBack(layout: layout, plan: layout.loadPlan(), console: console).run()
    }

    // MARK: Step 2: the daemon

    /// Connects to the cluster's daemon. If none is running, this runs the hook `build` and starts one.
    ///
    /// - Parameter environment: the variables of a new daemon; nil for those of this command.
    func findOrStartDaemon(for plan: ClusterPlan?, environment: [String: String]? = nil) throws(Failure) -> Daemon {
        // Look now, because a new daemon writes a state file of its own.
        let hadNodes = layout.hasRecord || OriginalNode(layout) != nil
        let timeBeforeBuild = Timestamp.now()
        let start = DaemonStart(
            layout,
            console,
            DaemonWaiter(invocation, layout, interruption),
            environment: environment
        )
        let (client, running) = try start.findOrStart { () throws(Failure) in
            // Under --watch, the user may correct cluster.yaml after a failed build.
            try build { (watchMode == nil ? plan : try? layout.loadPlan()).flatMap(Build.init) }
        }
        var daemon = Daemon(client: client, isNew: running == nil, hadNodes: hadNodes, timeBeforeBuild: timeBeforeBuild)
        daemon.runsOwnPrograms = plan?.runsOwnPrograms == true
        if let running {
            daemon.comparison = try RepeatedUp(up: self, daemon: daemon).compareSettingsThenRunBuild(running, plan)
        } else if let plan {
            try noteNewDaemon(for: plan)
        }
        if let plan, let note = OverriddenVariables.note(for: plan, in: layout) { console.note(note) }
        return daemon
    }

    /// Runs the hook `build`, if there is one.
    ///
    /// - Parameter current: returns the hook. Under `--watch`, it is called again for each attempt.
    func build(_ current: () throws(Failure) -> Build?) throws(Failure) {
        if let watchMode { return try watchMode.buildUntilRight(current) }
        try current()?.run(in: layout, console, until: invocation.deadline, interruption)
    }

    private func noteNewDaemon(for plan: ClusterPlan) throws(Failure) {
        // The build has run before there was a state folder for its result.
        if plan.hooks.build != nil { try reporting(BuildResult.record(nil, in: layout)) }
        invocation.noteUnused(by: plan, in: layout)
        if (try? FileInfo(at: layout.configFile)) == nil {
            Init.suggestDraft(in: layout, console) { Advice.down().then($1).instruction(Sentence($0)).plain }
        }
        if plan.original != nil {
            console.note(
                "running `\(plan.worker.command.joined(separator: " "))` in your folder node-1; "
                    + "any other nodes run in copies of that folder"
            )
        }
    }

    // MARK: Steps 3 and 4: the nodes and their mesh

    /// Has the daemon make the folders and start the nodes, waits until they are linked, and prints the result.
    func startMesh(with daemon: Daemon) throws(Failure) {
        let amount: AddNodes.Amount = count.map(AddNodes.Amount.upTo) ?? .configured
        let starting = try requestNodes(amount, from: daemon)
        if !daemon.isNew || mayHaveChanges(starting, daemon) {
            try RepeatedUp(up: self, daemon: daemon).finish(starting)
        } else {
            noteDotEnvProblems(of: starting)
            if invocation.arguments.has(Self.noWait) {
                try NodeReport(starting.answer.names, "started").show(invocation)
            } else {
                try waitForMesh(of: starting, daemon).show(invocation)
            }
        }
        UI.mention(daemon.client, invocation)
    }

    /// Returns whether nodes can be out of date: their folders are older than this command, or it goes on to watch.
    func mayHaveChanges(_ starting: StartingNodes, _ daemon: Daemon) -> Bool {
        daemon.hadNodes || !starting.answer.takenBack.isEmpty || watchMode != nil
    }

    /// Asks the daemon for nodes. It answers as soon as their folders exist.
    func requestNodes(_ amount: AddNodes.Amount, from daemon: Daemon) throws(Failure) -> StartingNodes {
        let formation = try Formation(daemon.client, console)
        // A new daemon has inherited this command's variables already.
        let shell = daemon.isNew ? nil : CurrentProcess.environment()
        var request = AddNodes(amount, environment: shell)
        request.roles = roles
        let answer = try daemon.client.addNodes(request, mode)
        for name in answer.takenBack {
            let label = console.labels.label(of: name)
            console.note(
                "\(label) starts with the data that was kept in its folder"
            )
        }
        answer.notes.forEach(console.note(sentence:))
        return StartingNodes(amount: amount, answer: answer, formation: formation)
    }

    func noteDotEnvProblems(of starting: StartingNodes) {
        DotEnv.notes(about: starting.answer.names, in: layout, labels: console.labels).forEach(console.note)
    }

    /// Returns when all nodes are ready and linked. Throws if a node fails, or when the time is up.
    func waitForMesh(of starting: StartingNodes, _ daemon: Daemon) throws(Failure) -> FormedCluster {
        let progress = try initialProgress(of: starting, daemon)
        let cluster = try starting.formation.wait(from: progress, until: invocation.deadlineForNodes())
        if daemon.runsOwnPrograms {
            let names = Set(starting.answer.names)
            if let note = try OpenPorts.note(on: cluster.status.nodes.filter { names.contains($0.name) }) {
                console.note(note)
            }
        }
        return cluster
    }

    /// Returns what to wait for. Paused nodes never get ready, and neither do the stopped nodes that the
    /// request has left alone.
    private func initialProgress(of starting: StartingNodes, _ daemon: Daemon) throws(Failure) -> FormationProgress {
        let names = Set(starting.answer.names)
        // `up 3` in a new cluster knows its nodes without asking.
        if !daemon.hadNodes, starting.amount == .upTo(names.count) { return FormationProgress(wanted: names.count) }
        let status = try daemon.client.status()
        let awaited = status.nodes.filter { node in
            node.state != .paused && (node.state != .stopped || names.contains(node.name))
        }
        var progress = FormationProgress(wanted: awaited.count)
        progress.excused = Set(status.nodes.filter { $0.isJob || !roles.isEmpty }.map(\.name)).subtracting(names)
        // No further event may come: perhaps no node had to be started, or the started ones fail again.
        progress.take(status)
        return progress
    }

    // MARK: The command line

    /// Removes the names of roles from the operands, and returns them.
    private static func takeRoles(from arguments: inout ParsedArguments, of invocation: Invocation) throws(Failure)
        -> [String]
    {
        let words = arguments.operands.filter(RoleName.isValid)
        if words.isEmpty { return [] }
        // If cluster.yaml is invalid, the daemon checks the names.
        if let known = (try? invocation.layout().loadPlan())?.roleNames {
            if known.isEmpty { return [] }
            if let name = words.first(where: { !known.contains($0) }) {
                throw .usage("there is no role \(name)\(NearestName.advice(name, in: known))", of: invocation.verb)
            }
        }
        arguments.operands.removeAll(where: words.contains)
        return words
    }

    /// Returns how many nodes there should be; nil for as many as cluster.yaml says.
    static func count(_ arguments: ParsedArguments, of verb: Verb) throws(Failure) -> Int? {
        if arguments.operands.count > 1 { throw .usage("up takes one number, and the names of roles", of: verb) }
        let operand = try arguments.count(in: 1...AddNodes.maxCount, of: verb)
        let option = try arguments.number(nodes, in: 1...AddNodes.maxCount, of: verb)
        if let operand, let option, operand != option {
            throw .usage("up \(operand) contradicts --nodes \(option); write only one of them", of: verb)
        }
        return operand ?? option
    }
}
