import Basics
import ClusterConfig
import ClusterFiles
import CommandKit
import ControlAPI
import Inspect
import Posix

// `up` has DaemonStart find or start the daemon, asks it for the nodes, and has Formation wait for the mesh; both are
// in CommandKit. With `--foreground` or `--watch`, Foreground then follows the logs, and a Watch applies each save.

extension Verb {
    static let up = Verb(
        name: "up",
        summary: "start the cluster, or add nodes to it until there are N",
        operands: "[N]",
        operandCount: 0...1,
        options: [Up.nodes, Up.foreground, Up.watch, Up.noWait, ChangeNews.option, TakeBack.option],
        details: """
            Starts the daemon if none is running, creates the folders up to node-N, starts the nodes, and returns when all are
            linked. Without N, cluster.yaml says how many nodes there are. --timeout limits the start; it does not end
            --foreground. A daemon of another version is replaced, while the nodes keep running.
            With roles, N is for the only role that has several nodes, together with a seed such as node1.
            """,
        examples: [
            ("up 3", "three nodes, linked with each other"),
            ("up 5 --timeout 1m", "two more"),
            ("up --update", "restart the nodes whose settings, files or program have changed"),
            ("up --foreground", "follow the logs; Ctrl-C stops the cluster and keeps its data"),
            ("up 3 --watch", "the same, and apply each change when you save it"),
        ],
        run: Up.run
    )
}

enum Up {
    static let nodes = CommandOption("nodes", letter: "n", value: "N", "the same as `up N`")
    static let foreground = CommandOption("foreground", "follow the logs until Ctrl-C, which acts like `down --keep`")
    static let watch = CommandOption("watch", "like --foreground, with --update at each save")
    static let noWait = CommandOption("no-wait", "return before the nodes are linked")

    @Sendable static func run(_ invocation: Invocation) throws(Failure) {
        let arguments = invocation.arguments
        let count = try count(arguments, of: invocation.verb)
        var layout = try invocation.announcedLayout()
        try refuseNodeFolder(layout)
        let interruption = try reporting(SignalWatch([.interrupt, .terminate, .hangUp]))
        let stays = arguments.has(Self.foreground) || arguments.has(watch)
        if stays {
            // With SIGPIPE the command would die, and leave the cluster running, when whoever reads the logs exits.
            CurrentProcess.ignoreBrokenPipes()
            // The user may move the cluster's directory while this command runs.
            try reporting(CurrentProcess.changeWorkingDirectory(to: layout.directory))
            layout = .ofWorkingDirectory(file: layout.file)
        }
        if arguments.has(TakeBack.option) {
            try TakeBack(layout: layout, plan: layout.loadPlan(), console: invocation.console).run()
        }
        // A daemon reports the errors of the file, and a running one may have variables that this shell lacks.
        let plan = try? layout.loadPlan()
        let watch = arguments.has(watch) ? try Watch(layout, plan, invocation.console, interruption) : nil
        let build = { (current: () throws(Failure) -> Build?) throws(Failure) in
            if let watch { return try watch.buildUntilRight(current) }
            try current()?.run(in: layout, invocation.console, until: invocation.deadline, interruption)
        }
        let beginning = Timestamp.now()
        // A new daemon writes a record of its own, at a moment of its choosing.
        let hadNodes = layout.hasRecord || OriginalNode(layout) != nil
        let start = DaemonStart(layout, invocation.console, DaemonWaiter(invocation, layout, interruption))
        let daemon = try start.findOrStart { () throws(Failure) in
            try build { (watch == nil ? plan : try? layout.loadPlan()).flatMap(Build.init) }
        }
        var before: Comparison?
        if let found = daemon.found {
            if let count { try refuseToShrink(found.nodes, to: count, plan) }
            try build { () throws(Failure) in
                before = try daemon.client.compare(isExact: true, withNodes: false)
                try checkFile(of: before, layout, invocation)
                return before.flatMap(Build.init)
            }
        } else if let plan {
            // A first build has had no state folder for its result.
            if plan.hooks.build != nil { try reporting(BuildResult.record(nil, in: layout)) }
            invocation.noteUnused(by: plan, in: layout)
            if (try? FileInfo(at: layout.configFile)) == nil {
                Init.suggestDraft(in: layout, invocation.console) { Advice.down().then($1).offered($0) }
            }
            if plan.original != nil {
                invocation.console.note(
                    "running `\(plan.worker.command.joined(separator: " "))` in node-1 and its clones"
                )
            }
        }
        if let plan { WithheldVariables.notes(for: plan, in: layout).forEach(invocation.console.note) }
        // --timeout limits neither following the logs nor stopping the cluster afterwards.
        let waiter = DaemonWaiter(layout, invocation.console, until: nil, interruption)
        var foreground: Foreground?
        do {
            if stays { foreground = try Foreground(ControlClient(layout, waiter), invocation, watch) }
            try grow(daemon, to: count, hadNodes: hadNodes, before: before, beganAt: beginning, watch, invocation)
            UI.mention(daemon.client, invocation)
            try foreground?.stay(until: interruption)
        } catch {
            // From here on a second Ctrl-C interrupts the cleanup.
            try reporting(interruption.clear())
            try endEarly(error, layout, waiter, startedDaemon: daemon.found == nil, invocation) { exit in
                // Ctrl-C may have ended the reader of the logs, too.
                try? foreground?.printLastLines(until: [exit, interruption.rawValue])
            }
        }
    }

    private static func updates(_ invocation: Invocation) -> Bool {
        invocation.arguments.has(ChangeNews.option) || invocation.arguments.has(watch)
    }

    /// Warns if `--file` differs from the running daemon's configuration file. An update then fails.
    private static func checkFile(of running: Comparison?, _ layout: Layout, _ invocation: Invocation) throws(Failure) {
        guard let file = layout.file, let running,
            Directory.resolved(layout.configFile) != Directory.resolved(layout.path(of: running.file))
        else { return }
        let problem = "the running cluster follows \(running.file), not \(file)"
        let advice =
            "Change the file with: supervisor down --keep && supervisor up --file \(ReadableText.forShell(file))"
        if updates(invocation) { throw Failure(.failed, problem, advice: advice) }
        invocation.console.note("\(problem)\n\(advice)")
    }

    /// Returns how many nodes there should be; nil for as many as cluster.yaml says.
    static func count(_ arguments: ParsedArguments, of verb: Verb) throws(Failure) -> Int? {
        let operand = try arguments.count(in: 1...AddNodes.maxCount, of: verb)
        let option = try arguments.number(nodes, in: 1...AddNodes.maxCount, of: verb)
        if let operand, let option, operand != option {
            throw .usage("up \(operand) contradicts --nodes \(option); write only one of them", of: verb)
        }
        return operand ?? option
    }

    /// In the foreground, stops the cluster; otherwise leaves it running.
    ///
    /// - Throws: the failure, except for Ctrl-C in the foreground, which is the normal end.
    private static func endEarly(
        _ failure: Failure,
        _ layout: Layout,
        _ waiter: DaemonWaiter,
        startedDaemon: Bool,
        _ invocation: Invocation,
        whileStopping: (_ daemonExit: Int32) -> Void
    ) throws(Failure) {
        let isInterruption = failure.exitCode == .interrupted
        guard invocation.arguments.has(foreground) || invocation.arguments.has(watch) else {
            guard isInterruption else { throw failure }
            throw Failure(
                .interrupted,
                "interrupted; the cluster keeps running",
                advice: "Check it with: supervisor status\nStop it with: supervisor down --keep"
            )
        }
        // There may be no daemon any more: it exits by itself if it cannot create its first nodes.
        let start = DaemonStart(layout, invocation.console, waiter)
        if isInterruption || startedDaemon, let daemon = try start.answeringDaemon() {
            let result = try daemon.client.shutDown(keep: true) { if isInterruption { whileStopping($0) } }
            try Down.report(result, keep: true, invocation)
        }
        if !isInterruption { throw failure }
    }

    /// - Parameter before: how the cluster has differed from its files; nil if this command has started the daemon.
    /// - Parameter isFollowUp: true for the second update within one `up`. That update runs a job with `job: always`
    ///   only if it restarts a role that comes after the job.
    private static func grow(
        _ daemon: DaemonStart.RunningDaemon,
        to count: Int?,
        hadNodes: Bool,
        before: Comparison?,
        beganAt beginning: Timestamp,
        _ watch: Watch?,
        _ invocation: Invocation,
        isFollowUp: Bool = false
    ) throws(Failure) {
        let (client, console) = (daemon.client, invocation.console)
        let formation = try Formation(client, console)
        let amount: AddNodes.Amount = isFollowUp ? .present : count.map(AddNodes.Amount.upTo) ?? .configured
        // A new daemon has this command's variables already.
        let request = AddNodes(amount, environment: before.map { _ in CurrentProcess.environment() })
        let added = try client.addNodes(request, updates: updates(invocation))
        let names = added.names
        for name in added.takenBack {
            console.note("took \(name) back with the data that was kept" + TakeBack.warning(in: client.layout))
        }
        added.notes.forEach(console.note)
        let updatesOnce = updates(invocation) && watch == nil
        var reported: Set<String> = []
        var hasStartedNodes = !names.isEmpty
        var surplus: [String] = []
        if hadNodes || !added.takenBack.isEmpty || watch != nil,
            let after = try client.compare(isExact: true, withLists: updatesOnce)
        {
            let news = ChangeNews(comparison: after)
            reported = after.outOfDate
            // A job with `job: always` runs although nothing has changed.
            hasStartedNodes = after.nodes.contains { $0.jobKind != .always && names.contains($0.name) }
            // A new daemon may have taken over paused nodes.
            let status = after.outOfDate.isEmpty && after.settings.isEmpty ? nil : try client.status()
            let unapplied = news.unapplied(paused: status?.pausedNodes ?? [])
            var notes =
                news.restarts(of: added.restarted) + news.renewals(of: Array(Set(names).subtracting(added.restarted)))
            notes += news.newVariables(of: names)
            let others = OtherSources(comparison: after, layout: client.layout, isOnlyAboutJobs: !updates(invocation))
            let search = others.search(buildStart: beginning)
            let remarks = news.oldLists + search.notes + (updates(invocation) ? news.otherVariables : [])
            let standing = news.keptFiles(of: updates(invocation) ? nil : names) + unapplied
            if updatesOnce, !hasStartedNodes, unapplied.isEmpty, let before {
                let noChange = (names + remarks + standing).isEmpty ? news.noChange(doubt: search.doubt) : nil
                notes += [ChangeNews(comparison: before).appliedSettings ?? noChange].compactMap(\.self)
            }
            // Without a file, `nodes` is only a default.
            let hasCount = count != nil || (try? FileInfo(at: client.layout.path(of: after.file))) != nil
            if hasCount { surplus = news.surplus(over: count) }
            for note in notes + remarks + standing { console.note(note) }
            try watch?.follow(after)
            watch?.standingNotes = standing
        }
        for note in DotEnv.notes(about: names, in: client.layout) { console.note(note) }
        defer { if before != nil, !updatesOnce, hasStartedNodes { ChangeNews.reportOldLists(client, console) } }
        // Under --watch nobody waits for the mesh: a program with a mistake shows it in the logs, and may be mended.
        if watch != nil || invocation.arguments.has(noWait) {
            surplus.forEach(console.note)
            return try NodeReport(names, "started").show(invocation)
        }
        let progress = try progress(of: amount, starting: names, isNew: !hadNodes, client)
        let outcome = Result { () throws(Failure) in
            try formation.wait(from: progress, until: invocation.deadlineForNodes())
        }
        // This advice names nodes, and those of a renamed role have their new names only once they have started.
        if !isFollowUp { surplus.forEach(console.note) }
        let cluster = try outcome.get()
        // A job may have generated the code of a running server.
        if hadNodes, cluster.status.nodes.contains(where: { $0.isJob && names.contains($0.name) }),
            let latest = try client.compare(isExact: true), !latest.outOfDate.isSubset(of: reported)
        {
            // One more round is enough. A job with `job: always` may write that code anew at each run.
            if updatesOnce, !isFollowUp, latest.nodes.allSatisfy({ !$0.isJob || $0.outOfDate.isEmpty }) {
                return try grow(
                    daemon,
                    to: count,
                    hadNodes: true,
                    before: latest,
                    beganAt: beginning,
                    watch,
                    invocation,
                    isFollowUp: true
                )
            }
            ChangeNews(comparison: latest).unapplied(paused: cluster.status.pausedNodes).forEach(console.note)
        }
        try cluster.show(invocation)
    }

    /// Returns what to wait for. Paused nodes never get ready, nor do stopped ones whose role is gone.
    private static func progress(
        of amount: AddNodes.Amount,
        starting names: [String],
        isNew: Bool,
        _ client: ControlClient
    ) throws(Failure) -> FormationProgress {
        if case .upTo(names.count) = amount, isNew { return FormationProgress(wanted: names.count) }
        let status = try client.status()
        let started = Set(names)
        let isAwaited = { (node: NodeStatus) in
            node.state != .paused && (node.state != .stopped || started.contains(node.name))
        }
        var progress = FormationProgress(wanted: status.nodes.count(where: isAwaited))
        progress.excused = Set(status.nodes.filter(\.isJob).map(\.name)).subtracting(started)
        // There may be no further event to learn the mesh from: no node had to be started, or those that were fail again.
        progress.take(status)
        return progress
    }

    /// Throws if the directory is the folder of a node that the user has written, and not that of a cluster.
    static func refuseNodeFolder(_ layout: Layout) throws(Failure) {
        guard OriginalNode.isNodeFolder(layout), let slash = layout.directory.lastIndex(of: "/") else { return }
        throw Failure(
            .failed,
            "\(layout.directory) looks like the folder of a single node",
            advice: "Rename it to \(layout.directory[..<slash])/node-1; the other nodes become its clones"
        )
    }

    private static func refuseToShrink(_ all: [NodeStatus], to total: Int, _ plan: ClusterPlan?) throws(Failure) {
        var nodes = all
        var count = total
        var owner = "the cluster"
        if Set(all.map(\.role)).count > 1 {
            guard let plan, let role = plan.growingRole(among: all.map(\.role)) else { return }
            nodes = all.filter { $0.role == role.name }
            count = plan.share(of: role, in: total)
            owner = "the role \(role.name ?? "")"
        }
        guard nodes.count > count else { return }
        throw Failure(
            .failed,
            "\(owner) already has \(ReadableText.count(nodes.count, "node")), and `up` removes none",
            advice: Advice.remove(Array(nodes.dropFirst(count))).offered("To remove some")
        )
    }
}
