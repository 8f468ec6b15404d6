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
    private var index: GitIndex
    /// False once a command in another shell has given the nodes its variables, which the watch must not take back.
    private var usesOwnShell = true
    /// What has changed during the latest build, until the daemon has said which of it is the program.
    private var duringBuild: SourceWatch.Change?
    /// The saves that no successful build has seen yet.
    private var unbuilt: Set<String> = []
    private var loop = RestartLoop()
    /// What was out of date at the latest comparison.
    private var lastStale: Set<String> = []
    /// The programs that were missing at the latest comparison.
    private var lastMissing: Set<String> = []
    private var dataFolders: Set<String> = []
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
        index = GitIndex(around: layout.directory)
        let plan = plan ?? ClusterPlan()
        counts = Dictionary(uniqueKeysWithValues: plan.allRoles.map { ($0.name, $0.nodes) })
        sources = try SourceWatch(
            layout,
            SourceWatch.Scope(
                file: layout.file ?? "cluster.yaml",
                templates: plan.templates,
                hasBuild: plan.hooks.build != nil
            )
        )
    }

    var descriptor: Int32 { sources.descriptor }

    /// When to call ``applyChanges(with:)`` although ``descriptor`` is not readable.
    var nextLook: Instant { duringBuild == nil ? sources.nextLook : .origin }

    /// Takes the files to watch from the daemon.
    func follow(_ comparison: Comparison) throws(Failure) {
        let templates =
            comparison.roles.isEmpty ? [comparison.template] : Set(comparison.roles.map(\.template)).sorted()
        var scope = SourceWatch.Scope(file: comparison.file, templates: templates, hasBuild: comparison.build != nil)
        // While a file is wrong, the daemon names no programs.
        scope.inputs = comparison.problem == nil ? comparison.paths : sources.scope.inputs
        try sources.follow(scope)
    }

    /// Names the watched files, so that the user can tell when one is not among them.
    var summary: String {
        let directory = layout.directory
        let own = sources.scope.inputs.filter {
            $0.isBelow(directory) && NodeName.number(ofName: String(name(of: $0).prefix { $0 != "/" })) == nil
                && (try? FileInfo(at: $0))?.kind != .folder
        }
        let templates = sources.scope.templates.filter { name in
            sources.sources.files.keys.contains { $0.isBelow(layout.path(of: name)) }
        }
        var names = [sources.scope.file] + templates
        names += sources.scope.hasBuild ? ["the project's sources"] : own.map(name)
        let limit = sources.sources.isFull ? " (only \(SourceTree.maxFiles) files; let .gitignore name the others)" : ""
        return ReadableText.few(names) + limit
    }

    /// Notes what `up` has said already.
    func hasSaid(_ notes: [String]) { standingNotes = notes }

    private func name(of path: String) -> String {
        path.isBelow(layout.directory) ? String(path.dropFirst(layout.directory.count + 1)) : path
    }

    // MARK: Builds

    /// Runs the first build. If it fails, waits for a save, and tries again.
    func buildUntilRight(_ current: () throws(Failure) -> Build?) throws(Failure) {
        while let build = try current(), try !succeeds(build) {
            while missedSaves().isEmpty, try sources.change()?.sources.isEmpty != false {
                let ends = [interruption.rawValue, sources.descriptor]
                let readable = try reporting(Readable.which(of: ends, until: sources.nextLook))
                if readable.contains(interruption.rawValue) { throw .interrupted }
            }
        }
    }

    private func succeeds(_ build: Build) throws(Failure) -> Bool {
        var isRight = true
        lastBuild = build
        do {
            try build.run(in: layout, console, until: nil, interruption)
        } catch {
            if error.exitCode == .interrupted { throw error }
            tell(error)
            isRight = false
        }
        duringBuild = try sources.changeAfterBuild()
        return isRight
    }

    private func missedSaves() -> Set<String> {
        guard var change = duringBuild.take() else { return [] }
        // The daemon compares the programs' own files itself.
        change.sources.subtract(sources.scope.inputs)
        let saves = outputs.missedSaves(in: change)
        let names = exchange(&outputs.givenUp, with: []).map(name).sorted()
        if !names.isEmpty {
            console.note("not building again for \(ReadableText.few(names)), which each build changes")
        }
        return saves
    }

    // MARK: Saves

    /// Builds and applies what has changed since the last call. Returns whether any node was started.
    func applyChanges(with client: ControlClient) throws(Failure) -> Bool {
        var saves = missedSaves()
        let isDue = MonotonicClock.now() >= sources.nextLook
        let change = try sources.change()
        if let change {
            saves.formUnion(outputs.saves(in: change) { index.tracks($0) })
            noteData(among: change.sources.subtracting(change.created))
        }
        guard change != nil || !saves.isEmpty || isDue, var before = try compare(client) else { return false }
        if !saves.union(change?.sources ?? []).contains(layout.path(of: before.file)) {
            try yieldToOtherShell(&before, client)
        }
        try follow(before)
        // The daemon also finds changes in files that are not watched yet, such as a newly created module.
        let stale = Set(before.nodes.flatMap(\.outOfDate))
        let isNews = exchange(&lastStale, with: stale) != stale && !stale.isEmpty
        // A program that is gone, as after `make clean`, calls for a build.
        let missing = Set(before.paths.filter { stale.contains(name(of: $0)) && (try? FileInfo(at: $0)) == nil })
        if exchange(&lastMissing, with: missing) != missing, before.build != nil { saves.formUnion(missing) }
        // A needless update could undo that of another shell.
        let mayMatter = change.map { !$0.sources.isEmpty || !stale.isEmpty || before.problem != nil } ?? false
        guard mayMatter || !saves.isEmpty || isNews else { return false }
        if saves.isEmpty, loop.isCaused(by: stale) { return false }
        unbuilt.formUnion(saves)
        if let build = Build(before), !unbuilt.isEmpty || build != lastBuild {
            // After a failed build, only a save is a reason to try again.
            guard !saves.isEmpty, try succeeds(build) else { return false }
        }
        let causes = exchange(&unbuilt, with: [])
        guard let names = try update(client, before: before) else { return false }
        if !names.isEmpty, loop.restarted(for: saves.isEmpty ? stale : [], at: MonotonicClock.now()) {
            console.note("no longer restarting for \(ReadableText.few(stale.sorted())), which the nodes seem to write")
        }
        if before.build != nil, !causes.isEmpty {
            if names.isEmpty { console.note("built; no program of a running node has changed") }
            outputs.built(for: causes.subtracting([layout.path(of: before.file)]), hadEffect: !names.isEmpty)
        }
        return !names.isEmpty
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

    /// Says once for each folder that changes of a file cause no build.
    private func noteData(among changed: Set<String>) {
        let data = changed.intersection(outputs.data).filter {
            !sources.scope.templates.map(layout.path).contains(where: $0.isBelow)
        }
        guard sources.scope.hasBuild, let path = data.min() else { return }
        guard dataFolders.insert(File.split(path).folder).inserted else { return }
        console.note(
            "not building for \(name(of: path)), which looks like data. To build anyway: supervisor up --update"
        )
    }

    /// Returns the nodes that are being started; nil if the daemon has refused.
    private func update(_ client: ControlClient, before: Comparison) throws(Failure) -> [String]? {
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
