import Basics
import ClusterConfig
import ClusterFiles
import CommandKit
import ControlAPI
import Posix

/// `up --watch`: builds and applies each save, as `up --update` would, but leaves stopped and removed nodes alone.
final class Watch {
    private let layout: Layout
    private let console: Console
    private let interruption: SignalWatch
    private let sources: SourceWatch
    private var outputs = BuildOutputs()
    /// False once a command in another shell has given the nodes its variables, which the watch must not take back.
    private var usesOwnShell = true
    /// What has changed during the latest build, until the daemon has said which of it is the program.
    private var duringBuild: SourceWatch.Change?
    /// The saves that no successful build has seen yet.
    private var unbuilt: Set<String> = []
    private var loop = EchoLoop()
    /// What was out of date at the latest comparison.
    private var lastStale: Set<String> = []
    /// The programs that were missing at the latest comparison.
    private var lastMissing: Set<String> = []
    /// The files that the nodes were seen to write, and one that this command's output is redirected to.
    private var written = ProcessFiles(of: CurrentProcess.pid).written
    /// The other sources that were named since the latest restart.
    private var named: Set<String> = []
    private var lastBuild: Build?
    /// How many nodes cluster.yaml asked for at the last save, by role.
    private var counts: [String?: Int]
    /// What was said at the last save, and need not be said again.
    private var standingNotes: [String] = []

    /// - Parameter plan: nil if cluster.yaml has an error, or uses a variable that this shell lacks.
    init(_ layout: Layout, _ plan: ClusterPlan?, _ console: Console, _ interruption: SignalWatch) throws(Failure) {
        self.layout = layout
        self.console = console
        self.interruption = interruption
        let plan = plan ?? ClusterPlan()
        counts = Dictionary(uniqueKeysWithValues: plan.allRoles.map { ($0.name, $0.nodes) })
        sources = try SourceWatch(
            layout,
            SourceWatch.Scope(
                file: layout.file ?? "cluster.yaml",
                templates: plan.templates,
                hasProject: plan.guessesSources,
                patterns: plan.allRoles.compactMap(\.sources).distinct
            )
        )
    }

    var descriptor: Int32 { sources.descriptor }

    /// When to call ``applyChanges(with:)`` although ``descriptor`` is not readable.
    var nextLook: Instant { duringBuild == nil ? sources.nextLook : .origin }

    /// Takes the files to watch from the daemon.
    func follow(_ comparison: Comparison) throws(Failure) {
        written.formUnion(comparison.written)
        var scope = SourceWatch.Scope(
            file: comparison.file,
            templates: comparison.templates,
            hasProject: comparison.guessesSources,
            patterns: comparison.sources
        )
        // While a file is wrong, the daemon names no programs.
        scope.inputs = comparison.problem == nil ? comparison.paths : sources.scope.inputs
        if scope.patterns != sources.scope.patterns { loop = EchoLoop() }
        try sources.follow(scope)
    }

    /// Names the watched folders, so that the user can tell when one is not among them.
    var summary: String {
        let (scope, directory) = (sources.scope, layout.directory)
        let root = scope.hasProject ? ProjectSources.root(around: directory) : nil
        let templates = scope.templates.map(layout.path).filter { sources.sources.folders.contains($0) }
        let paths =
            [layout.path(of: scope.file)] + templates
            + scope.patterns.flatMap { SourcePatterns($0, in: directory).bases }
        let others = paths.map(File.normalised).filter { root.map($0.isWithin) != true }
        let names = [root].compactMap(\.self) + others.distinct.map { $0 == directory ? $0 : layout.name(of: $0) }
        return ReadableText.list(names)
            + (sources.sources.isFull ? " (only in part; name fewer files under `sources`)" : "")
    }

    /// Notes what `up` has said already.
    func hasSaid(_ notes: [String]) { standingNotes = notes }

    // MARK: Builds

    /// Runs the first build. If it fails, waits for a save, and tries again.
    func buildUntilRight(_ current: () throws(Failure) -> Build?) throws(Failure) {
        while let build = try current(), try !succeeds(build) {
            while takeSavesMadeDuringBuild().isEmpty, try sources.change()?.sources.isEmpty != false {
                let ends = [interruption.rawValue, sources.descriptor]
                let readable = try reporting(Readable.which(of: ends, until: sources.nextLook))
                if readable.contains(interruption.rawValue) { throw .interrupted }
            }
        }
    }

    private func succeeds(_ build: Build) throws(Failure) -> Bool {
        // With `sources`, a node that started now would count as having the saves that a build has missed.
        repeat {
            guard try succeedsOnce(build) else { return false }
        } while !sources.scope.patterns.isEmpty && duringBuild?.certain.isEmpty == false
            && !takeSavesMadeDuringBuild().isEmpty
        return true
    }

    private func succeedsOnce(_ build: Build) throws(Failure) -> Bool {
        var isRight = true
        lastBuild = build
        do {
            try build.runCommand(in: layout, console, until: nil, interruption)
        } catch {
            if error.exitCode == .interrupted { throw error }
            tell(error)
            isRight = false
        }
        duringBuild = try sources.changeAfterBuild()
        return isRight
    }

    private func takeSavesMadeDuringBuild() -> Set<String> {
        guard var change = duringBuild.take() else { return [] }
        // The programs' own files are the build's output, which the daemon compares itself.
        change.sources = change.sources.subtracting(sources.scope.inputs).union(change.certain).subtracting(data)
        let saves = outputs.missedSaves(in: change)
        let names = exchange(&outputs.givenUp, with: []).map(layout.name).sorted()
        if !names.isEmpty {
            console.note("not building again for \(ReadableText.few(names)), which each build changes")
        }
        if case let edits = saves.filter(SourceTree.isHandWritten).map(layout.name).sorted(), !edits.isEmpty {
            console.note(Build.noteOnBuildingAgain(for: edits))
        }
        return saves
    }

    // MARK: Saves

    /// Builds and applies what has changed since the last call. Returns whether any node was started.
    func applyChanges(with client: ControlClient) throws(Failure) -> Bool {
        var saves = takeSavesMadeDuringBuild()
        let isDue = MonotonicClock.now() >= sources.nextLook
        var change = try sources.change()
        let start = MonotonicClock.now()
        guard change != nil || !saves.isEmpty || isDue, var before = try compare(client) else { return false }
        if !saves.union(change?.sources ?? []).contains(layout.path(of: before.file)) {
            try yieldToOtherShell(&before, client)
        }
        try follow(before)
        loop.noteChanges(ofTracked: change?.certain ?? [])
        if let change { noteWrittenSources(in: change) }
        change?.sources.subtract(data)
        if let change, before.build != nil { outputs.noteSaves(in: change) }
        saves.formUnion(change?.sources ?? [])
        // The daemon also finds changes in files that are not watched yet, such as a newly created module.
        let stale = Set(before.nodes.flatMap(\.outOfDate))
        let isNews = exchange(&lastStale, with: stale) != stale && !stale.isEmpty
        // A program that is gone, as after `make clean`, calls for a build.
        let unlisted = before.paths.filter { sources.sources.files[$0] == nil }
        let missing = Set(unlisted.filter { stale.contains(layout.name(of: $0)) && (try? FileInfo(at: $0)) == nil })
        if exchange(&lastMissing, with: missing) != missing, before.build != nil { saves.formUnion(missing) }
        // A needless update could undo that of another shell.
        let mayMatter = change.map { !$0.sources.isEmpty || !stale.isEmpty || before.problem != nil } ?? false
        guard mayMatter || !saves.isEmpty || isNews else { return false }
        if saves.isEmpty, !stale.isEmpty, stale.isSubset(of: data.map(layout.name)) { return false }
        unbuilt.formUnion(saves)
        if let build = Build(before), !unbuilt.isEmpty || build != lastBuild {
            // After a failed build, only a save is a reason to try again.
            guard !saves.isEmpty, try succeeds(build) else { return false }
        }
        guard let started = try update(client, before: before, for: exchange(&unbuilt, with: [])) else { return false }
        noteRound(causedBy: saves.union(change?.inputs ?? []), since: start, before, hadEffect: !started.isEmpty)
        return !started.isEmpty
    }

    /// Says once that a source causes no build, because a node has it open for writing.
    private func noteWrittenSources(in change: SourceWatch.Change) {
        for path in change.certain.intersection(written).subtracting(named).sorted() {
            named.insert(path)
            console.note("not acting on changes of \(layout.name(of: path)), which a node has open for writing")
        }
    }

    /// The files that the nodes write, as far as that is known.
    private var data: Set<String> { written.union(loop.setAside) }

    /// Sets aside the files that seem to cause an endless loop. Code, cluster.yaml and the templates are always the user's.
    private func noteRound(causedBy files: Set<String>, since start: Instant, _ comparison: Comparison, hadEffect: Bool)
    {
        guard hadEffect || comparison.build != nil else { return }
        let own = ([comparison.file] + comparison.templates.filter { !ClusterPlan.isOriginal($0) }).map(layout.path)
        // A file that appears as a command-line argument may be the node's output, even if git tracks it. So such a
        // file can cause a restart loop, too.
        let certain = sources.sources.certain
        let isGuessed = { (path: String) in hadEffect && comparison.sources.isEmpty && comparison.paths.contains(path) }
        let suspects = files.filter { path in
            (!SourceTree.isHandWritten(path) || NodeTemplate.isSettings(path)) && !own.contains(where: path.isWithin)
                && ((try? FileInfo(at: path))?.mode ?? 0) & 0o111 == 0 && (!certain.contains(path) || isGuessed(path))
        }
        let setAside = loop.noteRound(
            causedBy: suspects,
            tracked: certain,
            likelyData: suspects.subtracting(certain).filter {
                isGuessed($0) && !NodeTemplate.isSettings($0) && !$0.hasSuffix(".json") && !$0.hasSuffix(".so")
            },
            during: start...MonotonicClock.now(),
            hadEffect: hadEffect
        )
        for name in loop.doubtful.map(layout.name).sorted() {
            console.note("\(name) keeps changing; if the nodes write it, list only your other files under `sources`")
        }
        if setAside.isEmpty { return }
        let names = ReadableText.few(setAside.map(layout.name).sorted())
        console.note(
            "no longer \(hadEffect ? "restarting" : "building") for \(names), which the nodes seem to write. "
                + "If that is wrong, name it under `sources` in \(comparison.file)"
        )
    }

    private func compare(_ client: ControlClient) throws(Failure) -> Comparison? {
        try client.compare(isExact: true, inOwnShell: usesOwnShell)
    }

    /// Gives up this shell's variables if nodes have become out of date by them alone, although cluster.yaml is the same.
    private func yieldToOtherShell(_ comparison: inout Comparison, _ client: ControlClient) throws(Failure) {
        let stale = Set(comparison.nodes.flatMap(\.outOfDate))
        guard usesOwnShell, !stale.isEmpty, stale != lastStale,
            let other = try client.compare(isExact: true, inOwnShell: false), other.problem == nil,
            zip(comparison.nodes, other.nodes).contains(where: { !$0.outOfDate.allSatisfy($1.outOfDate.contains) })
        else { return }
        usesOwnShell = false
        comparison = other
        console.note("an update has given the nodes the variables of another shell; the watch keeps them")
    }

    /// Names the saves that have not reached all nodes, each once until the next restart.
    private func noteOtherSources(among saves: Set<String>, before time: Timestamp, _ comparison: Comparison) {
        let new = saves.subtracting(named).filter { !layout.isInNodeFolder($0) }
        named.formUnion(new)
        let times = new.map { ($0, FileInfo.changeMilliseconds(of: $0) ?? time.milliseconds) }
        let others = OtherSources(comparison: comparison, layout: layout)
        for note in others.notes(about: Dictionary(uniqueKeysWithValues: times)) { console.note(note) }
    }

    /// Returns the nodes that are being started; nil if the daemon has refused.
    private func update(_ client: ControlClient, before: Comparison, for saves: Set<String>) throws(Failure)
        -> [String]?
    {
        let start = Timestamp.now()
        for path in saves { PythonCache.removeStaleCode(of: path, console) }
        let added: NodeNames
        do {
            let shell = usesOwnShell ? CurrentProcess.environment() : nil
            added = try client.addNodes(AddNodes(.present, environment: shell), updates: true)
        } catch {
            if [.interrupted, .noCluster].contains(error.exitCode) { throw error }
            tell(error)
            return nil
        }
        guard let after = try compare(client) else { return added.names }
        try follow(after)
        lastStale = Set(after.nodes.flatMap(\.outOfDate))
        let (news, status) = (ChangeNews(comparison: after), try client.status())
        let existing = Set(before.nodes.map(\.name))
        let new = added.names.filter { !existing.contains($0) && before.problem == nil }
        for line in news.restarts(of: added.names.filter { !new.contains($0) }) { console.note(line) }
        for line in news.newVariables(of: added.names) { console.note(line) }
        if added.names.isEmpty, before.build != nil, !saves.isEmpty {
            console.note("built; no program of a running node has changed")
        }
        if !added.names.isEmpty { named = [] }
        noteOtherSources(among: saves.subtracting(before.paths), before: start, after)
        if !new.isEmpty { console.note("added \(NodeName.text(of: new))") }
        if added.names.isEmpty, after.settings.isEmpty, let note = ChangeNews(comparison: before).appliedSettings {
            console.note(note)
        }
        let notes = news.keptFiles(of: nil) + news.unapplied(paused: status.pausedNodes)
        let roles = after.roles.map { (Optional($0.name), $0.nodes) }
        let earlier = exchange(
            &counts,
            with: Dictionary(roles.isEmpty ? [(nil, after.configuredNodes)] : roles, uniquingKeysWith: +)
        )
        if earlier.contains(where: { $1 > counts[$0] ?? -1 }) {
            for note in news.surplus(over: nil) { console.note(note) }
        }
        for note in notes where !standingNotes.contains(note) { console.note(note) }
        standingNotes = notes
        return added.names
    }

    private func tell(_ failure: Failure) {
        console.report(failure)
        console.note("waiting for the next save")
    }
}
