import ClusterConfig
import Posix
import Supervision
import YAML

/// What an item of a service's `volumes` mounts into its container.
struct ComposeMount {
    enum Content: Equatable {
        /// A volume that only this container uses.
        case volume(outlastsDown: Bool)
        /// A file or a folder of this machine, by its absolute path.
        case bound(String)
        /// A path that begins with `~`. A draft does not depend on the user's home folder.
        case inHomeFolder
    }

    /// The folder beside cluster.yaml that holds shared and external volumes, and replaces missing bind mounts outside
    /// the project.
    static let folderOfVolumes = "volumes"
    private static let systemFolders = ["/dev", "/etc", "/lib", "/proc", "/run", "/sys", "/usr", "/var/run"]
    /// Servers keep their data below these folders of a container, together with settings that they write themselves.
    private static let usualDataFolders = ["/data", "/var/lib"]

    let entry: YAMLEntry
    let volume: ComposeVolume
    let content: Content
    /// Whether this is a bind mount of a folder that the program probably stores data in.
    private(set) var holdsData = false
    /// Whether this is a bind mount of one file that the program probably stores data in.
    private(set) var isDataFile = false
    /// Whether this is a read-only mount that is copied into each node. A link would let the node change the original.
    private(set) var isCopied = false
    /// The beginning of a sentence that says why the mount became a folder in ``folderOfVolumes``; nil for other mounts.
    private(set) var reasonForOwnFolder: String?

    var target: String { volume.target }
    var isVolume: Bool { if case .volume = content { true } else { false } }
    var boundPath: String? { if case .bound(let path) = content { path } else { nil } }
    /// Whether this is a named volume that became a folder in ``folderOfVolumes``.
    var isVolumeInProject: Bool { volume.name != nil && boundPath != nil }

    /// Whether this is a bind mount of a path in `node-N`, which became a volume.
    var isInNodeFolder: Bool { isVolume && volume.isBound }

    init(_ entry: YAMLEntry, in file: ComposeFile) {
        self.entry = entry
        volume = ComposeVolume(entry.value, in: file)
        let source = file.source
        let volumes = "\(source.clusterDirectory)/\(Self.folderOfVolumes)"
        if let name = volume.name, file.isExternal(volume: name) || file.containerCount(usingVolume: name) > 1 {
            content = .bound("\(volumes)/\(name)")
            holdsData = true
            reasonForOwnFolder =
                file.isExternal(volume: name) ? "this external volume becomes" : "all nodes with this volume share"
        } else if !volume.isBound {
            content = .volume(outlastsDown: volume.name != nil)
        } else if let path = volume.path(in: source) {
            // `node-N` beside cluster.yaml belongs to the supervisor, so such a mount is the node's own folder.
            if NodeName(text: String(source.rebased(path).prefix { $0 != "/" })) != nil {
                content = .volume(outlastsDown: true)
            } else if !source.isInProject(path), !source.exists(path), !File.looksLikeFile(path) {
                // `../data` becomes `volumes/data`, and `/srv/data` becomes `volumes/srv/data`.
                content = .bound(volumes + File.normalised("/\(source.rebased(path))"))
                holdsData = true
                reasonForOwnFolder = "this folder does not exist, and lies outside your project. The nodes get"
            } else {
                content = .bound(path)
                holdsData = isDataFolder(path, source)
                let isData = [.json, .output, .other].contains(NameHint(path)) && !volume.isReadOnly
                isDataFile = isData && path.isWithin(source.folder) && source.read(path) != nil
                isCopied = volume.isReadOnly && Self.canCopy(path, to: target, in: file)
            }
        } else {
            content = .inHomeFolder
        }
    }

    /// Returns whether a copy can stand for a read-only mount. It would miss what another service writes there.
    private static func canCopy(_ path: String, to target: String, in file: ComposeFile) -> Bool {
        let source = file.source
        let isWritten =
            file.dataFolders.contains(where: path.isWithin)
            || file.volumes.contains { !$0.isReadOnly && $0.path(in: source)?.isWithin(path) == true }
        guard source.exists(path), !isWritten else { return false }
        if source.isInProject(path) { return true }
        // The machine's own logs and sockets are of no use as copies.
        let isOfSystem = (systemFolders + ["/var"]).contains { path.isWithin($0) || $0.isWithin(path) }
        return !isOfSystem && !source.copiedFiles([.copy(source: path, target: ".")]).isEmpty
    }

    /// Guesses whether a bind mount is meant for data, and not for the user's code or settings.
    private func isDataFolder(_ path: String, _ source: DraftInput) -> Bool {
        let isFolder = source.exists(path) ? source.isFolder(path) : !File.looksLikeFile(path)
        let isProject = source.clusterDirectory.isWithin(path) || source.folder.isWithin(path)
        let isOfSystem = !path.isWithin(source.folder) && Self.systemFolders.contains(where: path.isWithin)
        guard isFolder, !volume.isReadOnly, !isProject, !isOfSystem else { return false }
        if Self.usualDataFolders.contains(where: target.isWithin) { return true }
        let files = source.copiedFiles([.copy(source: path, target: ".")])
        return !files.keys.contains { NameHint($0).isHandWritten }
    }
}
