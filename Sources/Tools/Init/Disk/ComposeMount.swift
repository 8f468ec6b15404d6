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

    /// The folder beside cluster.yaml for the named volumes that several nodes share.
    static let folderOfSharedVolumes = "volumes"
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

    var target: String { volume.target }
    var isVolume: Bool { if case .volume = content { true } else { false } }
    var boundPath: String? { if case .bound(let path) = content { path } else { nil } }
    /// Whether this is a named volume that became a folder of the project, because several nodes use it.
    var isSharedVolume: Bool { volume.name != nil && boundPath != nil }

    /// Whether this is a bind mount of a path in `node-N`, which became a volume.
    var isInNodeFolder: Bool { isVolume && volume.isBound }

    init(_ entry: YAMLEntry, in file: ComposeFile) {
        self.entry = entry
        volume = ComposeVolume(entry.value, in: file)
        let source = file.source
        if let name = volume.name, file.containerCount(usingVolume: name) > 1 {
            content = .bound("\(source.clusterDirectory)/\(Self.folderOfSharedVolumes)/\(name)")
            holdsData = true
        } else if !volume.isBound {
            content = .volume(outlastsDown: volume.name != nil)
        } else if let written = volume.source, !written.hasPrefix("~") {
            let path = File.absolutePath(of: written, in: source.folder)
            // `node-N` beside cluster.yaml belongs to the supervisor, so such a mount is the node's own folder.
            let isInNodeFolder = NodeName(text: String(source.rebased(path).prefix { $0 != "/" })) != nil
            content = isInNodeFolder ? .volume(outlastsDown: true) : .bound(path)
            holdsData = !isInNodeFolder && isDataFolder(path, source)
            let isData = [.json, .output, .other].contains(NameHint(path)) && !volume.isReadOnly
            isDataFile = isData && !isInNodeFolder && path.isWithin(source.folder) && source.read(path) != nil
        } else {
            content = .inHomeFolder
        }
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
