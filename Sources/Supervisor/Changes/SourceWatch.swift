import Basics
import ClusterConfig
import ClusterFiles
import CommandKit
import Posix

/// Notices when files change from which the nodes are made.
///
/// Events of the kernel only make it look sooner. Each look watches the folders anew, and compares the files themselves, so
/// a folder may be deleted and made again, and a file system may send no events.
final class SourceWatch {
    struct Scope: Equatable {
        var file: String
        var templates: [String]
        /// Whether to watch all of the project's sources.
        var hasProject: Bool
        /// The values of the key `sources`.
        var patterns: [[String]]
        /// The files of the programs, as the daemon knows them.
        var inputs: [String] = []
    }

    /// The changed paths of cluster.yaml, the template and the project.
    struct Change {
        var sources: Set<String>
        var created: Set<String> = []
        /// Those that git tracks, or that `sources` names.
        var certain: Set<String> = []
        /// The changed files of the programs that are no sources, such as those that git ignores.
        var inputs: Set<String> = []
        /// Reads a file. One that is gone, or too large to be a source, counts as empty.
        var content = { (path: String) in Fingerprint(of: (try? File.read(path, limitInBytes: 16 << 20)) ?? []) }
    }

    /// The watch waits this long for further changes, because editors and git write several files in a row.
    private static let pause: Duration = .milliseconds(20)
    /// The watch waits at most this many times in a row, because a program may never stop writing.
    private static let maxPauses = 50
    private static let interval: Duration = .seconds(1)

    private let layout: Layout
    private let watch: FileWatch
    private(set) var scope: Scope
    private(set) var sources = SourceTree()
    private var inputs = SourceTree()
    /// When to look although ``descriptor`` is not readable.
    private(set) var nextLook = Instant.origin
    private var lastLook = Instant.origin

    init(_ layout: Layout, _ scope: Scope) throws(Failure) {
        self.layout = layout
        self.scope = scope
        watch = try reporting(FileWatch())
        (sources, inputs) = try look()
    }

    var descriptor: Int32 { watch.rawValue }

    /// Watches other files. Those of a program count as changed at first: the user may have saved one since the daemon's look.
    func follow(_ new: Scope) throws(Failure) {
        let old = exchange(&scope, with: new)
        if old.hasProject != new.hasProject || old.patterns != new.patterns || old.file != new.file {
            sources = try look().sources
        }
        if old != new { nextLook = .origin }
    }

    /// Returns what has changed since the last call; nil if nothing has.
    func change() throws(Failure) -> Change? {
        guard try takeEvents() || MonotonicClock.now() >= nextLook else { return nil }
        var latest = try look()
        for _ in 0..<Self.maxPauses {
            if latest.sources.hasSameFiles(as: sources), latest.inputs.hasSameFiles(as: inputs) { return nil }
            _ = try reporting(Readable.wait(for: [], until: lastLook + Self.pause))
            // A file that is still open for writing causes no event.
            let isGrowing =
                latest.sources.hasChanged(again: latest.sources.changes(since: sources))
                || latest.inputs.hasChanged(again: latest.inputs.changes(since: inputs))
            guard try takeEvents() || isGrowing else { break }
            let before = exchange(&latest, with: try look())
            if before.sources.hasSameFiles(as: latest.sources), before.inputs.hasSameFiles(as: latest.inputs) { break }
        }
        return advance(to: latest)
    }

    /// Returns whether the kernel has reported a file that may matter. The next regular look finds any other.
    private func takeEvents() throws(Failure) -> Bool {
        try !reporting(watch.changes { !ProjectSources.isOutput($0) || $0.hasSuffix(".jar") || $0.hasSuffix(".so") })
            .isEmpty
    }

    /// Returns what has changed during a build.
    func changeAfterBuild() throws(Failure) -> Change { advance(to: try look()) }

    private func advance(to now: (sources: SourceTree, inputs: SourceTree)) -> Change {
        defer { (sources, inputs) = now }
        let changed = now.sources.changes(since: sources)
        return Change(
            sources: changed,
            created: changed.filter { sources.files[$0] == nil },
            certain: changed.filter { now.sources.certain.contains($0) || sources.certain.contains($0) },
            inputs: now.inputs.changes(since: inputs)
        )
    }

    private func look() throws(Failure) -> (sources: SourceTree, inputs: SourceTree) {
        let (start, directory) = (MonotonicClock.now(), layout.directory)
        _ = try reporting(watch.changes())
        var (sources, inputs) = (SourceTree(), SourceTree())
        sources.add(layout.path(of: scope.file), below: directory)
        for name in scope.templates {
            sources.addTemplate(at: layout.path(of: name), isNode: ClusterPlan.isOriginal(name), below: directory)
        }
        if scope.hasProject { sources.add(ProjectSources(around: directory)) }
        for patterns in scope.patterns { sources.add(SourcePatterns(patterns, in: directory)) }
        for path in scope.inputs where sources.files[path] == nil { inputs.add(path, below: directory) }
        // A folder that cannot be watched is still looked at.
        for folder in sources.folders.union(inputs.folders) { try? watch.addSaves(in: folder) }
        let now = MonotonicClock.now()
        lastLook = start
        nextLook = now + max(Self.interval, (now - start) * 50)
        return (sources, inputs)
    }
}
