import Basics
import ClusterFiles
import CommandKit
import ControlAPI
import Inspect
import Posix
import Supervision

/// The part of `up` that stays: follows the logs and the crashes, and with `--watch` applies each save.
struct Foreground {
    private let client: ControlClient
    private let invocation: Invocation
    private var news: CrashNotes
    private let watch: WatchMode?
    /// When the nodes were started, until their mesh has formed.
    private var startedAt: Instant?
    private var printer: LogPrinter
    private var logs: LogFollower
    /// The lines that wait while nodes are starting. A program with a mistake crashes again and again in every node, so its
    /// error would appear dozens of times.
    private var held: (lines: [LogLine], until: Instant)?
    /// The nodes whose error was shown, and whose output only repeats it.
    private var muted: Set<NodeName> = []
    /// What was last said about nodes that cannot start.
    private var blocked: [Sentence] = []
    private var hasNotedOpenPorts = false

    private static let maxHold: Duration = .seconds(3)
    private static let exitTimeout: Duration = .seconds(10)

    /// Subscribes to events and logs, before the nodes are started.
    ///
    /// - Parameter watch: nil without `--watch`.
    init(_ client: ControlClient, _ invocation: Invocation, _ watch: WatchMode?) throws(Failure) {
        self.client = client
        self.invocation = invocation
        self.watch = watch
        // Without a watch, `up` itself waits for the mesh.
        startedAt = watch == nil ? nil : MonotonicClock.now()
        held = startedAt.map { ([], $0 + Self.maxHold) }
        let roles = RecordedLabels(client.layout)
        printer = try LogPrinter(invocation, roles)
        news = try CrashNotes(client.layout, client.waiter, roles)
        // Following a log takes several descriptors.
        CurrentProcess.raiseDescriptorLimit()
        logs = try Self.followNewLines(in: client.layout)
    }

    /// Prints what the nodes write as they stop, until one of the descriptors is readable.
    mutating func printLastLines(until ends: [Int32]) throws(Failure) {
        try release()
        while let lines = try reporting(logs.next(orUntil: ends)) { try show(lines) }
        try printer.printRest(of: logs)
    }

    /// Returns when the daemon exits, or throws ``Failure/interrupted`` on Ctrl-C.
    mutating func stay(until interruption: SignalReceiver) throws(Failure) {
        let console = invocation.console
        let watching = watch.map { ", and watching \($0.summary)" } ?? ""
        console.note("following the logs\(watching); Ctrl-C stops the cluster and keeps its data")
        var crashes = try CommonCrashReporter(client, console)
        guard let daemon = try client.daemon() else { return }
        let ends = [interruption.rawValue, daemon.descriptor.rawValue]
        try reportFormation()
        Readable.endWaitsWithReaderOfOutput()
        // The cluster has to be stopped afterwards, with or without a reader.
        defer { Readable.endWaitsWithReaderOfOutput(false) }
        do {
            try follow(&crashes, until: ends)
        } catch {
            // A request fails while the daemon is exiting. Without its folder, the daemon first stops the nodes.
            let isEnding = error.exitCode == .noCluster || !client.layout.hasSocket
            guard error.exitCode != .interrupted, isEnding,
                try reporting(Readable.wait(for: ends, until: MonotonicClock.now() + Self.exitTimeout))
            else { throw error }
        }
        if try reporting(Readable.wait(for: [interruption.rawValue], until: .origin)) { throw .interrupted }
        try printLastLines(until: ends)
        _ = try news.take(besides: muted, client)
        let isDeleted = !news.hasSeenShutdown && (try? FileInfo(at: client.layout.daemonLogPath)) == nil
        let end = isDeleted ? "the cluster has stopped, because .supervisor was deleted" : "the cluster was taken down"
        let death =
            "the daemon was killed, but the nodes are still running\n"
            + "Start a new daemon for them with: supervisor up\nStop them with: supervisor down --keep"
        console.note(client.layout.hasSocket ? death : end)
    }

    /// Returns when one of the descriptors is readable.
    private mutating func follow(_ crashes: inout CommonCrashReporter, until ends: [Int32]) throws(Failure) {
        let console = invocation.console
        var directory = client.layout.directory
        while true {
            try reportCrashes()
            let others = [crashes.descriptor, isHeld ? nil : news.descriptor, watch?.descriptor].compactMap(\.self)
            let deadline = min(endOfHold, watch?.nextLook ?? .distantFuture)
            let lines = try reporting(logs.next(orUntil: ends + others, before: deadline))
            if let lines { try show(lines) }
            if lines != nil, MonotonicClock.now() < watch?.nextLook ?? .distantFuture { continue }
            guard try reporting(Readable.which(of: ends, until: .origin)).isEmpty else { break }
            let crashing = try crashes.look(isSilent: !muted.isEmpty)
            if !crashing.isEmpty, startedAt != nil, watch != nil {
                try mute(like: crashing)
                console.note("waiting for the next change of the program")
            }
            if client.layout.directory != directory, client.layout.hasState {
                directory = client.layout.directory
                console.note("the cluster has moved to \(directory)")
                logs = try Self.followNewLines(in: client.layout)
            }
            try reportFormation()
            if try applyChanges() { crashes.forget() }
            // Show the logs here too: while files keep changing, the wait may never return for the logs.
            try show(try reporting(logs.readNewLines()))
        }
    }

    private static func followNewLines(in layout: Layout) throws(Failure) -> LogFollower {
        let logs = try reporting(LogFollower(layout, nodes: nil))
        try reporting(logs.follow())
        _ = logs.history(last: 0, since: .min)
        return logs
    }

    private var isHeld: Bool { held != nil }
    private var endOfHold: Instant { held?.until ?? .distantFuture }

    /// Hides the output of nodes that crash, and of others in their roles that have not got ready either.
    private mutating func mute(like crashing: [NodeName]) throws(Failure) {
        let nodes = try client.status().nodes
        let roles = Set(nodes.filter { crashing.contains($0.name) }.map(\.role))
        muted = Set(crashing + nodes.filter { roles.contains($0.role) && $0.state != .ready }.map(\.name))
        try release()
    }

    /// Tells of new crashes, below the lines that have led to them. While lines are held, the crashes wait too.
    private mutating func reportCrashes() throws(Failure) {
        let notes = isHeld ? [] : try news.take(besides: muted, client)
        if notes.isEmpty { return }
        try show(try reporting(logs.readNewLines()))
        for note in notes { invocation.console.note(note) }
    }

    private mutating func show(_ lines: [LogLine]) throws(Failure) {
        guard isHeld else { return try printer.print(lines.filter { !muted.contains($0.node) }) }
        held?.lines += lines
        if MonotonicClock.now() >= endOfHold { try release() }
    }

    /// Prints the lines that were held, and from now on all others.
    private mutating func release() throws(Failure) { try show(held.take()?.lines ?? []) }

    /// Returns whether any node was started.
    private mutating func applyChanges() throws(Failure) -> Bool {
        guard try watch?.applyChanges(with: client) == true else { return false }
        let now = MonotonicClock.now()
        startedAt = now
        try release()
        try reportCrashes()
        muted = []
        held = ([], now + Self.maxHold)
        try reportFormation()
        return true
    }

    /// Says once that the mesh has formed, and in how long.
    private mutating func reportFormation() throws(Failure) {
        guard let start = startedAt else { return }
        let cluster = try FormedCluster(document: client.statusDocument(), duration: MonotonicClock.now() - start)
        muted.subtract(cluster.status.nodes.filter { $0.state == .ready }.map(\.name))
        let (progress, mesh) = (cluster.status.progress, cluster.status.mesh)
        let waiting = cluster.status.nodes.filter { mesh.blocked > 0 && !$0.waitsFor.isEmpty }.map(\.stateText)
        if exchange(&blocked, with: waiting) != waiting {
            for note in waiting { invocation.console.note(sentence: note) }
        }
        guard progress.nodes > 0, progress.isSettled(failed: 0), mesh.isAsFormedAsCanBe else { return }
        startedAt = nil
        muted = []
        try release()
        cluster.tell(invocation)
        if !hasNotedOpenPorts, let note = try OpenPorts.note(on: cluster.status.nodes) {
            hasNotedOpenPorts = true
            invocation.console.note(note)
        }
    }
}
