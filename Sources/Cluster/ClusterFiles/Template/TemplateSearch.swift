import ClusterConfig
import ControlAPI
import Glibc
import Posix

/// Decides what one entry of a template does with each file that it finds.
///
/// A template folder is copied as a whole. The source of a list is the user's project, which contains much that no node
/// needs. There the search skips `.git` and the cluster's own files, and it links installed dependencies.
struct TemplateSearch {
    enum Treatment {
        case copyFile(FileInfo)
        /// An ignored folder is searched only for the files that an exception brings back.
        case enterFolder(FileInfo, isIgnored: Bool)
        case linkDependency
        case keepLink(to: String)
        /// Skip the file without a note, because the user has excluded it or it is never copied, like `.git`.
        case exclude
        case omit(Omission)
    }

    /// Why a file is left out that the user may expect in the nodes.
    enum Omission: String, CaseIterable {
        case litter = "temporary files of editors"
        case cache = "caches"
        case brokenLink = "symbolic links that lead nowhere"
        case loop = "symbolic links to a folder above them"
        case special = "sockets, pipes and devices"
        case reservedName = "files with names that the supervisor uses"
        case system = "the folders of the system"
    }

    /// The standard top-level folders of a container image. They are skipped if the image's working directory is `/`.
    private static let systemFolders = Set(
        "bin boot data dev etc go home lib lib32 lib64 libx32 media mnt opt proc root run sbin srv sys tmp usr var"
            .split(separator: " ").map { "/\($0)" }
    )

    let layout: Layout
    let plan: TemplatePlan
    private let directory: String
    private let configFile: String
    private let patterns: SourcePatterns
    private(set) var ignoreFiles: [DockerIgnore] = []
    /// Maps the copied folder's path in the image to its path in the project, so that the user's exclusions match.
    private var relocation: (inImage: String, inProject: String)?
    /// Whether a node runs in the folder. Its log is not part of the template, and its links stay links.
    let isNode: Bool

    /// - Parameter later: the entries whose exclusions apply.
    init(_ plan: TemplatePlan, excluding later: ArraySlice<TemplateEntry>, in layout: Layout) throws(APIError) {
        self.layout = layout
        self.plan = plan
        directory = layout.directory
        configFile = layout.configFile
        isNode = plan.folder?.split(separator: "/").last { $0 != "." } == "node-1"
        var texts: [String] = []
        for case .exclusion(let pattern) in later {
            let file = try withAPIError(.configuration, "cannot read `template`") {
                try DockerIgnore(namedBy: pattern, in: layout)
            }
            if let file { ignoreFiles.append(file) } else { texts.append("!\(pattern)") }
        }
        patterns = SourcePatterns(texts, in: directory)
    }

    var isInProject: Bool { plan.folder == nil }

    func treatment(of path: String, copiedTo target: String) throws(SystemCallError) -> Treatment {
        let inProject = pathInProject(path)
        let (folder, name) = File.split(inProject)
        if name == "__pycache__" || isNode && NodeTemplate.isLog(target) || isExcluded(path) { return .exclude }
        if isInProject, name == ".git" || isClustersOwn(name, in: folder) {
            let mayBeUsers = name == "hunt" && FileInfo.ofTarget(at: "\(directory)/hunt.yaml") == nil
            return mayBeUsers ? .omit(.reservedName) : .exclude
        }
        if Self.systemFolders.contains(path) { return .omit(.system) }
        // The file may have been deleted just now.
        guard let entry = try FileInfo.ifExists(at: path) else { return .exclude }
        let info = entry.kind == .symbolicLink ? FileInfo.ofTarget(at: path) : entry
        let isFolderOfProject = isInProject && info?.kind == .folder
        // Link dependencies even if `.dockerignore` lists them. The Dockerfile reinstalls them, but we do not run it.
        if isFolderOfProject, DependencyFolder.isLinked(path) { return .linkDependency }
        let ignoring = ignoreFiles.filter { $0.ignores(inProject) }
        if ignoring.contains(where: { !isFolderOfProject || !$0.hasException(below: inProject) }) { return .exclude }
        if NameHint(name) == .litter { return .omit(.litter) }
        if isNode, entry.kind == .symbolicLink, let kept = keptLink(path, at: target) { return .keepLink(to: kept) }
        if isFolderOfProject, DependencyFolder.isCache(path) { return .omit(.cache) }
        if isFolderOfProject, !SourceTree.mayHoldSources(path) { return .omit(.reservedName) }
        guard let info else { return .omit(.brokenLink) }
        return info.kind == .folder ? .enterFolder(info, isIgnored: !ignoring.isEmpty) : .copyFile(info)
    }

    /// Whether a pattern in the list leaves the path out.
    func isExcluded(_ path: String) -> Bool {
        guard !patterns.isEmpty else { return false }
        let inProject = pathInProject(path)
        return patterns.includes(inProject, foundIn: File.split(inProject).folder) == false
    }

    /// Returns the absolute paths that match a source with wildcards.
    func matches(of source: String) -> [String] {
        var found = [source.hasPrefix("/") ? "/" : directory]
        for part in source.split(separator: "/").map(String.init) {
            found = found.flatMap { folder -> [String] in
                if part == "." || part == ".." { return [File.normalised("\(folder)/\(part)")] }
                // A file has no names below it.
                let names = (try? Directory.list(folder)) ?? []
                return names.filter { fnmatch(part, $0.systemPath, 0) == 0 && !isClustersOwn($0, in: folder) }
                    .map { Directory.path(of: $0, in: folder) }
            }
        }
        return found.filter { path in !ignoreFiles.contains { $0.ignores(pathInProject(path)) } }
    }

    private func isClustersOwn(_ name: String, in folder: String) -> Bool {
        if configFile.hasSuffix(name), Directory.path(of: name, in: folder) == configFile { return true }
        return folder == directory
            && (CopyContents.isClustersOwn(name) || ["cluster.yaml", "hunt", "hunt.yaml"].contains(name))
    }

    // MARK: In an image

    /// Returns where an image has the source of an entry: at its path in the project, or else at the entry's target, to
    /// which the Dockerfile has copied it.
    ///
    /// - Parameter target: the path of the source in a node's folder. With a slash at the end, the path of its parent.
    mutating func locateInImage(_ source: String, copiedTo target: String) -> String {
        let original = File.absolutePath(of: source, in: directory)
        let exists = { [self] (path: String) in FileInfo.ofTarget(at: path) != nil || !matches(of: path).isEmpty }
        // After `COPY web .`, a folder `web` in the image is the project's `web/web`.
        if target != ".", exists(original) { return original }
        let name = target.hasSuffix("/") ? "/\(File.split(original).name)" : ""
        // A draft puts /etc/app.conf at etc/app.conf. A bare folder such as `lib` would be the system's.
        let places = [directory, "/"].map { File.absolutePath(of: target, in: $0) }
        let place = places.first { !Self.systemFolders.contains($0 + name) && exists($0 + name) } ?? places[0]
        relocation = (place, name.isEmpty ? original : File.split(original).folder)
        return place + name
    }

    /// Returns the path to which the user's exclusions refer.
    private func pathInProject(_ path: String) -> String {
        guard let (inImage, inProject) = relocation, path.isWithin(inImage) else { return path }
        return File.normalised("\(inProject)/\(Substring(path.utf8.dropFirst(inImage.utf8.count)))")
    }

    // MARK: In the user's node-1

    /// Returns the target that a link has in a clone; nil if each node needs a file of its own. Programs such as npm's
    /// commands find their files by their links.
    private func keptLink(_ link: String, at path: String) -> String? {
        let root = String(Substring(link.utf8.dropLast(path.utf8.count + 1)))
        guard path != NodeTemplate.settingsFile, !NodeTemplate.isWrittenByNodes(path),
            !path.hasSuffix(TemplateFile.ending), !leadsToOutsideData(at: path, in: root),
            let target = try? Directory.linkTarget(link)
        else { return nil }
        // An absolute path into the original would make the clones write there.
        guard target.isBelow(root) else { return target }
        return String(repeating: "../", count: path.count { $0 == "/" }) + target.dropFirst(root.count + 1)
    }

    /// Whether a link leaves the node's folder for something other than programs and modules. All clones, and those of
    /// `check`, would write to that one place.
    private func leadsToOutsideData(at path: String, in root: String) -> Bool {
        let place = Directory.resolved("\(root)/\(path)")
        if place.isWithin(Directory.resolved(root)) || NameHint.isInPackage(path) { return false }
        guard let info = FileInfo.ofTarget(at: place) else { return false }
        return switch info.kind {
        case .regular: !FileKind.isCode(path, mode: info.mode)
        case .folder: !DependencyFolder.isVirtualEnvironment(place)
        case .special, .symbolicLink: false
        }
    }
}
