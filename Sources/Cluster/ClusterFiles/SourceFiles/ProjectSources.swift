import Basics
import ClusterConfig
import Posix

// The files that a user edits, and what a change of each means.
//
//     WatchModeState    decides when a watch builds and updates
//     ProjectSources    lists the project's source files; it asks GitListing, or without git applies GitIgnore
//     SourcePatterns    is the key `sources`, which names them outright
//     SourceTree        holds the sizes and times of files at one moment
//     KnownSourceFiles  keeps the project's list from one command to the next, to notice deletions

/// Lists the project's source files: all files that git tracks, plus the untracked ones that are neither ignored by git
/// nor classified as data by ``FileKind``.
package struct ProjectSources {
    package let root: String
    package private(set) var tree = SourceTree()
    private let deadline: Instant
    private var linkedFolders: [String] = []

    /// Returns the top of the repository around the cluster's directory, or else that directory.
    package static func root(around directory: String) -> String {
        // A repository in the home folder holds the user's settings, and is not this project.
        let home = CurrentProcess.environment()["HOME"]
        return File.ancestry(of: directory).prefix { $0 != home }.first(where: isRepository) ?? directory
    }

    package init(around directory: String, within timeout: Duration = .seconds(5)) {
        root = Self.root(around: directory)
        deadline = MonotonicClock.now() + timeout
        list(root)
        // The repository may ignore the cluster's directory as a whole.
        let isIgnored = root != directory && !tree.files.keys.contains { $0.isBelow(directory) }
        if isIgnored { walk(directory, GitIgnore()) }
    }

    /// The files that git tracks, also those that are missing on the disk. This listing gathers no other evidence.
    package var tracked: [String: FileEvidence].Keys { tree.evidence.keys }

    private static func isRepository(_ folder: String) -> Bool { (try? FileInfo(at: "\(folder)/.git")) != nil }

    private func isSearched(_ folder: String) -> Bool {
        !File.split(folder).name.hasPrefix(".") && SourceTree.mayHoldSources(folder)
    }

    private mutating func list(_ top: String) {
        guard Self.isRepository(top), let entries = GitListing.entries(in: top, until: deadline) else {
            return walk(top, GitIgnore(ofProject: top))
        }
        // Git lists the untracked files first, and they must not crowd out the others.
        for (path, isTracked) in entries.reversed() where !tree.isCut {
            let info = try? FileInfo(at: path)
            // Git leaves out the files of a submodule, and of any other repository in this one.
            let isNested = info?.kind == .folder && Self.isRepository(path)
            if isNested { list(path) } else { add(path, info, isTracked: isTracked) }
        }
    }

    private mutating func walk(_ folder: String, _ inherited: GitIgnore) {
        if MonotonicClock.now() > deadline { tree.wasAbandoned = true }
        // No node can use what cannot be read.
        guard let names = try? Directory.list(folder), folder == root || !DependencyFolder.isMarked(entries: names)
        else { return }
        var ignore = inherited
        if names.contains(".gitignore") { ignore.enter(folder) }
        for name in names where !tree.isCut {
            let path = Directory.path(of: name, in: folder)
            guard let info = try? FileInfo(at: path), !ignore.ignores(path, isFolder: info.kind == .folder) else {
                continue
            }
            if info.kind == .regular || info.kind == .symbolicLink { add(path, info, isTracked: false) }
            if info.kind == .folder, isSearched(path) { walk(path, ignore) }
        }
    }

    private mutating func add(_ path: String, _ own: FileInfo?, isTracked: Bool) {
        let target = own?.kind == .symbolicLink ? try? FileInfo(at: path, followingLinks: true) : own
        if isTracked || FileKind(path) != .data { tree.add(path, target?.kind == .regular ? target : own, below: root) }
        if isTracked { tree.evidence[path] = .tracked }
        if own?.kind == .symbolicLink, target?.kind == .folder { follow(path) }
    }

    /// Adds the files behind a link that leads out of the project. Any other link is one file, as for git.
    private mutating func follow(_ link: String) {
        guard isSearched(link), let target = try? Directory.canonicalPath(link),
            !([root] + linkedFolders).contains(where: { $0.isWithin(target) || target.isWithin($0) })
        else { return }
        linkedFolders.append(target)
        walk(link, GitIgnore())
    }
}
