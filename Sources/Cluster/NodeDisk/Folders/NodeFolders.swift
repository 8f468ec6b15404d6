import ClusterFiles
import Glibc
import Posix
import Supervision

/// Deletes the folders of nodes, after checking that ``NodeFolderMaker`` has created them.
///
/// A folder is moved under `.supervisor/` before it is deleted, so a half-deleted folder never has a node's name.
/// Whatever a crash leaves is under `.supervisor/`, where ``clearLeftovers()`` finds it.
package struct NodeFolders {
    /// The result of ``delete(_:_:into:)``.
    package enum Deletion: Equatable {
        case deleted
        /// The supervisor did not make the folder, so it was kept.
        case foreign
    }

    let layout: Layout

    package init(layout: Layout) { self.layout = layout }

    /// Whether the node's folder is the recorded one.
    package func isOurs(_ name: NodeName, _ identity: FolderIdentity) throws(SystemCallError) -> Bool {
        try isFolder(layout.nodePath(name), identity)
    }

    /// Whether the recorded folder is complete but not yet moved into place.
    func isUnfinished(_ name: NodeName, _ identity: FolderIdentity) throws(SystemCallError) -> Bool {
        guard identity != .original, try FileInfo.ifExists(at: layout.nodePath(name)) == nil else { return false }
        return try isFolder(layout.unfinishedNodePath(name), identity)
    }

    /// Whether somebody has put another file or folder in the place of the node's folder. False if nothing is there.
    package func isReplaced(_ name: NodeName, _ identity: FolderIdentity) throws(SystemCallError) -> Bool {
        // The usual answer takes the fewest calls, because every start of a node asks.
        if try isOurs(name, identity) { return false }
        return try FileInfo.ifExists(at: layout.nodePath(name)) != nil
    }

    private func isFolder(_ path: String, _ identity: FolderIdentity) throws(SystemCallError) -> Bool {
        // The user may have put a link to the folder with the program.
        guard try FileInfo.ifExists(at: path, followingLinks: identity == .original)?.kind == .folder else {
            return false
        }
        let found = try FolderIdentity.read(in: path)
        return identity == .original ? found == nil : found == identity
    }

    /// Deletes a node's folder if it is the recorded one; of the original, only the log. A missing folder counts as deleted.
    ///
    /// - Parameter entry: gets the folder; nil to erase the folder.
    func delete(_ name: NodeName, _ identity: FolderIdentity, into entry: BinEntry? = nil) throws(SystemCallError)
        -> Deletion
    {
        let path = layout.nodePath(name)
        guard try FileInfo.ifExists(at: path) != nil else { return .deleted }
        if identity == .original {
            for file in try OwnLogFiles(of: layout.logPath(of: name)).paths { try File.remove(file) }
            return .deleted
        }
        guard try isOurs(name, identity) else { return .foreign }
        if let entry {
            try entry.take(.folder(ofNode: name), from: layout)
            return .deleted
        }
        let discarded = layout.discardedNodePath(name)
        try deleteLeftover(discarded)
        // Moving a folder changes its entry `..`.
        Directory.makeWritable(path)
        do {
            try File.rename(path, to: discarded)
        } catch let error where error.isBusy {
            throw .mounted(at: path)
        }
        guard try isFolder(discarded, identity) else {
            // The folder was replaced after the check.
            try File.rename(discarded, to: path)
            return .foreign
        }
        try deleteLeftover(discarded)
        return .deleted
    }

    /// Deletes a folder under `.supervisor/`. Its id goes last, so that the rest of an interrupted deletion is still
    /// known as ours.
    func deleteLeftover(_ path: String) throws(SystemCallError) {
        guard try FileInfo.ifExists(at: path) != nil else { return }
        guard try isOurLeftover(path) else {
            throw SystemCallError("unlink", "\(path), which the supervisor did not make; move it away", code: EEXIST)
        }
        try Tree.delete(path, last: FolderIdentity.fileName)
    }

    /// Whether a folder under `.supervisor/` has an id, or nothing in it yet: a new folder gets its id first.
    private func isOurLeftover(_ path: String) throws(SystemCallError) -> Bool {
        guard try FileInfo.ifExists(at: path)?.kind == .folder else { return false }
        if try FileInfo.ifExists(at: "\(path)/\(FolderIdentity.fileName)") != nil { return true }
        return try Directory.list(path).isEmpty
    }

    /// Deletes folders that a crash has left half created or half deleted. Others with such names are left, like any
    /// foreign file in `.supervisor/`.
    ///
    /// - Returns: the paths that could not be deleted, with the reasons.
    func clearLeftovers() throws(SystemCallError) -> [String] {
        var left: [String] = []
        for name in try Directory.list(layout.stateFolder) where Self.isLeftover(name) {
            let path = "\(layout.stateFolder)/\(name)"
            do throws(SystemCallError) {
                if try isOurLeftover(path) { try deleteLeftover(path) }
            } catch {
                left.append("\(path): \(error)")
            }
        }
        return left
    }

    package static func isLeftover(_ name: String) -> Bool {
        let parts = name.split(separator: ".", omittingEmptySubsequences: false)
        return parts.count == 2 && NodeName(typed: String(parts[0])) != nil && ["new", "old"].contains(parts[1])
    }
}
