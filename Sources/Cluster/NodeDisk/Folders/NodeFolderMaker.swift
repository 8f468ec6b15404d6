import Basics
import ClusterConfig
import ClusterFiles
import ControlAPI
import Glibc
import Planning
import Posix
import Supervision

/// Makes the folders `node-1`, `node-2` and so on from the template.
///
/// Each folder is first written under `.supervisor/`. It gets its real name only when it is complete, and when the
/// state file has its id. So a crash leaves neither a half-written node nor a folder of unknown origin.
struct NodeFolderMaker {
    let layout: Layout
    let templates: Templates

    private var folders: NodeFolders { NodeFolders(layout: layout) }

    /// Makes the folders of all new nodes, or none of them.
    ///
    /// - Parameters:
    ///   - clones: the folders that the user has copied from their own node-1, by node number.
    ///   - rotatedLogs: how many rotated logs the cluster may keep beside each `node.log`.
    ///   - record: has to write the nodes into the state file.
    func makeFolders(
        for plan: NewNodes,
        by cluster: ClusterPlan,
        clones: [NodeName: HandMadeClone],
        rotatedLogs: Int,
        record: ([NewFolder]) throws(SystemCallError) -> Void
    ) throws(APIError) -> [NewFolder] {
        // Placeholders are filled in first, so that a mistake in the template writes nothing.
        var files: [NodeName: [NodeFile]] = [:]
        for (node, folder) in plan.nodes {
            switch folder {
            case .fromTemplate: files[node.name] = try render(node, among: plan.all)
            case .kept: try checkPort(ofKept: node)
            case .madeByUser: try checkLog(ofUsers: node, keeping: rotatedLogs)
            }
        }

        var new: [NewFolder] = []
        do throws(SystemCallError) {
            for (node, folder) in plan.nodes {
                let identity = try prepare(node, folder, with: files[node.name] ?? [], in: cluster)
                let stored = StoredNode(settings: node, folder: identity)
                let added = try clones[node.name]?.complete() ?? []
                new.append(NewFolder(node: stored, isFromTemplate: folder == .fromTemplate, addedFiles: added))
            }
            let made = new.filter(\.isFromTemplate).map(\.node.settings)
            let usedSetups = try restoreSetups(of: made, plan, cluster)
            try record(new)
            for node in made { try moveIntoPlace(node.name) }
            for path in usedSetups { DaemonLog.noting { try Tree.deleteAny(path) } }
        } catch {
            undo(new.filter(\.isFromTemplate))
            let advice = error.isDiskFull ? "; make room on the disk, then try again" : ""
            throw APIError(.internalError, "cannot create the nodes' folders: \(error)\(advice)")
        }
        return new
    }

    /// Returns the template's files with the node's values in place of the placeholders.
    private func render(_ node: NodeSettings, among all: [NodeSettings]) throws(APIError) -> [NodeFile] {
        var files = try templates.files(of: node, among: all) + (node.awaitsID ? [InitRecord.empty] : [])
        // `git clean` and `git stash -u` would delete a folder that git does not ignore.
        if node.keepsData == true, !files.contains(where: { $0.path == NodeFile.gitIgnore.path }) {
            files.append(NodeFile.gitIgnore)
        }
        return files
    }

    private func prepare(
        _ node: NodeSettings,
        _ folder: NewNodes.Folder,
        with files: [NodeFile],
        in cluster: ClusterPlan
    )
        throws(SystemCallError) -> FolderIdentity
    {
        switch folder {
        case .madeByUser:
            return .original
        case .kept:
            let path = layout.nodePath(node.name)
            guard let identity = try FolderIdentity.read(in: path) else {
                throw SystemCallError("open", "\(path)/\(FolderIdentity.fileName)", code: ENOENT)
            }
            return identity
        case .fromTemplate:
            let hostName = cluster.hosts == .separate ? node.name.text : nil
            return try prepare(node.name, files, role: node.role, hostName: hostName)
        }
    }

    /// Writes a complete folder under `.supervisor/`.
    ///
    /// - Returns: the folder's identity, which has to be recorded before ``moveIntoPlace(_:)``.
    func prepare(_ name: NodeName, _ files: [NodeFile], role: NodeRole? = nil, hostName: String? = nil)
        throws(SystemCallError) -> FolderIdentity
    {
        let path = layout.unfinishedNodePath(name)
        try folders.deleteLeftover(path)
        do {
            try Directory.create(path, mode: FolderAccess.closedMode)
            let identity = try FolderIdentity.mark(path, role: role, hostName: hostName)
            try InstalledFiles.fill(path, with: files)
            return identity
        } catch {
            // Report the first error; the next start deletes the leftovers.
            _ = try? folders.deleteLeftover(path)
            throw error
        }
    }

    /// Gives a prepared folder the node's name.
    ///
    /// - Throws: EEXIST if anything has that name.
    func moveIntoPlace(_ name: NodeName) throws(SystemCallError) {
        let path = layout.nodePath(name)
        if try FileInfo.ifExists(at: path) != nil { throw SystemCallError("rename", path, code: EEXIST) }
        try File.rename(layout.unfinishedNodePath(name), to: path)
    }

    /// Moves a node's folder into the bin. An empty folder with the same id and the same ``InitRecord`` takes its place.
    func replaceByEmptyFolder(_ name: NodeName, movingInto entry: BinEntry) throws(SystemCallError) {
        let (old, new) = (layout.nodePath(name), layout.unfinishedNodePath(name))
        try folders.deleteLeftover(new)
        try Directory.create(new, mode: FolderAccess.closedMode)
        try File.copy("\(old)/\(FolderIdentity.fileName)", to: "\(new)/\(FolderIdentity.fileName)")
        if try InitRecord(in: old).exists() { try InitRecord(in: old).copy(over: InitRecord(in: new)) }
        try entry.take(.folder(ofNode: name), from: layout)
        try moveIntoPlace(name)
    }

    /// Replaces everything in a node's folder with `files`, as a reset does. The folder's id stays, so it is known as
    /// ours at every moment.
    func refill(_ name: NodeName, with files: [NodeFile], keeping isKept: (String) -> Bool = { _ in false })
        throws(SystemCallError)
    {
        let path = layout.nodePath(name)
        try Tree.empty(path) { $0 == FolderIdentity.fileName || isKept($0) }
        try InstalledFiles.fill(path, with: files)
    }

    /// Gives the prepared folders the files of the hook `setup` that `down` has saved.
    /// Returns the saved folders that are no longer needed then.
    private func restoreSetups(of made: [NodeSettings], _ plan: NewNodes, _ cluster: ClusterPlan)
        throws(SystemCallError)
        -> [String]
    {
        if cluster.roles.isEmpty { return [] }
        let setups = SavedSetups(layout: layout)
        // In a new cluster the hook `setup` runs again, and what was saved belongs to an earlier one.
        if made.count == plan.all.count { try setups.deleteAll() }
        return try setups.restore(made, of: cluster)
    }

    private func undo(_ made: [NewFolder]) {
        for node in made.map(\.node) { DaemonLog.noting { _ = try folders.delete(node.name, node.folder) } }
        do throws(SystemCallError) {
            for problem in try folders.clearLeftovers() { DaemonLog.write("not deleted: \(problem)") }
        } catch {
            DaemonLog.write("not deleted: \(layout.stateFolder): \(error)")
        }
    }

    // MARK: Folders that exist already

    private func checkPort(ofKept node: NodeSettings) throws(APIError) {
        let path = layout.nodePath(node.name)
        guard let port = (try? DotEnv.load(from: path))?["PORT"], port != String(node.port) else { return }
        // If the user has not edited the file, the node gets a new one before it starts.
        if (try? InstalledFiles(in: path).mayReplace(NodeTemplate.settingsFile, in: path)) == true { return }
        throw APIError(
            .conflict,
            "the folder \(path) already exists, and its .env has PORT=\(port), "
                + "but \(node: node.name) has port \(node.port) now; "
                + "set PORT=\(node.port) in that file, or move the folder away"
        )
    }

    /// Checks that the user's node has no file with the name of our log, because `down` deletes that.
    ///
    /// - Parameter rotatedCount: how many rotated logs the cluster keeps.
    private func checkLog(ofUsers node: NodeSettings, keeping rotatedCount: Int) throws(APIError) {
        if LogGrowthNotes.exist(ofLog: layout.logPath(of: node.name)) { return }
        let folder = layout.nodePath(node.name)
        let names = ((try? Directory.list(folder)) ?? []).filter { name in
            NodeTemplate.isLog(name) && Int(name.dropFirst("node.log.".count)) ?? 0 <= rotatedCount
        }
        let logs = names.map { "\(folder)/\($0)" }
        guard let log = logs.first(where: { (try? FileInfo(at: $0))?.sizeInBytes ?? 0 > 0 }) else { return }
        throw APIError(.conflict, "\(log) exists, and the supervisor writes the node's output there; rename the file")
    }
}

/// The folder of a node that has just been added to the cluster.
package struct NewFolder {
    package let node: StoredNode
    /// False for a folder that was kept, or that the user has made.
    var isFromTemplate = true
    /// The template's files that a clone made by the user has lacked.
    package var addedFiles: [String] = []
}
