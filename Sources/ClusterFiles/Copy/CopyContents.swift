import ClusterConfig
import Glibc
import Posix

/// What a copy has of the user's files.
///
/// Programs find their files by relative paths, and their modules by searching upwards: for node_modules, package.json,
/// go.mod or a Cargo workspace. So a copy repeats the whole path to the cluster's directory, with links to everything else
/// on each level. The directory itself is copied as far as that is cheap. Libraries and what is too large are linked.
package struct CopyContents: Sendable {
    /// An amount of files and folders.
    package struct Size: Comparable, Sendable {
        /// What the cluster's directory may cost. Each life looks at every copied file, and each cluster needs the space.
        package static let usual = Size(entries: 5_000, bytes: 64 << 20)
        /// The same for a path that cluster.yaml names, which the nodes probably write to.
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

    /// The entries of a larger folder above the cluster are not linked: it is no part of a project.
    private static let mostSiblings = 10_000

    /// The cluster's directory, and what it names or links to elsewhere. None lies within another.
    package private(set) var originals: [String] = []
    /// The caches and folders of the system within those. They are linked, and stay writable.
    package private(set) var shared: [String] = []
    /// The other paths within the originals that are linked instead of copied.
    package private(set) var linked: [String] = []
    /// By the path of the original; each folder before its contents.
    private(set) var items: [(path: String, item: Item)] = []

    private let layout: Layout
    private let everybodys = CopyContents.sharedFolders()
    /// The paths that have a budget of their own.
    private var budgets: [String: Size] = [:]
    private var pending: [String] = []

    /// Looks at the user's files, and changes nothing.
    ///
    /// - Parameter wholes: canonical paths that are copied whatever their size.
    package init(of layout: Layout, _ plan: ClusterPlan, copyingWhole wholes: [String] = []) {
        self.layout = layout
        for path in plan.nodeWords.compactMap(dataPath(in:)) { budgets[path] = .named }
        for path in wholes { budgets[path] = .unlimited }
        if budgets[layout.directory] == nil { budgets[layout.directory] = .usual }
        pending = budgets.keys.sorted()
        while !pending.isEmpty {
            let path = pending.removeFirst()
            guard !originals.contains(where: path.isWithin), let info = try? FileInfo(at: path) else { continue }
            // A link may lead to a folder around an earlier original.
            items.removeAll { $0.path.isWithin(path) }
            originals = originals.filter { !$0.isWithin(path) } + [path]
            add(path, info, within: budgets[path] ?? .usual)
        }
        shared = everybodys.filter { path in originals.contains(where: path.isBelow) }
    }

    // MARK: Choosing

    /// Adds a file or a folder. Of a folder that exceeds the budget, the smallest entries are copied.
    private mutating func add(_ path: String, _ info: FileInfo, within budget: Size) {
        switch info.kind {
        // The sockets and pipes are those of the user's running cluster.
        case .special: return
        case .symbolicLink: addLink(path)
        case .regular:
            let isCopied = info.sizeInBytes <= budget.bytes && budget.entries > 0 && access(path, R_OK) == 0
            if isCopied { items.append((path, .file)) } else { link(path) }
        case .folder:
            let isNeeded =
                budget == .unlimited || path == layout.directory || budgets.keys.contains { $0.isBelow(path) }
            guard isNeeded || !Self.isLibrary(path) && !everybodys.contains(path),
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
        for (path, info, size) in measured.sorted(by: { $0.size < $1.size }) {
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
        if info.kind == .folder, !Self.isLibrary(path), !everybodys.contains(path) {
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
        return wanted.prefix(max(0, count) + 1).compactMap { name in
            let path = Directory.path(of: name, in: folder)
            // The user's running cluster may delete a file at any time.
            return (try? FileInfo(at: path)).map { (path, $0) }
        }
    }

    private mutating func link(_ path: String) {
        items.append((path, .link(to: path)))
        if !everybodys.contains(path) { linked.append(path) }
    }

    /// Adds a symbolic link of the user's. It leads to the copy of its target, which may need a copy for that.
    private mutating func addLink(_ path: String) {
        // /dev/stdout is another file for each process.
        if let typed = try? Directory.linkTarget(path), Self.systemFolders.contains(where: typed.isWithin) {
            return items.append((path, .link(to: typed)))
        }
        let target = Directory.resolved(path)
        if isData(target) { pending.append(target) }
        let up = String(repeating: "../", count: path.utf8.count { $0 == UInt8(ascii: "/") } - 1)
        items.append((path, .link(to: up + "." + target)))
    }

    // MARK: Kinds of files

    /// Whether a name in the cluster's directory is that of a node's folder, or of the daemon's.
    package static func isClustersOwn(_ name: String) -> Bool {
        name == ".supervisor" || name.hasPrefix("node-") && NodeName.number(in: name) != nil
    }

    /// Whether a folder holds what programs only read: modules, a Python environment, or the history of the project.
    static func isLibrary(_ folder: String) -> Bool {
        ["node_modules", ".git"].contains(File.split(folder).name) || (try? FileInfo(at: "\(folder)/pyvenv.cfg")) != nil
    }

    /// Whether a program could change a file or folder of the user's there.
    private func isData(_ path: String) -> Bool {
        guard let info = try? FileInfo(at: path), access(path, W_OK) == 0, !layout.directory.isWithin(path),
            !everybodys.contains(path), !Self.systemFolders.contains(where: path.isWithin)
        else { return false }
        return info.kind == .folder || info.kind == .regular && info.mode & 0o111 == 0 && !NodeTemplate.isCode(path)
    }

    /// Returns the topmost folder or file that a word of cluster.yaml leads into: `data` for `../data/{{name}}.db`.
    private func dataPath(in word: String) -> String? {
        guard word.hasPrefix("../") || word.isWithin(layout.directory) else { return nil }
        let typed = word.hasPrefix("/") ? word : "\(layout.directory)/\(word.dropFirst("../".count))"
        var path = Directory.resolved(typed)
        // A program or a script is only read.
        if (try? FileInfo(at: path))?.kind == .regular, !isData(path) { return nil }
        while !layout.directory.isWithin(File.split(path).folder) { path = File.split(path).folder }
        return isData(path) && !Self.isClustersOwn(File.split(path).name) ? path : nil
    }

    /// The folders in which runtimes keep compiled code.
    static let cacheNames = ["__pycache__", ".cache"]
    private static let systemFolders = ["/dev", "/proc", "/sys", "/run", "/usr", "/etc", "/nix"]

    /// Returns the folders that all programs of the user share: those for temporary files, and the caches of compilers.
    private static func sharedFolders() -> [String] {
        let variables = CurrentProcess.environment()
        let caches = [".cache", ".cargo", ".gradle", ".m2", ".npm", ".nuget", "go/pkg"]
        let paths =
            ["/dev", "/proc", "/sys", "/run", "/tmp", "/var/tmp"]
            + ["TMPDIR", "XDG_CACHE_HOME", "GOCACHE", "GOMODCACHE", "CARGO_HOME"].compactMap { variables[$0] }
            + (variables["HOME"].map { home in caches.map { "\(home)/\($0)" } } ?? [])
        return Set(paths.compactMap { try? Directory.canonicalPath($0) }).sorted()
    }
}

/// Writes the contents.
extension CopyContents {
    /// Creates the regular files, and their folders, below `target`.
    ///
    /// - Parameter earlier: an earlier snapshot, whose files are shared; nil to copy the user's.
    package mutating func takeSnapshot(in target: String, like earlier: String?) throws(SystemCallError) {
        try createAncestors(in: target, linkingSiblings: false)
        var vanished: Set<String> = []
        for (path, item) in items {
            switch item {
            case .folder: try Directory.create(target + path, mode: 0o700)
            case .link: continue
            case .file:
                if let earlier {
                    try File.share(earlier + path, as: target + path)
                    continue
                }
                do {
                    try File.copy(path, to: target + path)
                } catch let error where error.isNoSuchPath {
                    vanished.insert(path)
                }
            }
        }
        items.removeAll { vanished.contains($0.path) }
    }

    /// Creates everything below `target`, with the files of a snapshot.
    package func write(to target: String, from snapshot: String) throws(SystemCallError) {
        try createAncestors(in: target, linkingSiblings: true)
        for (path, item) in items {
            switch item {
            case .folder: try Directory.create(target + path, mode: 0o700)
            case .file: try File.copy(snapshot + path, to: target + path)
            case .link(let destination): try Directory.createLink(target + path, to: destination)
            }
        }
        // The folders get their modes last, because a read-only one could not be filled.
        for case (let path, .folder(let info)) in items.reversed() where path != layout.directory {
            try File.setMetadata(of: target + path, like: info)
        }
    }

    private func createAncestors(in target: String, linkingSiblings: Bool) throws(SystemCallError) {
        let around = PathSurroundings(of: originals, mostEntries: linkingSiblings ? Self.mostSiblings : 0)
        for folder in around.ancestors { try Directory.create(target + folder) }
        for path in around.siblings { try Directory.createLink(target + path, to: path) }
    }
}
