import Basics
import ClusterConfig
import Posix

// The files that a user edits, and what a change of each means.
//
//     FileKind         turns the evidence about a file into source, artefact, data or unknown; NameHint knows the names
//     RecordedInputs   has what a process was started with
//     WatchState       decides when a watch builds and updates
//     ProjectSources   lists those of the whole project; it asks GitListing, or without git applies GitIgnore
//     SourcePatterns   is the key `sources`, which names them outright
//     SourceTree       holds the sizes and times of files at one moment
//     SourceRecord     keeps the project's list from one command to the next, to notice deletions

/// Lists the project's source files: all files that git tracks, plus the untracked ones that are neither ignored by git
/// nor classified as data by ``FileKind``.
package struct ProjectSources {
    package static let maxFiles = 50_000
    package static let timeout: Duration = .seconds(5)

    package let root: String
    /// A tracked file may be missing on the disk.
    package private(set) var paths: [String] = []
    package private(set) var tracked: Set<String> = []
    /// False if the project has too many files, or listing them took too long.
    package private(set) var isComplete = true
    private let deadline: Instant
    private var linkedFolders: [String] = []

    /// Returns the top of the repository around the cluster's directory, or else that directory.
    package static func root(around directory: String) -> String {
        // A repository in the home folder holds the user's settings, and is not this project.
        let home = CurrentProcess.environment()["HOME"]
        return File.ancestry(of: directory)
            .prefix { $0 != home }.first(where: isRepository) ?? directory
    }

    package init(around directory: String, within timeout: Duration = timeout) {
        root = Self.root(around: directory)
        deadline = MonotonicClock.now() + timeout
        list(root)
        // The repository may ignore the cluster's directory as a whole.
        if root != directory, !paths.contains(where: { $0.isBelow(directory) }) { walk(directory, GitIgnore()) }
    }

    private static func isRepository(_ folder: String) -> Bool { (try? FileInfo(at: "\(folder)/.git")) != nil }

    private mutating func list(_ top: String) {
        guard Self.isRepository(top), let entries = GitListing.entries(in: top, until: deadline) else {
            return walk(top, GitIgnore(above: top))
        }
        tracked.reserveCapacity(min(entries.count, Self.maxFiles))
        // Git lists the untracked files first, and they must not crowd out the others.
        for entry in entries.reversed() where isComplete {
            if entry.isRepository { list(entry.path) } else { add(entry.path, isTracked: entry.isTracked) }
            if entry.mayBeLink { follow(entry.path) }
        }
    }

    private mutating func add(_ path: String, isTracked: Bool) {
        // During a merge, git lists a file once for each of its versions.
        let isWanted = isTracked ? tracked.insert(path).inserted : FileKind(path) != .data
        if isWanted { paths.append(path) }
        if paths.count >= Self.maxFiles { isComplete = false }
    }

    /// Adds the files behind a link that leads out of the project. Any other link is one file, as for git.
    private mutating func follow(_ link: String) {
        let name = File.split(link).name
        guard (try? Directory.linkTarget(link)) != nil, !name.hasPrefix("."), SourceTree.mayHoldSources(link),
            let target = try? Directory.canonicalPath(link),
            !([root] + linkedFolders).contains(where: { $0.isWithin(target) || target.isWithin($0) })
        else { return }
        linkedFolders.append(target)
        walk(link, GitIgnore())
    }

    private mutating func walk(_ folder: String, _ inherited: GitIgnore) {
        if MonotonicClock.now() > deadline { isComplete = false }
        // No node can use what cannot be read.
        guard isComplete, let names = try? Directory.list(folder), folder == root || !SourceTree.isCache(names) else {
            return
        }
        var ignore = inherited
        if names.contains(".gitignore") { ignore.enter(folder) }
        for name in names where isComplete {
            let path = Directory.path(of: name, in: folder)
            guard let kind = try? FileInfo(at: path).kind, !ignore.ignores(path, isFolder: kind == .folder) else {
                continue
            }
            if kind == .regular || kind == .symbolicLink { add(path, isTracked: false) }
            if kind == .symbolicLink { follow(path) }
            if kind == .folder, !name.hasPrefix("."), SourceTree.mayHoldSources(path) { walk(path, ignore) }
        }
    }
}
