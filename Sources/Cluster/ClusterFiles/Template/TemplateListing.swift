import Basics
import ClusterConfig
import ControlAPI
import Posix

/// Walks a template, and lists what a node's folder gets. It reads none of the files.
///
/// A template folder is walked as a list with one entry, which copies that folder.
package struct TemplateListing: Sendable {
    package static let maxFiles = 10_000
    package static let maxBytes = 256 << 20
    private static let maxDepth = 64
    /// Links that each lead to two further links would double the work at every level.
    private static let maxCopiesOfFolder = 256
    private static let folderMode: UInt32 = 0o755
    /// A Dockerfile often copies only such a file, and then installs the dependencies into the folder beside it.
    private static let dependenciesByManifest = ["package.json": "node_modules", "pyproject.toml": ".venv"]

    /// What the directory of the layout contains.
    package enum Origin: Sendable {
        case project
        /// The copy of the project from which an exported node fills its folder.
        case deployedProject
        /// The working directory of a container image. The entries have to be ``entriesForImage``.
        case image
    }

    let origin: Origin
    package private(set) var files = PathMap<NodeFile>()
    /// The folders of `none:TARGET`.
    private(set) var dataFolders: Set<String> = []
    /// The entries, with a slash at the end of each target that gets a file without renaming it, and of no other. An
    /// image does not have the sources by which to tell that.
    package private(set) var entriesForImage: [TemplateEntry] = []
    /// The sources that do not exist, for example because the user has not built them yet.
    package private(set) var missingSources: [String] = []
    /// The folders of the project that were searched.
    private(set) var searchedFolders: Set<String> = []
    private(set) var omitted: [TemplateSearch.Omission: [String]] = [:]
    private(set) var snapshot: DiskSnapshot
    private var visits: [FileInfo.Identity: Int] = [:]
    private var fileCount = 0

    package init(_ plan: TemplatePlan, in layout: Layout, origin: Origin = .project) throws(APIError) {
        self.origin = origin
        snapshot = DiskSnapshot(in: layout)
        if let name = plan.folder { try Self.requireFolder(name, in: layout) }
        let entries = plan.folder.map { [.copy(source: $0, target: ".")] } ?? plan.entries
        entriesForImage = entries
        for (index, entry) in entries.enumerated() {
            switch entry {
            case .copy(let source, let target):
                var search = try TemplateSearch(plan, excluding: entries[index...], in: layout)
                for file in search.ignoreFiles { snapshot.add(file.path) }
                let place = origin == .image ? search.locateInImage(source, copiedTo: target) : source
                entriesForImage[index] = .copy(source: source, target: try copy(place, to: target, search))
            case .emptyFolder(let target):
                let folder = Self.cleaned(target)
                addFolder(folder, mode: Self.folderMode)
                dataFolders.insert(folder)
                for path in files.paths where path.isBelow(folder) { files[path]?.isInitialData = true }
            case .link(_, let target): makeRoom(at: target)
            case .exclusion: break
            }
        }
        // An export puts files in the place of each link.
        if origin == .project { try requireNothingBehindLinks(in: entries) }
    }

    /// The absolute paths of the files that are copied, by their paths in a node's folder.
    package var sources: [String: String] {
        Dictionary(files.compactMap { path, file in file.original.map { (path, $0.path) } }) { first, _ in first }
    }

    /// The files, each folder before its contents.
    package var sortedFiles: [NodeFile] { files.paths.sorted().compactMap { files[$0] } }

    /// The sentences that name what the nodes do not get, although the user has not excluded it.
    package var omissions: [String] {
        TemplateSearch.Omission.allCases.compactMap { reason in
            let names = omitted[reason].map { ReadableText.few($0.distinct.map(ReadableText.harmless)) }
            return names.map { "`template` does not copy \(reason.rawValue): \($0)" }
        }
    }

    // MARK: Copying

    /// Adds the files that one entry copies. Returns the target, with a final slash if files are copied into it by name.
    private mutating func copy(_ source: String, to target: String, _ search: TemplateSearch) throws(APIError) -> String
    {
        let path = File.normalised(search.layout.path(of: source))
        let hasWildcards = source.contains { "*?[".contains($0) } && FileInfo.ofTarget(at: path) == nil
        if hasWildcards {
            let folder = File.split(path).folder
            snapshot.add(folder)
            // With wildcards in the names of folders, the matches depend on folders that we do not know.
            if FileInfo.ofTarget(at: folder) == nil { snapshot.isComplete = false }
        }
        let place = Self.cleaned(target)
        let isFolder = target.hasSuffix("/") || place.isEmpty || files[place]?.kind == .folder
        let isRenamed = !isFolder && (!hasWildcards || TemplateEntry.isOneFile(source, copiedTo: target))
        var matches = hasWildcards ? try wanted(among: search.matches(of: source), search) : [path]
        if matches.isEmpty, isRenamed || origin == .image { matches = [path] }
        if isRenamed, matches.count > 1 {
            throw APIError(
                .configuration,
                "`template` copies `\(source)` to the file `\(target)`, but the pattern matches "
                    + "\(ReadableText.few(matches.map(search.layout.name))); delete the old files, or name one file"
            )
        }
        var copiesFolder = source.hasSuffix("/")
        for match in matches {
            guard let info = FileInfo.ofTarget(at: match) else {
                missingSources.append(search.layout.name(of: match))
                continue
            }
            if info.kind != .folder {
                try add(match, info, as: isRenamed ? place : Self.joined(place, File.split(match).name), search)
            } else if !place.isEmpty, DependencyFolder.isLinked(match) {
                link(match, as: place, search)
            } else {
                try add(folder: match, info, as: place, above: [], search)
            }
            copiesFolder = copiesFolder || info.kind == .folder
        }
        return (place.isEmpty ? "." : place) + (isRenamed || copiesFolder ? "" : "/")
    }

    private mutating func wanted(among matches: [String], _ search: TemplateSearch) throws(APIError) -> [String] {
        var wanted: [String] = []
        for path in matches {
            switch try reading(path, search, search.treatment(of: path, copiedTo: "")) {
            case .exclude: break
            case .omit(let reason): omit(path, reason, search)
            case .copyFile, .enterFolder, .linkDependency, .keepLink: wanted.append(path)
            }
        }
        return wanted
    }

    /// - Parameter above: the canonical paths of the folders that are being added. A link may lead back to one of them.
    private mutating func add(
        folder: String,
        _ info: FileInfo,
        as target: String,
        isIgnored: Bool = false,
        above: [String],
        _ search: TemplateSearch
    ) throws(APIError) {
        let real = Directory.resolved(folder)
        if above.contains(where: { $0.isWithin(real) }) { return omit(folder, .loop, search) }
        visits[info.identity, default: 0] += 1
        if above.count > Self.maxDepth {
            throw problem(folder, search, "folders are nested deeper than \(Self.maxDepth) levels")
        }
        if visits[info.identity, default: 0] > Self.maxCopiesOfFolder {
            throw problem(real, search, "symbolic links lead to this folder more than \(Self.maxCopiesOfFolder) times")
        }
        if !isIgnored { addFolder(target, mode: info.mode) }
        searchedFolders.insert(folder)
        snapshot.add(folder, info)
        for name in try reading(folder, search, Self.names(in: folder)) {
            let (path, place) = (Directory.path(of: name, in: folder), Self.joined(target, name))
            switch try reading(folder, search, search.treatment(of: path, copiedTo: place)) {
            case .copyFile(let info): try add(path, info, as: place, search)
            case .enterFolder(let info, let isIgnored):
                try add(folder: path, info, as: place, isIgnored: isIgnored, above: above + [real], search)
            case .linkDependency: link(path, as: place, search)
            case .keepLink(let kept): files[place] = NodeFile(path: place, kind: .link(to: kept))
            case .omit(let reason): omit(path, reason, search)
            case .exclude: break
            }
        }
    }

    private mutating func add(_ source: String, _ info: FileInfo, as target: String, _ search: TemplateSearch)
        throws(APIError)
    {
        if info.kind != .regular { return omit(source, .special, search) }
        let isReserved = NodeTemplate.isLog(target) || target.hasPrefix(".supervisor-")
        if isReserved, search.isInProject { return omit(source, .reservedName, search) }
        makeRoom(at: target)
        var file = NodeFile(path: target, mode: info.mode & 0o777 | (search.isNode ? 0 : 0o600))
        file.original = NodeFile.Original(source, info)
        files[target] = file
        snapshot.add(source, info)
        fileCount += 1
        if fileCount > Self.maxFiles { throw tooLarge(search.plan, "\(Self.maxFiles) files") { _ in 1 } }
        let (parent, name) = File.split(source)
        guard search.isInProject, let dependencies = Self.dependenciesByManifest[name] else { return }
        let folder = "\(parent)/\(dependencies)"
        snapshot.add(folder)
        if DependencyFolder.isLinked(folder), FileInfo.ofTarget(at: folder) != nil, !search.isExcluded(folder) {
            link(folder, as: Self.joined(Self.parent(of: target), dependencies), search)
        }
    }

    private mutating func addFolder(_ target: String, mode: UInt32) {
        guard !target.isEmpty, files[target]?.kind != .folder else { return }
        makeRoom(at: target)
        // The owner needs all rights to the folder, so that it can be filled and deleted.
        files[target] = NodeFile(path: target, kind: .folder, mode: mode & 0o777 | 0o700)
    }

    private mutating func link(_ source: String, as target: String, _ search: TemplateSearch) {
        // Some people name a virtual environment `.env`, but each node needs a file of that name.
        guard target != NodeTemplate.settingsFile else { return omit(source, .reservedName, search) }
        makeRoom(at: target)
        snapshot.add(source)
        files[target] = NodeFile(linkAt: target, to: origin == .project ? search.layout.name(of: source) : source)
    }

    /// Removes whatever the earlier entries have put at a path, and adds the folders above it.
    private mutating func makeRoom(at target: String) {
        guard let old = files[target] else { return addFolder(Self.parent(of: target), mode: Self.folderMode) }
        for path in old.kind == .folder ? files.paths.filter({ $0.isWithin(target) }) : [target] {
            if files[path]?.original != nil { fileCount -= 1 }
            files[path] = nil
        }
    }

    private mutating func omit(_ path: String, _ reason: TemplateSearch.Omission, _ search: TemplateSearch) {
        // An editor keeps writing to its temporary file, which stays one.
        if reason != .litter { snapshot.add(path) }
        omitted[reason, default: []].append(search.layout.name(of: path))
    }

    /// Returns no names for a folder that has just been deleted.
    private static func names(in folder: String) throws(SystemCallError) -> [String] {
        do {
            return try Directory.list(folder)
        } catch  where error.isNoSuchPath {
            return []
        }
    }

    /// Returns a target without `.` and needless slashes. The node's folder itself has the empty path.
    private static func cleaned(_ target: String) -> String {
        String(Substring(File.normalised("/\(target)").utf8.dropFirst()))
    }

    private static func joined(_ folder: String, _ name: String) -> String {
        folder.isEmpty ? name : "\(folder)/\(name)"
    }

    private static func parent(of target: String) -> String {
        let folder = File.split(target).folder
        return folder == "." ? "" : folder
    }
}
