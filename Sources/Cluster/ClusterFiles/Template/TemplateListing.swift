import Basics
import ClusterConfig
import ControlAPI
import Glibc
import Posix

/// Finds the files of a template that is a list of ``TemplateEntry`` values. It reads none of them.
///
/// The sources are the user's project, which contains much that no node needs. The listing skips the cluster's own files
/// and `.git`, and it links installed dependencies instead of copying them.
package struct TemplateListing: Equatable, Sendable {
    /// A file of the project that each node gets a copy of.
    package struct CopiedFile: Equatable, Sendable {
        /// The absolute path in the project.
        package let source: String
        let info: FileInfo
        /// Whether the file is only the first content of a volume, which no update replaces.
        var isInitialData = false
    }

    /// A file or a folder that an entry puts directly into its target.
    package struct Part: Hashable, Sendable {
        /// The absolute path in the project.
        package let source: String
        /// The path in a node's folder.
        package let target: String

        package init(source: String, target: String) {
            self.source = source
            self.target = target
        }
    }

    /// The files by their paths in a node's folder.
    package private(set) var files: [String: CopiedFile] = [:]
    /// The permission bits of the folders, by their paths in a node's folder.
    private(set) var folders: [String: UInt32] = [:]
    /// The absolute paths of the installed dependencies, by the paths of their links in a node's folder.
    package private(set) var dependencies: [String: String] = [:]
    /// The parts that together hold all of the ``files``, in the order of the entries.
    package private(set) var parts: [Part] = []
    /// The sources that do not exist, for example because the user has not built them yet.
    package private(set) var missingParts: [Part] = []
    /// The folders of the project that were searched.
    private(set) var searchedFolders: Set<String> = []

    package init(_ entries: [TemplateEntry], in layout: Layout) throws(APIError) {
        for (index, entry) in entries.enumerated() {
            switch entry {
            case .copy(let source, let target):
                let search = try Search(excluding: entries[index...], in: layout)
                try copy(source, to: target, search)
            case .emptyFolder(let target):
                let folder = Self.cleaned(target)
                addFolder(folder, mode: Self.folderMode)
                for path in files.keys where path.isBelow(folder) { files[path]?.isInitialData = true }
            case .link(_, let target): removeAll(at: target)
            case .exclusion: break
            }
        }
        try requireNothingBehindLinks(in: entries)
        parts = parts.filter { part in files[part.target] != nil || folders[part.target] != nil }.distinct
    }

    /// Throws if an entry leads into a link. Its files would be written into the user's project.
    private func requireNothingBehindLinks(in entries: [TemplateEntry]) throws(APIError) {
        var links: [String] = []
        for case .link(_, let target) in entries { links.append(target) }
        for (index, link) in links.enumerated() {
            let others = Array(files.keys) + folders.keys + dependencies.keys + links[(index + 1)...]
            guard let other = others.filter({ $0.isWithin(link) }).min() else { continue }
            throw APIError(
                .configuration,
                "two entries of `template` conflict. One creates the symbolic link `\(link)`, and the other "
                    + "creates `\(other)` \(other == link ? "in the same place" : "inside that link"). "
                    + "Change one of them"
            )
        }
    }

    // MARK: Copying

    private static let folderMode: UInt32 = 0o755
    /// A Dockerfile often copies only such a file, and then installs the dependencies into the folder beside it.
    private static let dependenciesByManifest = ["package.json": "node_modules", "pyproject.toml": ".venv"]

    private mutating func copy(_ source: String, to target: String, _ search: Search) throws(APIError) {
        let path = File.normalised(search.layout.path(of: source))
        let hasWildcards = source.contains { "*?[".contains($0) } && Self.info(at: path) == nil
        let place = Self.cleaned(target)
        let isFolder = target.hasSuffix("/") || place.isEmpty || folders[place] != nil
        let isRenamed = !isFolder && (!hasWildcards || TemplateEntry.isOneFile(source, copiedTo: target))
        var matches = hasWildcards ? search.matches(of: source) : [path]
        if isRenamed, matches.isEmpty { matches = [path] }
        if isRenamed, matches.count > 1 {
            throw APIError(
                .configuration,
                "`template` copies `\(source)` to the file `\(target)`, but the pattern matches "
                    + "\(ReadableText.few(matches.map(search.layout.name))); delete the old files, or name one file"
            )
        }
        for match in matches {
            let file = isRenamed ? place : Self.joined(place, File.split(match).name)
            guard let info = Self.info(at: match) else {
                missingParts.append(Part(source: match, target: file))
                continue
            }
            if info.kind != .folder {
                try add(match, info, as: file, search)
                parts.append(Part(source: match, target: file))
            } else if !place.isEmpty, DependencyFolder.isLinked(match) {
                link(match, as: place)
            } else {
                addFolder(place, mode: info.mode)
                let names = try addContents(of: match, to: place, above: [], search)
                parts += names.map { Part(source: "\(match)/\($0)", target: Self.joined(place, $0)) }
            }
        }
    }

    /// Adds what a folder contains, and returns the names in it.
    ///
    /// - Parameter above: the canonical paths of the folders that are being added. A link may lead back to one of them.
    @discardableResult
    private mutating func addContents(of folder: String, to target: String, above: [String], _ search: Search)
        throws(APIError) -> [String]
    {
        let real = Directory.resolved(folder)
        if above.contains(where: { $0.isWithin(real) }) { return [] }
        let names = try search.names(in: folder)
        searchedFolders.insert(folder)
        for name in names {
            let (path, place) = (Directory.path(of: name, in: folder), Self.joined(target, name))
            // The file may have been deleted just now, or it may be a link that leads nowhere.
            guard let info = Self.info(at: path), !search.isExcluded(path) else { continue }
            if info.kind != .folder {
                if !search.isIgnored(path) { try add(path, info, as: place, search) }
            } else if DependencyFolder.isLinked(path) {
                // A `.dockerignore` lists these folders because the image installs its own.
                link(path, as: place)
            } else if search.isWorthSearching(path) {
                if !search.isIgnored(path) { addFolder(place, mode: info.mode) }
                try addContents(of: path, to: place, above: above + [real], search)
            }
        }
        return names
    }

    private mutating func add(_ source: String, _ info: FileInfo, as target: String, _ search: Search) throws(APIError)
    {
        guard info.kind == .regular, !NodeTemplate.isLog(target), !target.hasPrefix(".supervisor") else { return }
        if folders[target] != nil || dependencies[target] != nil { removeAll(at: target) }
        addFolder(Self.parent(of: target), mode: Self.folderMode)
        files[target] = CopiedFile(source: source, info: info)
        if let name = Self.dependenciesByManifest[File.split(source).name] {
            let folder = "\(File.split(source).folder)/\(name)"
            if DependencyFolder.isLinked(folder), Self.info(at: folder) != nil, !search.isExcluded(folder) {
                link(folder, as: Self.joined(Self.parent(of: target), name))
            }
        }
        if files.count > TemplateWalk.maxFiles { throw tooLarge("\(TemplateWalk.maxFiles) files") { _ in 1 } }
    }

    private mutating func addFolder(_ target: String, mode: UInt32) {
        guard !target.isEmpty, folders[target] == nil else { return }
        addFolder(Self.parent(of: target), mode: Self.folderMode)
        files[target] = nil
        dependencies[target] = nil
        // The owner needs all rights to the folder, so that it can be filled and deleted.
        folders[target] = mode & 0o777 | 0o700
    }

    private mutating func link(_ source: String, as target: String) {
        // Some people name a virtual environment `.env`, but each node needs a file of that name.
        guard target != NodeTemplate.settingsFile, dependencies[target] != source else { return }
        removeAll(at: target)
        dependencies[target] = source
    }

    /// Makes room for a link or a file, which hides whatever the earlier entries have put there.
    private mutating func removeAll(at target: String) {
        files = files.filter { !$0.key.isWithin(target) }
        folders = folders.filter { !$0.key.isWithin(target) }
        dependencies = dependencies.filter { !$0.key.isWithin(target) }
        addFolder(Self.parent(of: target), mode: Self.folderMode)
    }

    /// Returns the error for a template that exceeds a limit. It names the part that contributes the most.
    func tooLarge(_ limit: String, weight: (CopiedFile) -> Int64) -> APIError {
        var totals: [Substring: Int64] = [:]
        for (target, file) in files { totals[target.prefix { $0 != "/" }, default: 0] += weight(file) }
        let largest = totals.max { $0.value < $1.value }?.key ?? ""
        return APIError(
            .configuration,
            "`template` copies more than \(limit) for each node, and most of that is in `\(largest)`\n"
                + "If the nodes do not need it, add \"!\(largest)\" to `template`, which stops the copying\n"
                + "If they only read it, give each node a link instead of a copy. "
                + "To do so, add two entries to `template`: \"!\(largest)\" and \"\(largest):\(largest):link\""
        )
    }

    // MARK: Paths

    private static func info(at path: String) -> FileInfo? { try? FileInfo(at: path, followingLinks: true) }

    /// Returns a target without `.` and needless slashes. The node's folder itself has the empty path.
    private static func cleaned(_ target: String) -> String { String(File.normalised("/\(target)").dropFirst()) }

    private static func joined(_ folder: String, _ name: String) -> String {
        folder.isEmpty ? name : "\(folder)/\(name)"
    }

    private static func parent(of target: String) -> String { target.contains("/") ? File.split(target).folder : "" }
}

extension TemplateListing {
    /// Decides which files of the project one entry copies.
    private struct Search {
        let layout: Layout
        private let patterns: SourcePatterns
        private var ignoreFiles: [DockerIgnore] = []

        /// - Parameter later: the entries whose exclusions apply.
        init(excluding later: ArraySlice<TemplateEntry>, in layout: Layout) throws(APIError) {
            self.layout = layout
            var texts: [String] = []
            for case .exclusion(let pattern) in later {
                let file = try withAPIError(.configuration, "cannot read `template`") {
                    try DockerIgnore(namedBy: pattern, in: layout)
                }
                if let file { ignoreFiles.append(file) } else { texts.append("!\(pattern)") }
            }
            patterns = SourcePatterns(texts, in: layout.directory)
        }

        /// Whether a pattern in the list leaves the path out.
        func isExcluded(_ path: String) -> Bool {
            patterns.includes(path, foundIn: File.split(path).folder) == false
        }

        /// Whether a `.dockerignore` leaves the path out.
        func isIgnored(_ path: String) -> Bool { ignoreFiles.contains { $0.ignores(path) } }

        func isWorthSearching(_ folder: String) -> Bool {
            SourceTree.mayHoldSources(folder) && !DependencyFolder.isCache(folder)
                && ignoreFiles.allSatisfy { !$0.ignores(folder) || $0.hasException(below: folder) }
        }

        /// Returns the sorted names in a folder, without editors' backup files and the files of the cluster.
        func names(in folder: String) throws(APIError) -> [String] {
            let names: [String]
            do {
                names = try Directory.list(folder)
            } catch  where error.isNoSuchPath {
                return []
            } catch {
                let advice = "if the nodes do not need it, add \"!./\(layout.name(of: folder))\" to the list"
                throw APIError(.configuration, "`template` copies a folder that cannot be read: \(error); \(advice)")
            }
            return names.filter { NameHint($0) != .litter && !isClustersOwn($0, in: folder) }.sorted()
        }

        /// Returns the absolute paths that match a source with wildcards.
        func matches(of source: String) -> [String] {
            var found = [source.hasPrefix("/") ? "/" : layout.directory]
            for part in source.split(separator: "/").map(String.init) {
                found = found.flatMap { folder -> [String] in
                    if part == "." || part == ".." { return [File.normalised("\(folder)/\(part)")] }
                    // A file has no names below it.
                    let names = (try? names(in: folder)) ?? []
                    return names.filter { fnmatch(part, $0, 0) == 0 }.map { Directory.path(of: $0, in: folder) }
                }
            }
            return found.filter { !isExcluded($0) && !isIgnored($0) && TemplateListing.info(at: $0) != nil }
        }

        private func isClustersOwn(_ name: String, in folder: String) -> Bool {
            if Directory.path(of: name, in: folder) == layout.configFile { return true }
            return folder == layout.directory
                && (CopyContents.isClustersOwn(name) || ["cluster.yaml", "hunt", "hunt.yaml"].contains(name))
        }
    }
}
