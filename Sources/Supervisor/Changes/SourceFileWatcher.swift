import Basics
import ClusterConfig
import ClusterFiles
import CommandKit
import ControlAPI
import Posix

/// Notices when files change from which the nodes are made.
///
/// Events of the kernel only make it look sooner. Each look watches the folders anew, and compares the files themselves, so
/// a folder may be deleted and made again, and a file system may send no events.
final class SourceFileWatcher {
    private static let maxSourceBytes = 16 << 20
    /// The watch waits this long for further changes, because editors and git write several files in a row.
    private static let pause: Duration = .milliseconds(20)
    /// The watch waits at most this many times in a row, because a program may never stop writing.
    private static let maxPauses = 50
    private static let interval: Duration = .seconds(1)

    private let layout: Layout
    private let watch: FileNotifications
    /// The latest comparison, whose `file`, `templates`, `sources` and `paths` say which files to watch.
    private var scope: Comparison
    private var sources = SourceTree()
    /// When to look although ``descriptor`` is not readable.
    private(set) var nextLook = Instant.origin
    private var lastLook = Instant.origin

    init(_ layout: Layout, _ scope: Comparison) throws(Failure) {
        self.layout = layout
        self.scope = scope
        watch = try reporting(FileNotifications())
        sources = try look()
    }

    var descriptor: Int32 { watch.rawValue }

    /// Watches other files. Those of a program count as changed at first: the user may have saved one since the daemon's look.
    func follow(_ new: Comparison) throws(Failure) {
        let old = exchange(&scope, with: new)
        // While cluster.yaml or a template has an error, the daemon reports no paths, so keep the earlier ones.
        if new.problem != nil { scope.paths = old.paths }
        if old.guessesSources != new.guessesSources || old.sources != new.sources || old.file != new.file {
            sources = try look()
        }
        if old.paths != scope.paths || old.templates != new.templates { nextLook = .origin }
    }

    /// Names the watched folders, so that the user can tell when one is not among them.
    var summary: String {
        let directory = layout.directory
        let root = scope.guessesSources ? ProjectSources.root(around: directory) : nil
        let templates = scope.templates.map(layout.path).filter(sources.folders.contains)
        let named = scope.sources.flatMap { SourcePatterns($0, in: directory).bases }
        let paths = ([layout.path(of: scope.file)] + templates + named).map(File.normalised).distinct
        let others = paths.filter { root.map($0.isWithin) != true }.map { $0 == directory ? $0 : layout.name(of: $0) }
        return ReadableText.list([root].compactMap(\.self) + others)
            + (sources.isCut
                ? " (too many files to watch them all; list only the nodes' files under \(scope.placeOfSources))" : "")
    }

    /// Returns what has changed since the last call.
    func changes() throws(Failure) -> WatchModeState.ChangedFiles {
        guard try takeEvents() || MonotonicClock.now() >= nextLook else { return [:] }
        var latest = try look()
        for _ in 0..<Self.maxPauses where latest.files != sources.files {
            _ = try reporting(Readable.wait(for: [], until: lastLook + Self.pause))
            // A file that is still open for writing causes no event.
            guard try takeEvents() || latest.hasChanged(again: latest.changes(since: sources)) else { break }
            let before = exchange(&latest, with: try look())
            if before.files == latest.files { break }
        }
        return advance(to: latest)
    }

    /// Returns whether the kernel has reported a file that may matter. The next regular look finds any other.
    private func takeEvents() throws(Failure) -> Bool {
        try !reporting(watch.changes { FileKind($0) != .data }).isEmpty
    }

    func changesDuringBuild() throws(Failure) -> WatchModeState.ChangedFiles { advance(to: try look()) }

    private func advance(to now: SourceTree) -> WatchModeState.ChangedFiles {
        let before = exchange(&sources, with: now)
        return now.changes(since: before).reduce(into: [:]) { changes, path in
            var evidence = (now.files[path] == nil ? before : now).evidence[path] ?? []
            if (now.files[path]?.mode ?? 0) & 0o111 != 0 { evidence.insert(.executable) }
            // A file that is gone, or too large to be a source, counts as empty.
            let bytes = evidence.contains(.madeByBuild) ? nil : try? File.read(path, limitInBytes: Self.maxSourceBytes)
            changes[path] = (evidence, Fingerprint(of: bytes ?? []), before.files[path] == nil)
        }
    }

    private func look() throws(Failure) -> SourceTree {
        let (start, directory) = (MonotonicClock.now(), layout.directory)
        _ = try reporting(watch.changes())
        var tree = SourceTree()
        tree.add(layout.path(of: scope.file), below: directory)
        for name in scope.templates {
            tree.addTemplate(at: layout.path(of: name), isNode: ClusterPlan.isOriginal(name), below: directory)
        }
        if scope.guessesSources { tree.merge(ProjectSources(around: directory).tree) }
        for patterns in scope.sources { tree.merge(SourceTree(SourcePatterns(patterns, in: directory))) }
        // A file of a program that is not among the sources, as in an ignored `dist`, comes from a build.
        for path in scope.paths where tree.files[path] == nil {
            tree.add(path, below: directory)
            tree.evidence[path] = .madeByBuild
        }
        // A folder that cannot be watched is still looked at.
        for folder in tree.folders { try? watch.addSaves(in: folder) }
        let now = MonotonicClock.now()
        lastLook = start
        nextLook = now + max(Self.interval, (now - start) * 50)
        return tree
    }
}
