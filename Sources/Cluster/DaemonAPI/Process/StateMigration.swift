import ClusterFiles
import ControlAPI
import NodeDisk
import Posix

/// Brings what an earlier release has stored to the current schema.
///
/// The new state file replaces the old one last, in one step. So a migration that is interrupted simply runs again.
struct StateMigration {
    let layout: Layout

    /// Returns the state of an earlier daemon in the current schema; nil if there is none. The caller must hold the lock.
    func load() throws(APIError) -> ClusterRecord? {
        guard let old = try StateFile.load(layout) else { return nil }
        do throws(SystemCallError) {
            var record = old
            for (index, node) in old.nodes.enumerated() {
                if case .inode(let place) = node.folder { record.nodes[index].folder = try identify(node, place) }
            }
            if record == old { return old }
            if old.isFrom(layout) { record.directory = layout.directory }
            record.version = Version.current
            try markLeftovers()
            try StateFile.save(record, layout)
            return record
        } catch {
            throw APIError(
                .internalError,
                "cannot convert the state of version \(old.version): \(error). No data was lost\n"
                    + "Remove the cause, then try again"
            )
        }
    }

    // MARK: From schema 1, which knows a folder by its inode

    /// Gives the node's folder an id, if it is the one that the supervisor made.
    private func identify(_ node: NodeRecord, _ place: FileInfo.Identity) throws(SystemCallError) -> FolderIdentity {
        for path in [layout.nodePath(node.name), layout.unfinishedNodePath(node.name)] {
            if try isAt(place, path) { return try FolderIdentity.mark(path, isInUse: true) }
        }
        // The node's data from a backup or another disk, or a folder of the user's own: it runs, and is never deleted.
        return .original
    }

    /// Ignores the number of the device, which may change with each boot.
    private func isAt(_ place: FileInfo.Identity, _ path: String) throws(SystemCallError) -> Bool {
        guard let folder = try FileInfo.ifExists(at: path), folder.kind == .folder, folder.identity.inode == place.inode
        else { return false }
        // ext4 gives the inode of a deleted folder to the next new one, which is then younger than the record.
        guard let birth = FileInfo.birthMilliseconds(of: path) else { return true }
        return birth <= (try FileInfo(at: layout.statePath).modifiedMilliseconds)
    }

    /// Marks the folders that a crash has left half made or half deleted, so that they are cleared.
    private func markLeftovers() throws(SystemCallError) {
        for name in try Directory.list(layout.stateFolder) where NodeFolders.isLeftover(name) {
            let path = "\(layout.stateFolder)/\(name)"
            guard try FileInfo(at: path).kind == .folder, try FolderIdentity.read(in: path) == nil else { continue }
            _ = try FolderIdentity.mark(path)
        }
    }
}
