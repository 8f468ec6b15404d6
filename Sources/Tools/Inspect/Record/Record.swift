import Basics
import ClusterFiles
import CommandKit
import ControlAPI
import JSON
import Posix
import Supervision

// `record` collects a run in a SavedRun, and RunFile writes that into a page that opens without a server.
//
//     Record               collects what the daemon and the logs still have
//     RunRecorder          collects what happens from now on, for `--follow`
//     SimulatedRun         makes the same documents from a simulation
//     PublicConfiguration  adds cluster.yaml without its secrets

extension Verb {
    package static let record = Verb(
        name: "record",
        summary: "save what has happened as an HTML page that replays it",
        operands: "FILE.html",
        operandCount: 1...1,
        options: [Record.last, Record.follow, RunFile.force],
        details: """
            Writes an HTML file that replays what has happened in the cluster: its nodes, links, messages, events and
            faults. You can open the file in a browser without a server, and choose the speed of the replay.

            The file also contains the nodes' logs and a copy of cluster.yaml. The comments and the `env` keys are
            removed from that copy. Secrets that come from ${NAME}, from an `env_file` or from the headers in hunt.yaml
            appear as *** everywhere in the file.

            The file can be up to 20 MB. If the run is too long for that, the page has the newest part, and says what is
            missing.

            Built-in nodes report their messages only while somebody is watching, for example with `supervisor messages
            -f`, and for a minute afterwards. To record the messages from now on, use --follow. The file is then written
            when you press Ctrl-C, when the cluster is taken down, or when --timeout has passed.
            """,
        examples: [
            ("record run.html", "save everything that is still available"),
            ("record --last 5m recent.html", "save the last five minutes"),
            ("record --follow next.html", "record from now until Ctrl-C"),
        ],
        run: Record.run
    )
}

package enum Record {
    static let last = CommandOption("last", value: "TIME", "save only the most recent part, such as 5m")
    static let follow = CommandOption("follow", letter: "f", "keep recording until Ctrl-C or `down`, and then save")

    /// The most lines that are read of each node's log.
    static let linesPerNode = 5_000

    @Sendable static func run(_ invocation: Invocation) throws(Failure) {
        let arguments = invocation.arguments
        let layout = try invocation.layout()
        let file = try RunFile(arguments.operands[0], beside: layout, replaces: arguments.has(RunFile.force))
        let start = try arguments.duration(last, of: invocation.verb).map { span in
            Timestamp(milliseconds: Timestamp.now().milliseconds - span.nanoseconds / 1_000_000)
        }
        // Read the configuration now, because the cluster's directory may be gone when the file is written.
        let configuration = PublicConfiguration.text(in: layout)
        let secrets = invocation.console.secrets
        secrets.add(fromRunning: layout)
        // Each log takes several descriptors.
        CurrentProcess.raiseDescriptorLimit()
        let run: SavedRun
        let status: ClusterStatus
        if arguments.has(follow) {
            let watch = try RunRecorder(since: start, layout, invocation.console)
            // From now on a signal ends the recording, not the program.
            let signals = try reporting(SignalReceiver([.interrupt, .terminate]))
            invocation.console.note("recording to \(file.path); press Ctrl-C to stop")
            try watch.follow(until: invocation.endOfFollowing, or: signals)
            (run, status) = (watch.run, watch.status)
            // An update during the recording may have brought new secrets.
            secrets.add(fromRunning: layout)
        } else {
            (run, status) = try recorded(since: start, layout, invocation)
        }
        let size = try file.write(run.document(status, configuration: configuration, savedAt: .now()), masking: secrets)
        try run.report(file.path, bytes: size, invocation)
    }

    /// Collects what the daemon and the logs still know. If the daemon is gone, its files tell the rest.
    package static func recorded(
        since start: Timestamp?,
        _ layout: Layout,
        _ invocation: Invocation
    ) throws(Failure) -> (SavedRun, ClusterStatus) {
        var run = SavedRun(since: start)
        let status: ClusterStatus
        do throws(Failure) {
            let waiter = DaemonWaiter(invocation, layout)
            let messages = try run.listen(layout, waiter, after: 0, follows: false)
            try messages?.stream.readAll { run.add($0) }
            try EventStream<ClusterEvent>(layout, waiter, after: 0, follows: false).readAll { run.add($0) }
            status = try ControlClient(layout, waiter).status(measuring: true)
            // The wire records messages whether anybody watches or not.
            let isWired = status.nodes.contains { $0.listens != nil }
            if messages != nil, run.messages.documents.isEmpty, !isWired { run.note(SavedRun.unwatched) }
        } catch {
            guard error.exitCode == .noCluster, let left = try? StateFile.load(layout)?.status(in: layout) else {
                throw error
            }
            run = SavedRun(since: start)
            run.note("The recording has no messages, because they are kept only while the daemon is running")
            for event in try reporting(RecentEvents.left(at: layout.eventsPath))?.events(after: 0) ?? [] {
                run.add(event)
            }
            status = left
            invocation.console.note(
                "no daemon is running in \(layout.directory); saving the events and logs that remain from the last run"
            )
        }
        try run.addHistory(of: reporting(LogFollower(layout, nodes: nil)), last: linesPerNode, since: start)
        return (run, status)
    }
}

extension SavedRun {
    /// Subscribes to messages. If the connections of the nodes are not observed, returns nil and notes why.
    mutating func listen(
        _ layout: Layout,
        _ waiter: DaemonWaiter,
        after cursor: Int?,
        follows: Bool = true
    ) throws(Failure) -> Tap<MessageEvent>? {
        do throws(Failure) {
            return Tap(try EventStream(layout, waiter, after: cursor, follows: follows))
        } catch let error where error.exitCode == .failed {
            note(sentence: error.message)
            return nil
        }
    }

    /// Adds the lines that are in the logs already.
    ///
    /// - Parameter count: how many lines of each node at most.
    mutating func addHistory(of logs: LogFollower, last count: Int, since start: Timestamp?) throws(Failure) {
        var history = logs.history(last: count, since: start?.milliseconds ?? .min)
        var counts: [NodeName: Int] = [:]
        while let lines = history.next() {
            for line in lines {
                add(line)
                counts[line.node, default: 0] += 1
            }
            if history.isUnsettled {
                _ = try reporting(Readable.wait(for: [], until: MonotonicClock.now() + LogFollower.rotationPause))
            }
        }
        if count > 0, counts.values.contains(where: { $0 >= count }) {
            note("Only the last \(count) lines of each log")
        }
    }

    /// Tells the user what was saved, and what was not.
    func report(_ path: String, bytes: Int, _ invocation: Invocation) throws(Failure) {
        let counts = [("messages", messages), ("events", events), ("log_lines", logLines)]
        if invocation.wantsJSON {
            var document: JSONObject = ["file": .string(path), "bytes": .integer(bytes)]
            for (name, documents) in counts { document[name] = .integer(documents.documents.count) }
            document["notes"] = .array((notes + omissions).map { .string($0.plain) })
            return try invocation.console.print(.object(document))
        }
        let nouns = ["message", "event", "log line"]
        let parts = zip(counts, nouns).map { ReadableText.count($0.0.1.documents.count, $0.1) }
        try invocation.console.print("\(path): \(ReadableText.list(parts)), \(ReadableText.byteCount(bytes))")
        for note in notes + omissions { invocation.console.note(sentence: note) }
    }
}
