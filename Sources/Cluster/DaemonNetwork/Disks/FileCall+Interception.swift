import ClusterFiles
import ControlAPI
import Posix
import Supervision

extension FileCall {
    /// Describes a suspended call. Returns nil unless it will change or synchronise data in the cluster's directory.
    init?(_ call: InterceptedCall, of node: NodeName, in layout: Layout) {
        // A call whose arguments cannot be read will fail, or its thread has exited.
        guard let (operation, path) = try? Self.operation(of: call), layout.holdsData(at: path) else { return nil }
        let folder = layout.nodePath(node)
        func name(of path: String) -> String {
            if path == folder { return "." }
            if path.isBelow(folder) { return String(path.dropFirst(folder.count + 1)) }
            return path.isBelow(layout.directory) ? ".." + path.dropFirst(layout.directory.count) : path
        }
        let newPath = operation == .rename ? try? call.newPathOfRename() : nil
        self.init(operation, of: name(of: path), to: newPath.map(Self.resolvingFolders).map(name))
    }

    /// Resolves all links except the last name, because renaming or deleting a symbolic link leaves its target alone.
    private static func resolvingFolders(of path: String) -> String {
        Directory.path(of: File.split(path).name, in: Directory.resolved(File.split(path).folder))
    }

    private static func exists(_ path: String, followingLinks: Bool = false) throws(SystemCallError) -> Bool {
        try FileInfo.ifExists(at: path, followingLinks: followingLinks) != nil
    }

    private static func operation(of call: InterceptedCall) throws(SystemCallError) -> (Operation, path: String)? {
        switch try call.fileEffect() {
        case .sync(let path): return (.sync, Directory.resolved(path))
        case .resize(let path, _, mayShrink: true): return (.truncate, Directory.resolved(path))
        case .rename(let path): return try exists(path) ? (.rename, resolvingFolders(of: path)) : nil
        case .unlink(let path): return try exists(path) ? (.unlink, resolvingFolders(of: path)) : nil
        case .open(let path, _, let mayCreate, let truncates):
            let exists = try Self.exists(path, followingLinks: true)
            return (exists ? truncates : mayCreate) ? (exists ? .truncate : .create, Directory.resolved(path)) : nil
        case .resize, .syncAll, .syncMapped, .write, .link, .makeFolder, .asynchronous, nil: return nil
        }
    }
}

extension InterceptedCall {
    /// Returns the error with which a failing disk ends this call; nil if the call does not need the disk.
    func diskError(in layout: Layout) -> Result? {
        switch need(ofDiskAt: layout.directory, holding: layout.holdsData) {
        case .space: .diskFull
        case .sync: .diskBroken
        case nil: nil
        }
    }
}

extension Layout {
    /// Returns whether faults of disks apply to a file. Logs belong to the supervisor, and Python never checks its caches
    /// for damage.
    func isData(_ path: String) -> Bool {
        !path.isBelow(stateFolder) && !isNodeLog(path) && !(path.contains("/__pycache__/") && path.contains(".pyc"))
    }

    func isNodeLog(_ path: String) -> Bool {
        let (folder, name) = File.split(path)
        return name == "node.log" && File.split(folder).folder == directory && isInNodeFolder(path)
    }

    fileprivate func holdsData(at path: String) -> Bool { path.isBelow(directory) && isData(path) }
}
