import ClusterFiles
import ControlAPI
import Posix

extension FileCall {
    /// Describes a suspended call. Returns nil unless it will change or synchronise data in the cluster's directory.
    init?(_ call: InterceptedCall, of node: String, in layout: Layout) {
        // A call whose arguments cannot be read will fail, or its thread has exited.
        guard let (operation, path) = try? Self.operation(of: call), layout.holdsData(at: path) else { return nil }
        let folder = layout.nodePath(node)
        let file =
            path.isWithin(folder) ? path.dropFirst(folder.count + 1) : ".." + path.dropFirst(layout.directory.count)
        self.init(operation, of: file.isEmpty ? "." : String(file))
    }

    private static func operation(of call: InterceptedCall) throws(SystemCallError) -> (Operation, path: String)? {
        // Renaming or deleting a symbolic link leaves its target alone.
        func existing(_ path: String) throws(SystemCallError) -> String {
            _ = try FileInfo(at: path)
            return Directory.path(of: File.split(path).name, in: Directory.resolved(File.split(path).folder))
        }
        switch try call.fileEffect() {
        case .sync(let path): return (.sync, Directory.resolved(path))
        case .resize(let path, _, mayShrink: true): return (.truncate, Directory.resolved(path))
        case .rename(let path): return (.rename, try existing(path))
        case .unlink(let path): return (.unlink, try existing(path))
        case .open(let path, _, let mayCreate, let truncates):
            let exists = try FileInfo.ifExists(at: path, followingLinks: true) != nil
            return (exists ? truncates : mayCreate) ? (exists ? .truncate : .create, Directory.resolved(path)) : nil
        case .resize, .syncAll, .write, .link, .asynchronous, nil: return nil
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
        !path.isBelow(stateFolder) && File.split(path).name != "node.log" && !path.contains("/__pycache__/")
    }

    fileprivate func holdsData(at path: String) -> Bool { path.isBelow(directory) && isData(path) }
}
