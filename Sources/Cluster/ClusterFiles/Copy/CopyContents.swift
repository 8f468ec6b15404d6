import Basics
import ClusterConfig
import Glibc
import Posix
import Supervision

/// What a copy has of the user's files.
///
/// Programs find their files by relative paths, and their modules by searching upwards: for node_modules, package.json,
/// go.mod or a Cargo workspace. So a copy repeats the whole path to the cluster's directory, with links to everything else
/// on each level. The directory itself is copied as far as that is cheap. Libraries and what is too large are linked.
package struct CopyContents: Sendable {
    /// An amount of files and folders.
    package struct Size: Comparable, Sendable {
        /// The budget for the cluster's directory. Each life inspects every copied file, and each copy needs the space.
        package static let usual = Size(entries: 5_000, bytes: 64 << 20)
        /// The budget for a path that cluster.yaml names, which the nodes probably write to.
        package static let named = Size(entries: 50_000, bytes: 512 << 20)
        static let unlimited = Size(entries: .max, bytes: .max)

        package var entries: Int
        package var bytes: Int64

        func fits(in other: Size) -> Bool { entries <= other.entries && bytes <= other.bytes }
        static func - (left: Size, right: Size) -> Size {
            Size(entries: left.entries - right.entries, bytes: left.bytes - right.bytes)
        }
        static func / (size: Size, parts: Int) -> Size {
            Size(entries: size.entries / parts, bytes: size.bytes / Int64(parts))
        }
        package static func < (left: Size, right: Size) -> Bool {
            (left.bytes, left.entries) < (right.bytes, right.entries)
        }
    }

    enum Item: Sendable {
        case folder(FileInfo)
        case file
        case link(to: String)
    }

    /// The cluster's directory, and what it names or links to elsewhere. None lies within another.
    package private(set) var originals: [String] = []
    /// Other names of these, which lead through symbolic links, each with its canonical path.
    package private(set) var aliases: [String: String] = [:]
    /// The paths within the originals that are read-only links instead of copies.
    package private(set) var linked: [String] = []
    /// By the path of the original; each folder before its contents.
    var items: [(path: String, item: Item)] = []

    let layout: Layout
    /// What the processes may use outside the copy. It is linked, never copied.
    let openings: Openings
    /// The absolute paths that the cluster's texts name.
    private var named: Set<String> = []
    private let data: UserData
    private let room: FreeSpace
    /// The paths that have a budget of their own.
    private var budgets: [String: Size] = [:]
    private var pending: [String] = []

    /// Looks at the user's files, and changes nothing.
    ///
    /// - Parameters:
    ///   - wholes: canonical paths that are copied whatever their size.
    ///   - room: what one copy may use of its file system.
    package init(
        of layout: Layout,
        _ plan: ClusterPlan,
        copyingWhole wholes: [String] = [],
        into room: FreeSpace
    ) {
        self.layout = layout
        let openings = Openings(plan.allowedOutside, in: layout)
        self.openings = openings
        self.room = room
        data = UserData(around: layout)
        let named = NamedPaths(of: plan, in: layout)
        let own = named.absolute.filter { Self.entrance(of: $0, to: [layout.directory]) != nil }
        for path in named.relative.union(own).compactMap(data.topmost) { budgets[path] = bounded(.named) }
        for path in named.workingFolders where path != "/" && !data.sharedFolders.contains(path) {
            budgets[path] = budgets[path] ?? bounded(.usual)
        }
        for path in named.absolute.compactMap(data.scratch) { budgets[path] = budgets[path] ?? bounded(.usual) }
        budgets = budgets.filter { !openings.has(path: $0.key) }
        budgets[layout.directory] = bounded(.usual)
        for path in wholes { budgets[path] = .unlimited }
        addOriginals()
        self.named = named.absolute.union(named.upward)
        for path in named.absolute.union([CurrentProcess.environment()["PWD"] ?? "/"]) {
            guard let (written, canonical) = Self.entrance(of: path, to: originals), written != canonical else {
                continue
            }
            aliases[written] = canonical
        }
    }

    package init(nothingOf layout: Layout, _ plan: ClusterPlan = ClusterPlan()) {
        (self.layout, room, data) = (layout, FreeSpace(bytes: 0), UserData(around: layout))
        openings = Openings(plan.allowedOutside, in: layout)
        named = NamedPaths(of: plan, in: layout).absolute
    }

    /// What the seal around this copy has to guard, and to show.
    var surroundings: Seal.Surroundings {
        let variables = CurrentProcess.environment()
        let inherited = variables.values.flatMap { $0.split { ":= ".contains($0) } }.filter { $0.hasPrefix("/") }
        let targets = items.compactMap { path, item in if case .link = item { path } else { nil } }
        let own = [try? CurrentProcess.executablePath(), variables["HOME"]].compactMap(\.self)
        return Seal.Surroundings(
            guarded: Set(originals + [layout.directory, Directory.resolved(variables["HOME"] ?? "/")]).sorted(),
            needed: named + inherited.map(String.init) + targets + own,
            inUse: pathsInUse
        )
    }

    /// Those of the linked paths that a program may expect to be ordinary files.
    package var linkedData: [String] { linked.filter { !UserData.isLibrary($0) } }

    /// Returns a copied file that a node of the user's own cluster has open for writing, and that node.
    package func fileInUse() -> (path: String, node: NodeName)? {
        for (name, pid) in originals.isEmpty ? [] : runningNodes {
            let copied = dataWritten(by: pid).filter {
                originals.contains(where: $0.isWithin) && !layout.isInNodeFolder($0) && !NameHint.isLog($0)
            }
            if let path = copied.min() { return (path, name) }
        }
        return nil
    }

    /// The nodes of the user's own cluster that have a process.
    package var runningNodes: [(name: NodeName, pid: Int32)] {
        guard let record = try? StateFile.load(layout) else { return [] }
        return record.nodes.filter { record.isAlive($0, in: layout) }.compactMap { node in
            node.process.map { (node.name, $0.pid) }
        }
    }

    /// Returns the files that those nodes write to, their Unix sockets, and the data that the shell's variables name.
    private func pathsInUse() -> [String] {
        let leaders = runningNodes.map(\.pid)
        let sockets = leaders.isEmpty ? [] : (try? NamedUnixSocket.all()) ?? []
        let bound = leaders.flatMap(ProcessTree.members).flatMap { pid in
            let inodes = TCPSocket.inodes(heldBy: pid)
            return sockets.filter { inodes.contains($0.inode) }.map { $0.path(heldBy: pid) }
        }
        let variables = CurrentProcess.environment().filter { !["PWD", "OLDPWD", "XAUTHORITY"].contains($0.key) }
        let inherited = variables.values.filter { $0.hasPrefix("/") && (try? FileInfo(at: $0)) != nil }
        return leaders.flatMap(dataWritten) + bound + inherited.compactMap(data.scratch)
    }

    /// Returns the data that a process or its descendants have open for writing. They may exit or close it at any time.
    private func dataWritten(by pid: Int32) -> [String] {
        ProcessTree.members(under: pid).flatMap { pid in
            ((try? Directory.list("/proc/\(pid)/fd")) ?? []).compactMap { number -> String? in
                // The permissions of the link are those of the descriptor (proc_pid_fd(5)).
                let link = "/proc/\(pid)/fd/\(number)"
                guard let path = try? Directory.linkTarget(link), path.hasPrefix("/"),
                    let mode = (try? FileInfo(at: link))?.mode, mode & 0o200 != 0
                else { return nil }
                return data.contains(path) && !data.isCache(path) ? path : nil
            }
        }
    }

    private func bounded(_ size: Size) -> Size { Size(entries: size.entries, bytes: min(size.bytes, room.bytes)) }

    /// Returns the shortest beginning of an absolute path that leads into one of the folders.
    private static func entrance(of path: String, to folders: [String]) -> (written: String, canonical: String)? {
        var written = ""
        for name in path.split(separator: "/") {
            written += "/\(name)"
            guard let canonical = try? Directory.canonicalPath(written) else { return nil }
            if folders.contains(where: canonical.isWithin) { return (written, canonical) }
        }
        return nil
    }

    private mutating func addOriginals() {
        pending = budgets.keys.sorted()
        while !pending.isEmpty {
            let path = pending.removeFirst()
            guard !originals.contains(where: path.isWithin), let info = try? FileInfo(at: path) else { continue }
            // A link may lead to a folder around an earlier original.
            items.removeAll { $0.path.isWithin(path) }
            originals = originals.filter { !$0.isWithin(path) } + [path]
            add(path, info, within: budgets[path] ?? bounded(.usual))
        }
    }

    // MARK: Choosing

    /// Adds a file or a folder. Of a folder that exceeds the budget, the smallest entries are copied.
    private mutating func add(_ path: String, _ info: FileInfo, within budget: Size) {
        if openings.paths.contains(path), !layout.directory.isWithin(path) {
            return items.append((path, .link(to: path)))
        }
        switch info.kind {
        // Skip sockets and pipes, which belong to the user's running cluster.
        case .special: return
        case .symbolicLink: addLink(path)
        case .regular:
            let isCopied = info.sizeInBytes <= budget.bytes && budget.entries > 0 && access(path.systemPath, R_OK) == 0
            let wouldNotRun = !room.allowsPrograms && (info.mode & 0o111 != 0 || path.hasSuffix(".so"))
            if isCopied, !wouldNotRun { items.append((path, .file)) } else { link(path) }
        case .folder:
            let isNeeded =
                budget == .unlimited || path == layout.directory || budgets.keys.contains { $0.isBelow(path) }
            guard isNeeded || !UserData.isLibrary(path) && !data.sharedFolders.contains(path),
                let entries = entries(of: path, atMost: isNeeded ? .max - 1 : budget.entries),
                isNeeded || entries.count < budget.entries
            else { return link(path) }
            items.append((path, .folder(info)))
            add(entries, within: budget)
        }
    }

    private mutating func add(_ entries: [(path: String, info: FileInfo)], within budget: Size) {
        var (rest, large) = (budget, [(path: String, info: FileInfo)]())
        var measured: [(path: String, info: FileInfo, size: Size)] = []
        for (path, info) in entries {
            if let own = budget == .unlimited ? budget : budgets[path] {
                add(path, info, within: own)
            } else if let size = size(of: path, info, upTo: budget) {
                measured.append((path, info, size))
            } else {
                large.append((path, info))
            }
        }
        for (path, info, size) in measured.sorted(on: \.size) {
            guard size.fits(in: rest) else {
                large.append((path, info))
                continue
            }
            rest = rest - size
            add(path, info, within: size)
        }
        // A part of a large folder is copied, so that programs can create files in it, such as Cargo's locks in target.
        let folders = large.count { $0.info.kind == .folder }
        for (path, info) in large {
            add(path, info, within: info.kind == .folder ? budget / (4 * folders) : Size(entries: 0, bytes: 0))
        }
    }

    /// Returns what a copy would cost; nil as soon as that exceeds the limit.
    private func size(of path: String, _ info: FileInfo, upTo limit: Size) -> Size? {
        var rest = limit - Size(entries: 1, bytes: info.kind == .regular ? info.sizeInBytes : 0)
        if info.kind == .folder, !UserData.isLibrary(path), !data.sharedFolders.contains(path) {
            for entry in entries(of: path, atMost: rest.entries) ?? [] {
                guard let size = size(of: entry.path, entry.info, upTo: rest) else { return nil }
                rest = rest - size
            }
        }
        return rest.entries >= 0 && rest.bytes >= 0 ? limit - rest : nil
    }

    /// Returns the entries of a folder without the cluster's own; nil if it cannot be read.
    ///
    /// - Parameter count: ends the list once it is longer.
    private func entries(of folder: String, atMost count: Int) -> [(path: String, info: FileInfo)]? {
        guard let names = try? Directory.list(folder) else { return nil }
        let wanted =
            folder == layout.directory ? names.filter { !Self.isClustersOwn($0) && $0 != "cluster.yaml" } : names
        let isOfHunt = folder == "\(layout.directory)/hunt"
        return wanted.filter { !isOfHunt || !$0.hasSuffix(Layout.suffixOfKeptFolders) }.prefix(max(0, count) + 1)
            .compactMap { name in
                let path = Directory.path(of: name, in: folder)
                // The user's running cluster may delete a file at any time.
                return (try? FileInfo(at: path)).map { (path, $0) }
            }
    }

    private mutating func link(_ path: String) {
        items.append((path, .link(to: path)))
        if !data.sharedFolders.contains(path) { linked.append(path) }
    }

    /// Adds a symbolic link of the user's. It leads to the copy of its target, which may need a copy for that.
    private mutating func addLink(_ path: String) {
        // Keep a link into a system folder as it is written: /dev/stdout, for example, leads to another file in each
        // process.
        if let typed = try? Directory.linkTarget(path), UserData.systemFolders.contains(where: typed.isWithin) {
            return items.append((path, .link(to: typed)))
        }
        let target = Directory.resolved(path)
        if data.contains(target), !openings.has(path: target) { pending.append(target) }
        let up = String(repeating: "../", count: path.utf8.count { $0 == UInt8(ascii: "/") } - 1)
        items.append((path, .link(to: up + "." + target)))
    }

    /// Whether a name in the cluster's directory is that of a node's folder, the daemon's, or that of failed runs.
    package static func isClustersOwn(_ name: String) -> Bool {
        name == ".supervisor" || name == Layout.failedRunsName || NodeName(text: name) != nil
    }
}

extension Layout {
    /// The end of the name of a folder in `hunt` that holds the nodes' files of a finding. No copy needs these.
    package static let suffixOfKeptFolders = ".nodes"
}
