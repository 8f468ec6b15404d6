import Basics
import ClusterConfig
import ClusterFiles
import CommandKit
import ControlAPI
import Posix
import Supervision

/// `up --watch`: builds and applies each save, as `up --update` would, but leaves stopped and removed nodes alone.
final class WatchMode {
    private let layout: Layout
    private let console: Console
    private let interruption: SignalReceiver
    private let sources: SourceFileWatcher
    private var state: WatchModeState
    /// False once a command in another shell has given the nodes its variables, which the watch must not take back.
    private var usesOwnShell = true
    /// What has changed during the latest build, until the daemon has said which of it is the program.
    private var duringBuild: WatchModeState.ChangedFiles?
    /// The notes that `up` or the latest update has printed. The watch does not repeat them at the next save.
    var standingNotes: [String] = []

    /// - Parameter plan: nil if cluster.yaml has an error, or uses a variable that this shell lacks.
    init(_ layout: Layout, _ plan: ClusterPlan?, _ console: Console, _ interruption: SignalReceiver) throws(Failure) {
        self.layout = layout
        self.console = console
        self.interruption = interruption
        state = WatchModeState(layout, written: ProcessFiles(of: CurrentProcess.pid).written)
        sources = try SourceFileWatcher(layout, Comparison(plan ?? ClusterPlan(), in: layout))
    }

    var descriptor: Int32 { sources.descriptor }
    var summary: String { sources.summary }
    /// The variables that updates give the nodes; nil for those that the cluster has.
    private var shell: [String: String]? { usesOwnShell ? CurrentProcess.environment() : nil }

    /// When to call ``applyChanges(with:)`` although ``descriptor`` is not readable.
    var nextLook: Instant { duringBuild == nil ? sources.nextLook : .origin }

    /// Takes the files to watch from the daemon.
    func follow(_ comparison: Comparison) throws(Failure) {
        state.compared(comparison)
        try sources.follow(comparison)
    }

    // MARK: Builds

    /// Runs the first build. If it fails, waits for a save, and tries again.
    func buildUntilRight(_ current: () throws(Failure) -> Build?) throws(Failure) {
        while let build = try current(), try !succeeds(build) {
            while !takeMissedSaves(), try sources.changes().isEmpty {
                let ends = [interruption.rawValue, sources.descriptor]
                let readable = try reporting(Readable.which(of: ends, until: sources.nextLook))
                if readable.contains(interruption.rawValue) { throw .interrupted }
            }
        }
    }

    private func succeeds(_ build: Build) throws(Failure) -> Bool {
        while true {
            let hasSucceeded = try run(build)
            state.built(with: build.command, succeeded: hasSucceeded)
            let changes = try sources.changesDuringBuild()
            duringBuild = changes
            // A node that started now would count as having the saved `sources`, although the build has missed them.
            let haveSourcesChanged = changes.values.contains { $0.evidence.contains(.declared) }
            guard hasSucceeded, haveSourcesChanged, takeMissedSaves() else { return hasSucceeded }
        }
    }

    /// Runs the build once, and returns whether it has succeeded.
    private func run(_ build: Build) throws(Failure) -> Bool {
        do {
            try build.runCommand(in: layout, console, until: nil, interruption)
            return true
        } catch {
            try tell(error)
            return false
        }
    }

    /// Returns whether a file that has changed during the latest build calls for another.
    private func takeMissedSaves() -> Bool {
        guard let changes = duringBuild.take() else { return false }
        let saves = state.missedSaves(among: changes)
        let edits = saves.filter { NameHint($0).isHandWritten }.map(layout.name)
        if !edits.isEmpty { console.note(Build.noteOnBuildingAgain(for: edits)) }
        return !saves.isEmpty
    }

    // MARK: Saves

    /// Builds and applies what has changed since the last call. Returns whether any node was started.
    func applyChanges(with client: ControlClient) throws(Failure) -> Bool {
        defer { for note in exchange(&state.notes, with: []) { console.note(note) } }
        let hasMissedSaves = takeMissedSaves()
        let isDue = MonotonicClock.now() >= sources.nextLook
        let changes = try sources.changes()
        let start = MonotonicClock.now()
        guard !changes.isEmpty || hasMissedSaves || isDue else { return false }
        var before = try compare(client)
        if !hasMissedSaves, changes[layout.path(of: before.file)] == nil { try yieldToOtherShell(&before, client) }
        let gone = before.paths.filter { (try? FileInfo(at: $0)) == nil }
        let step = state.looked(at: changes, before, gone: gone, hasMissedSaves: hasMissedSaves)
        try follow(before)
        if step == .build, let build = Build(before), try !succeeds(build) { return false }
        guard step != .wait, let started = try update(client, before: before, hasBuilt: step == .build) else {
            return false
        }
        state.updated(during: start...MonotonicClock.now(), hasStartedNodes: !started.isEmpty)
        return !started.isEmpty
    }

    private func compare(_ client: ControlClient) throws(Failure) -> Comparison {
        try client.compare(.nodes, for: .update, in: shell)
    }

    /// Gives up this shell's variables if nodes have become out of date by them alone, although cluster.yaml is the same.
    private func yieldToOtherShell(_ comparison: inout Comparison, _ client: ControlClient) throws(Failure) {
        guard usesOwnShell, !comparison.outOfDate.isEmpty, comparison.outOfDate != state.comparison?.outOfDate else {
            return
        }
        let other = try client.compare(.nodes, for: .update, in: nil)
        guard other.problem == nil,
            zip(comparison.nodes, other.nodes).contains(where: { !$0.outOfDate.allSatisfy($1.outOfDate.contains) })
        else { return }
        usesOwnShell = false
        comparison = other
        console.note("the nodes were updated from another shell; from now on, --watch uses the variables of that shell")
    }

    /// Returns the nodes that are being started; nil if the daemon has refused.
    private func update(_ client: ControlClient, before: Comparison, hasBuilt: Bool) throws(Failure) -> [NodeName]? {
        let start = Timestamp.now().milliseconds
        for path in state.pending {
            do {
                try PythonCache.removeStaleCode(of: path)
            } catch {
                console.note("Python may still use the earlier version of \(File.split(path).name): \(error)")
            }
        }
        let added: AffectedNodes
        do {
            added = try client.addNodes(AddNodes(.present, environment: shell), .update)
        } catch {
            try tell(error)
            return nil
        }
        let after = try compare(client)
        try follow(after)
        let news = ChangeNotes(after, console)
        let new = added.names.filter { name in before.problem == nil && !before.nodes.contains { $0.name == name } }
        var notes = news.restarts(of: added.names.filter { !new.contains($0) })
        notes += news.newVariables(of: added.names)
        if added.names.isEmpty, hasBuilt {
            notes.append("the build succeeded, but did not change the program of any running node")
        }
        if !new.isEmpty { notes.append("added \(console.labels.text(of: new))") }
        if added.names.isEmpty, after.settings.isEmpty, let note = ChangeNotes(before, console).appliedSettings {
            notes.append(note)
        }
        let saves = state.pending.subtracting(before.paths).filter { !layout.isInNodeFolder($0) }
        let times = Dictionary(uniqueKeysWithValues: saves.map { ($0, FileInfo.changeMilliseconds(of: $0) ?? start) })
        var standing = UnexplainedEdits(comparison: after, layout: layout, console: console).notes(about: times)
        standing += news.keptFiles(of: nil) + news.unapplied(paused: try client.status().pausedNodes)
        if state.pending.contains(layout.path(of: after.file)) { standing += news.surplus(over: nil) }
        added.notes.forEach(console.note(sentence:))
        for note in notes + standing.filter({ !standingNotes.contains($0) }) { console.note(note) }
        standingNotes = standing
        return added.names
    }

    /// Reports a failure that the next save may mend, and throws any other.
    private func tell(_ failure: Failure) throws(Failure) {
        if [.interrupted, .noCluster].contains(failure.exitCode) { throw failure }
        console.report(failure)
        console.note("waiting for the next save")
    }
}
