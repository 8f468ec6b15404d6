import ClusterConfig
import Posix

// A container has its own disk, so a drafted node has to keep its files in its own folder.
//
//     ContainerDisk       maps the paths of a container to the node's folder, and lists the role's `template`
//     ComposeMount        says what an item of `volumes` mounts
//     ComposeRole+Build   finds what the Dockerfile copies into the image
//     ComposeRole+Disk    combines the copies and the mounts, and chooses `directory` and `keep_data`
//     ComposeRole+Paths   rewrites the paths in commands and variables, and reports those that it cannot rewrite

/// The files of a container, and the place that each has on this machine.
///
/// The node's folder stands for the ``root``, which is usually the working directory. With the root `/app`, the file
/// `/app/main.py` becomes `main.py`. A path outside the root keeps its full name, so `/var/lib/raft` becomes `var/lib/raft`.
struct ContainerDisk {
    /// Files of the project that the image contains.
    struct Copy: Hashable {
        enum Kind {
            /// The Dockerfile copies the files from its context, so `.dockerignore` applies.
            case fromContext
            /// A build step creates the files. The user has to create them in the project.
            case built
            /// The files are those of a bind mount that cannot be linked.
            case fromMount
        }

        /// The absolute path on this machine. It may have wildcards.
        let source: String
        /// The absolute path in the container.
        let target: String
        /// Whether a file goes into the target, which is a folder.
        let entersFolder: Bool
        let kind: Kind
    }

    /// Where a path of the container lies on this machine.
    enum Place: Equatable {
        /// A path that begins at the node's folder, which is `.` itself.
        case inNode(String)
        /// An absolute path, which all nodes share.
        case onMachine(String)
    }

    let source: DraftInput
    var root: String?
    /// Whether every path below the root is mapped to the node's folder. This is false for an unknown image, where such a
    /// path may be a program that the user has to install.
    var ownsRoot = false
    /// The home folder of the program; nil for an unknown image.
    var home: String?
    var copies: [Copy] = []
    var mounts: [ComposeMount] = []
    /// The folders that the Dockerfile creates.
    var folders: [String] = []
    /// The target of the bind mount that holds the working directory; nil if there is none.
    var workingMount: String?
    /// The targets of the mounts and folders that a command or a variable leads into.
    private(set) var usedTargets: Set<String> = []

    /// Returns the place of a path, and records that the program uses it. Returns nil for a path that only the image has.
    mutating func use(_ path: String) -> Place? {
        let mount = mount(around: path)
        if let target = mount?.target ?? folder(around: path) { usedTargets.insert(target) }
        if let mount { return place(of: path, in: mount) }
        let isOwn = ownsRoot && isInRoot(path) || folder(around: path) != nil || copies.contains { holds($0, path) }
        return isOwn ? .inNode(pathInNode(path)) : nil
    }

    /// Returns the deepest mount that contains a path. Of two mounts with the same target, the later one counts.
    func mount(around path: String) -> ComposeMount? {
        mounts.reversed().filter { path.isWithin($0.target) }.max { $0.target.count < $1.target.count }
    }

    func place(of path: String, in mount: ComposeMount) -> Place? {
        switch mount.content {
        case .volume: .inNode(pathInNode(path))
        case .bound(let folder):
            isLinked(mount) && mount.target != workingMount
                ? .inNode(pathInNode(path))
                : .onMachine(File.normalised(folder + "/" + path.dropFirst(mount.target.count)))
        case .inHomeFolder: nil
        }
    }

    /// Whether a node's own folder has a link to a bind mount, or a copy of it. A program may reach a mount below the root
    /// by a relative path that we cannot see, and a link to a data folder makes the supervisor create that folder.
    func isLinked(_ mount: ComposeMount) -> Bool {
        let isInOtherMount = mounts.contains { $0.boundPath != nil && mount.target.isBelow($0.target) }
        let isNeeded = mount.holdsData || mount.isCopied || isInRoot(mount.target) || isInHome(mount.target)
        return mount.boundPath != nil && !isInOtherMount && isNeeded
    }

    func isInHome(_ path: String) -> Bool { home.map(path.isWithin) ?? false }

    func isInRoot(_ path: String) -> Bool { root.map(path.isWithin) ?? false }

    func pathInNode(_ path: String) -> String {
        if let root, path.isWithin(root) { return DraftInput.relativePath(below: root, of: path) }
        let name = String(path.dropFirst().prefix { $0 != "/" })
        // `/data` and `/app/data` are different folders in the container, and have to stay apart.
        return hasInRoot(name) ? "mnt/\(path.dropFirst())" : String(path.dropFirst())
    }

    /// Returns the entries of the role's `template`.
    ///
    /// - Parameters:
    ///   - ignoreFile: applies to the copies from the build context.
    ///   - data: the exclusions of data folders, which apply to the copies of mounts too.
    func templateEntries(ignoreFile: TemplateEntry?, excluding data: [TemplateEntry]) -> [TemplateEntry] {
        var entries = entries(ofCopies: .fromContext)
        if let ignoreFile, !entries.isEmpty { entries.append(ignoreFile) }
        entries += self.entries(ofCopies: .fromMount)
        if !entries.isEmpty { entries += data }
        // An exclusion applies to all earlier entries, so the built files come last. So do the files that replace them.
        entries += self.entries(ofCopies: .built)
        let replacing = copies.indices.filter { index in
            let (copy, earlier) = (copies[index], copies[..<index])
            return copy.kind == .fromContext && !source.isFolder(copy.source)
                && earlier.contains { $0.kind == .built && holds($0, fullTarget(of: copy)) }
        }
        entries += needed(replacing.map { copies[$0] }).map(entry)
        // The Dockerfile's folders come before the copies, so that updates reach the files in them. A volume comes after
        // the copies, which then fill it only once, as in Docker.
        entries = emptyFolders(at: folders.filter { mount(around: $0) == nil }) + entries
        entries += emptyFolders(at: mounts.filter(\.isVolume).map(\.target))
        for mount in mounts where isLinked(mount) {
            guard let path = mount.boundPath else { continue }
            let copy = Copy(source: path, target: mount.target, entersFolder: false, kind: .fromMount)
            let link = TemplateEntry.link(source: Draft.literal(source.rebased(path)), target: pathInNode(mount.target))
            entries.append(mount.isCopied ? entry(for: copy) : link)
        }
        return entries.keepingLast(ofEach: \.self)
    }

    /// Returns the entries for those of the folders that the program can reach.
    private func emptyFolders(at paths: [String]) -> [TemplateEntry] {
        paths.filter { isInRoot($0) || isInHome($0) || usedTargets.contains($0) }.map(pathInNode).filter { $0 != "." }
            .map { .emptyFolder(target: $0) }
    }

    func entries(ofCopies kind: Copy.Kind) -> [TemplateEntry] { needed(copies.filter { $0.kind == kind }).map(entry) }

    /// Leaves out the copies that a mount hides, and those whose files the node gets from another copy anyway.
    private func needed(_ copies: [Copy]) -> [Copy] {
        let visible = copies.filter { mount(around: $0.target)?.boundPath == nil }.keepingLast(ofEach: \.self)
        return visible.indices.filter { index in
            let copy = visible[index]
            let replaced = visible[..<index].last { holds($0, fullTarget(of: copy)) }
            return !(visible[(index + 1)...] + [replaced].compactMap(\.self)).contains { repeats($0, copy) }
        }
        .map { visible[$0] }
    }

    private func entry(for copy: Copy) -> TemplateEntry {
        let target = pathInNode(copy.target)
        let path = source.rebased(copy.source)
        return .copy(
            source: Draft.literal(path == TemplatePlan.nameOfNone || path.hasPrefix("!") ? "./\(path)" : path),
            target: copy.entersFolder && target != "." && !source.isFolder(copy.source) ? "\(target)/" : target
        )
    }

    /// Returns whether the copy of a folder includes another copy, as `COPY . .` includes `COPY requirements.txt .`.
    private func repeats(_ whole: Copy, _ part: Copy) -> Bool {
        guard whole != part, part.source.isBelow(whole.source), source.isFolder(whole.source) else { return false }
        let expected = File.normalised("\(whole.target)/\(part.source.dropFirst(whole.source.count))")
        return expected == fullTarget(of: part)
    }

    /// Returns the path that the copied file or folder has in the container.
    func fullTarget(of copy: Copy) -> String {
        let staysInside = copy.entersFolder && !source.isFolder(copy.source)
        return staysInside ? Directory.path(of: File.split(copy.source).name, in: copy.target) : copy.target
    }

    /// Returns whether a copy provides a path.
    func holds(_ copy: Copy, _ path: String) -> Bool {
        let target = fullTarget(of: copy)
        // The root of the image also has the files of its system.
        if target == "/" { return source.exists(copy.source + path) }
        return path.isWithin(copy.source.contains("*") && copy.target != "/" ? copy.target : target)
    }

    private func folder(around path: String) -> String? { folders.filter { $0 != "/" }.first(where: path.isWithin) }

    /// Returns whether the root has a file or a folder of this name.
    private func hasInRoot(_ name: String) -> Bool {
        guard let root else { return false }
        let path = Directory.path(of: name, in: root)
        let targets = copies.map(fullTarget) + mounts.map(\.target) + folders
        let mountedPaths = mounts.compactMap(\.boundPath)
        // A folder that is copied only because it holds mounted data, such as `data` for `./data/node1:/data`, is empty.
        let copied = copies.filter { fullTarget(of: $0) == root }.map { "\($0.source)/\(name)" }
            .filter { folder in !mountedPaths.contains { $0.isWithin(folder) } }
        return targets.contains { $0.isWithin(path) } || copied.contains(where: source.exists)
    }
}
