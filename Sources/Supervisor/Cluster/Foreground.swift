import Basics
import ClusterFiles
import CommandKit
import Inspect
import Posix
import Supervision

/// The part of `up` that stays: follows the logs and the crashes, and with `--watch` applies each save.
struct Foreground {
    private let client: ControlClient
    private let invocation: Invocation
    /// Explains a crash that most nodes have in common.
    private var crashes: CrashWatch
    private var news: CrashNews
    private let watch: Watch?
    /// When the nodes were started, until their mesh has formed.
    private var startedAt: Instant?
    private var printer: LogPrinter
    private var output = Output.flowing

    /// What happens to new lines of the logs. A program with a mistake crashes again and again in every node, so its error
    /// would appear dozens of times.
    private enum Output {
        case flowing
        /// The nodes are starting: their lines wait until the mesh has formed.
        case held([LogLine], until: Instant)
        /// The error was shown; the rest only repeats it.
        case muted
    }

    private static let maxHold: Duration = .seconds(3)
    private static let exitTimeout: Duration = .seconds(10)

    /// - Parameters:
    ///   - watch: nil without `--watch`.
    ///   - startedAt: when the nodes were started, unless somebody else has waited for them.
    init(
        _ client: ControlClient,
        _ invocation: Invocation,
        _ news: CrashNews,
        _ watch: Watch?,
        startedAt: Instant? = nil
    ) throws(Failure) {
        self.client = client
        self.invocation = invocation
        self.news = news
        self.watch = watch
        self.startedAt = startedAt
        printer = try LogPrinter(invocation)
        if let startedAt { output = .held([], until: startedAt + Self.maxHold) }
        crashes = try CrashWatch(client, invocation.console)
    }

    /// Returns when the daemon exits, or throws ``Failure/interrupted`` on Ctrl-C.
    mutating func stay(until interruption: SignalWatch) throws(Failure) {
        let console = invocation.console
        let watching = watch.map { ", and watching \($0.summary)" } ?? ""
        console.note("following the logs\(watching); Ctrl-C stops the cluster and keeps its data")
        // Following a log takes several descriptors.
        CurrentProcess.raiseDescriptorLimit()
        var logs = try followLogs()
        guard let daemon = try client.daemon() else { return }
        let ends = [interruption.rawValue, daemon.descriptor.rawValue]
        try reportFormation()
        Readable.endWaitsWithReaderOfOutput()
        // The cluster has to be stopped afterwards, with or without a reader.
        defer { Readable.endWaitsWithReaderOfOutput(false) }
        do {
            try follow(&logs, until: ends)
        } catch {
            // A request fails while the daemon is exiting. Without its folder, the daemon first stops the nodes.
            let isEnding = error.exitCode == .noCluster || !client.layout.hasSocket
            guard error.exitCode != .interrupted, isEnding,
                try reporting(Readable.wait(for: ends, until: MonotonicClock.now() + Self.exitTimeout))
            else { throw error }
        }
        if try reporting(Readable.wait(for: [interruption.rawValue], until: .origin)) { throw .interrupted }
        try release()
        try printer.printRest(of: logs)
        _ = try news.take(withCrashes: false)
        let isDeleted = !news.hasSeenShutdown && (try? FileInfo(at: client.layout.daemonLogPath)) == nil
        let end = isDeleted ? "the cluster has stopped, because .supervisor was deleted" : "the cluster was taken down"
        console.note(client.layout.hasSocket ? "the daemon was killed" : end)
    }

    /// Returns when one of the descriptors is readable.
    private mutating func follow(_ logs: inout LogFollower, until ends: [Int32]) throws(Failure) {
        let console = invocation.console
        var directory = client.layout.directory
        while true {
            try reportCrashes(in: logs)
            let others = [crashes.descriptor, isHeld ? nil : news.descriptor, watch?.descriptor].compactMap(\.self)
            let deadline = min(endOfHold, watch?.nextLook ?? .distantFuture)
            let lines = try reporting(logs.next(orUntil: ends + others, before: deadline))
            if let lines { try show(lines) }
            if lines != nil, MonotonicClock.now() < watch?.nextLook ?? .distantFuture { continue }
            guard try reporting(Readable.which(of: ends, until: .origin)).isEmpty else { break }
            if try crashes.look(isSilent: isMuted), startedAt != nil, watch != nil {
                console.note("waiting for the next change of the program")
                output = .muted
            }
            if client.layout.directory != directory, client.layout.hasState {
                directory = client.layout.directory
                console.note("the cluster has moved to \(directory)")
                logs = try followLogs(fromEnd: true)
            }
            try reportFormation()
            try applyChanges()
            // Show the logs here too: while files keep changing, the wait may never return for the logs.
            try show(try reporting(logs.readNewLines()))
        }
    }

    private func followLogs(fromEnd: Bool = false) throws(Failure) -> LogFollower {
        let logs = try reporting(LogFollower(client.layout, nodes: nil))
        try reporting(logs.follow())
        if fromEnd { _ = try reporting(logs.readNewLines()) }
        return logs
    }

    private var isMuted: Bool { if case .muted = output { true } else { false } }

    private var isHeld: Bool { endOfHold != .distantFuture }

    /// Tells of new crashes, below the lines that have led to them. While lines are held, the crashes wait too.
    private mutating func reportCrashes(in logs: LogFollower) throws(Failure) {
        let notes = isHeld ? [] : try news.take(withCrashes: !isMuted)
        if notes.isEmpty { return }
        try show(try reporting(logs.readNewLines()))
        for note in notes { invocation.console.note(note) }
    }

    private var endOfHold: Instant {
        if case .held(_, let end) = output { end } else { .distantFuture }
    }

    private mutating func show(_ lines: [LogLine]) throws(Failure) {
        switch output {
        case .flowing: try printer.print(lines)
        case .muted: break
        case .held(let earlier, let end):
            output = .held(earlier + lines, until: end)
            if MonotonicClock.now() >= end { try release() }
        }
    }

    /// Prints the lines that were held, and from now on all others.
    private mutating func release() throws(Failure) {
        if case .held(let lines, _) = output { try printer.print(lines) }
        output = .flowing
    }

    private mutating func applyChanges() throws(Failure) {
        guard try watch?.applyChanges(with: client) == true else { return }
        let now = MonotonicClock.now()
        startedAt = now
        if isHeld { try release() }
        output = .held([], until: now + Self.maxHold)
        crashes.forget()
        try reportFormation()
    }

    /// Says once that the mesh has formed, and in how long.
    private mutating func reportFormation() throws(Failure) {
        guard let start = startedAt else { return }
        let cluster = try FormedCluster(document: client.statusDocument(), duration: MonotonicClock.now() - start)
        let (progress, mesh) = (cluster.status.progress, cluster.status.mesh)
        guard progress.nodes > 0, progress.isSettled(failed: 0), mesh.isAsFormedAsCanBe else { return }
        startedAt = nil
        try release()
        cluster.tell(invocation)
    }
}
