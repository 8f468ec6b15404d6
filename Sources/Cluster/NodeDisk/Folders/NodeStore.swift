import ClusterConfig
import ClusterFiles
import ControlAPI
import Planning
import Posix
import Supervision

// The store keeps what outlasts processes: the nodes' folders, their ids and the state file.
//
//     DiskStore        is the store; tests put one in memory in its place
//     Templates        loads the template, and renders it for a node
//     NodeFolderMaker  makes a node's folder from the template; FolderSync brings new folders to the disk
//     NodeFolders      recognises our folders, and deletes them safely
//     FileChanges      compares a folder with the template; ComparedFolders caches the results
//     Journals         finds the unchanged files that a node's database depends on
//     SavedSetups      keeps the files of the hook `setup` through a `down` that deletes only some nodes
//     HandMadeClone    lets a folder run that the user has copied from their node-1

/// A node's specification, and the folder that was made for it.
package struct StoredNode {
    package let settings: NodeSettings
    package let folder: FolderIdentity

    package init(settings: NodeSettings, folder: FolderIdentity) {
        self.settings = settings
        self.folder = folder
    }

    var name: NodeName { settings.name }
}

/// In all methods, `all` has the nodes that placeholders may name.
package protocol NodeStore: AnyObject {
    func loadPlan(variables: [String: String]) throws(APIError) -> ClusterPlan
    /// Reads the template again, and looks for folders that belong to no known node.
    func survey(besides known: Set<NodeName>, by plan: ClusterPlan) throws(APIError) -> FolderSurvey
    /// Makes the folders of the new nodes: all of them, or none.
    ///
    /// - Parameter record: has to write the nodes into the state file. It is called before the folders get their names,
    ///   so that a crash never leaves a folder of unknown origin.
    func createFolders(
        for plan: NewNodes,
        by cluster: ClusterPlan,
        record: ([NewFolder]) throws(SystemCallError) -> Void
    )
        throws(APIError)

    /// - Parameter interest: nil to take every change.
    func reloadTemplate(_ template: TemplatePlan, for interest: TemplateFolder.Interest?) throws(APIError)
    /// Returns the project's files and folders that a template has listed when it was last read.
    func pathsInProject(of template: TemplatePlan) -> [String]
    /// Returns the notes about skipped template files that have not been reported yet.
    func takeOmissions() -> [String]
    /// Fills in the template for a node, and compares the result with the node's folder.
    func changedFiles(
        of node: StoredNode,
        among all: @autoclosure () -> [NodeSettings],
        in plan: ClusterPlan,
        detail: FileChanges.Detail
    )
        throws(APIError) -> FileChanges
    /// Makes the next comparison read the folder again, because the node may have written to it.
    func forgetComparison(of node: StoredNode)
    func install(_ changes: FileChanges, in node: StoredNode) throws(APIError)
    /// - Throws: if a reset would empty a folder that the supervisor did not make.
    func requireOwnFolders(of nodes: [StoredNode]) throws(APIError)
    /// Resets a node's folder to the template. If the node has an id, `complete` does that later, when it restores the
    /// id.
    func renew(_ node: StoredNode, among all: [NodeSettings]) throws(APIError)
    /// Leaves the node with the files of the template and of the hooks `init` and `setup`, and with its log.
    func wipe(_ node: StoredNode, among all: [NodeSettings]) throws(APIError)
    /// Returns the folders of former nodes up to a number, and deletes those above it.
    func reclaimFolders(upTo size: Int, besides known: Set<NodeName>) throws(SystemCallError) -> [NodeName:
        FolderIdentity]

    /// Finds the folder of an earlier daemon's node, and returns false if it is gone.
    func recover(_ node: StoredNode) throws(SystemCallError) -> Bool
    /// Changes the port in a node's `.env`, unless the user has set another one there.
    func movePort(of node: StoredNode, from old: Int, to new: Int) throws(SystemCallError)
    /// Completes the records of installed files that earlier releases have left, and clears up after a killed daemon.
    /// Returns the nodes into whose folders that daemon was copying files.
    func repairRecords(of nodes: [StoredNode]) -> Set<NodeName>
    /// Returns whether a node's folder was deleted. One that was only moved may come back.
    func isLost(_ node: StoredNode, inUseBy pid: Int32?) throws(SystemCallError) -> Bool

    /// Nil if deleted folders are erased, as in a temporary cluster.
    var bin: Bin? { get }
    /// Returns whether a node's folder has anything that the supervisor cannot make again.
    func holdsData(_ node: StoredNode) -> Bool
    /// - Parameter entry: gets the folder; nil to erase the folder.
    func delete(_ node: StoredNode, into entry: BinEntry?) throws(SystemCallError) -> NodeFolders.Deletion
    /// Moves a node's files into the bin, ahead of ``renew(_:among:)``.
    func moveFiles(of node: StoredNode, into entry: BinEntry) throws(SystemCallError)
    /// Returns the paths of the files of transactions that the supervisor has saved in `.supervisor`.
    func loosePools() throws(SystemCallError) -> [String]
    /// Sets or removes the ``CreationMark``.
    func recordCreation(_ isCreated: Bool) throws(SystemCallError)
    /// Saves the files of the hook `setup` before a node is deleted, for the node that a later `up` makes in its place.
    func saveSetup(of node: StoredNode) throws(SystemCallError)
    /// Notes in the folder of a removed node that it was kept, so that a later `up` can take it back.
    func markAsKept(_ node: StoredNode) throws(SystemCallError)
    /// Notes the new name of a node's role in its folder.
    func recordRole(of node: StoredNode) throws(SystemCallError)
    /// Deletes what crashes and failed deletions have left. Returns the paths that remain, with the reasons.
    func clearLeftovers() -> [String]
    /// Returns what else has a node's name in the directory, except the paths in `named`.
    func foreignFolders(besides named: [String]) -> [String]

    func save(_ record: ClusterRecord) throws(SystemCallError)
    /// Waits until all new folders are on the disk, or gives up if they will be deleted.
    func flush(areToBeDeleted: Bool)
}

extension NodeStore {
    package func reloadTemplates(of plan: ClusterPlan, for interest: TemplateFolder.Interest?) throws(APIError) {
        for template in plan.templates { try reloadTemplate(template, for: interest) }
    }
}

/// Keeps what the hooks `init` and `setup` have made. Only the store knows how far each node has come, so the next daemon
/// continues where a killed one has stopped.
package protocol IDStore: AnyObject {
    /// Returns the id of a node whose folder is complete.
    func id(of node: NodeSettings) -> String?
    /// Returns the index of the next node in which the hook has to run; nil if all have printed their ids.
    func firstUninitialised(among pending: [StoredNode]) throws(APIError) -> Int?
    /// Saves a printed id. Returns what went wrong, or nil.
    func save(_ id: String, of node: NodeSettings, among all: [NodeSettings]) -> String?
    /// Returns what to add to the complaint about a failed hook, which may have needed a file that comes only later.
    func noteOnWithheldFiles(of node: NodeSettings, among all: [NodeSettings]) -> String
    /// Saves the files of the hook `setup` in the nodes' folders, so that they outlast a reset.
    func keepSetup(of nodes: [StoredNode]) throws(APIError)
    /// Whether the node's folder has been through the hook `setup`.
    func isSetUp(_ node: StoredNode) -> Bool
    /// Gives the folders the template's files that contain ids. Returns each id, and whether it was just printed.
    ///
    /// - Parameter isFirst: whether the cluster has no members yet.
    func complete(_ pending: [StoredNode], among all: [NodeSettings], isFirst: Bool) throws(APIError) -> [(
        id: String, isNew: Bool
    )]
}
