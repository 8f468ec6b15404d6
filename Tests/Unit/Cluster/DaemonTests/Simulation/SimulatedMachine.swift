import Basics
import ClusterConfig

import ControlAPI
import EventLoop
import Posix
import Supervision

@testable import ClusterFiles
@testable import Daemon
@testable import NodeDisk
@testable import Planning

/// The processes and the disk of a simulation. They outlive a daemon, and notice what it must never do to them.
final class SimulatedMachine {
    /// A node's first process and its children.
    final class Group {
        let settings: NodeSettings
        var spawn: SpawnID
        let pid: Int32
        /// How the first process has exited; nil while it runs.
        var status: ExitStatus?
        var hasChildren = false
        var isListening = false
        /// Whether its daemon was killed before it had recorded the group, so that the next has to guess its settings.
        var isGuessed = false
        /// The versions of the program and of the folder's file at its start.
        var versions = (program: 0, file: 0)
        var signals: [Signal] = []
        /// Nil while no daemon watches the group.
        weak var spawner: SimulatedSpawner?

        init(_ settings: NodeSettings, _ spawn: SpawnID, pid: Int32) {
            (self.settings, self.spawn, self.pid) = (settings, spawn, pid)
        }

        var isEmpty: Bool { status != nil && !hasChildren }
        var wasAskedToStop: Bool { signals.contains(.terminate) || signals.contains(.interrupt) }
        var isPaused: Bool { signals.last { $0 == .pause || $0 == .resume } == .pause }
    }

    struct Folder {
        let identity: FolderIdentity
        var role: NodeRole?
        var isKept = false
        var id: String?
        var isComplete = false
        /// Whether the hook `adding` has succeeded for this node.
        var isAnnounced = false
        var hasRun = false
        /// The version of the template's only file.
        var file = 0
    }

    struct Hook {
        let name: String
        let node: NodeName
        let done: (NodeCommand.Result) -> Void
    }

    /// What the user edits.
    var plan = ClusterPlan()
    var versions = (program: 0, file: 0)
    var groups: [NodeName: Group] = [:]
    var folders: [NodeName: Folder] = [:]
    var foreign: Set<NodeName> = []
    var stateFile: ClusterRecord?
    var hook: Hook?
    /// The stop signals that an update may have given to running processes.
    var appliedSignals: Set<Signal> = []
    var refusesSpawns = false
    var checksPorts = true
    /// The nodes whose folders a request has asked to keep.
    var toKeep: Set<NodeName> = []
    /// Whether the cluster had members at the end of the last turn, and none can have left since.
    var isFounded = false
    var isGoingDown = false
    /// Whether the hook `setup` has succeeded.
    var hasRunSetup = false
    /// The processes that the latest request stops, and the nodes that it starts, as long as no other has interfered.
    var together: (stopping: [Group], starting: [NodeSettings]) = ([], [])
    private(set) var breach: String?
    private var serial: Int32 = 1

    func require(_ holds: Bool, _ invariant: @autoclosure () -> String) {
        if !holds, breach == nil { breach = invariant() }
    }

    func nextSerial() -> Int32 {
        serial += 1
        return serial
    }

    func runs(_ number: NodeName) -> Bool { groups[number]?.isEmpty == false }

    /// Checks that no process of the latest request has got its stop signal while one of a later role is left.
    func checkOrderOfStops() {
        for group in together.stopping where group.wasAskedToStop {
            for user in together.stopping where user.settings.comesAfter(group.settings) && user.status == nil {
                require(false, "\(group.settings.name) is stopped before \(user.settings.name) has ended")
            }
        }
    }

    func spawn(_ node: NodeSettings, _ id: SpawnID) -> Group {
        let folder = folders[node.name]
        require(!runs(node.name), "\(node.name) starts before its earlier processes have exited")
        require(folder != nil, "\(node.name) starts without a folder")
        require(stateFile?.nodes.contains { $0.name == node.name } == true, "\(node.name) starts unrecorded")
        require(!node.hooks.givesIDs || node.id == .known(folder?.id ?? ""), "\(node.name) starts without its id")
        let isNeeded = groups.values.contains { !$0.isEmpty && $0.settings.comesAfter(node) }
        require(!isGoingDown || isNeeded, "\(node.name) starts while the cluster goes down")
        require(node.hooks.commands[.setup] == nil || hasRunSetup, "\(node.name) starts before the hook `setup`")
        require(folder?.role == node.role, "\(node.name) has changed its role")
        let holder = groups.values.first { !$0.isEmpty && $0.settings.port == node.port && !$0.isGuessed }
        require(holder == nil || !checksPorts, "\(node.name) starts while another node holds its port")
        if let place = together.starting.firstIndex(where: { $0.name == node.name }) {
            for earlier in together.stopping.map(\.settings) where node.comesAfter(earlier) {
                let isBack = groups[earlier.name].map { new in
                    new.isListening && !together.stopping.contains { $0 === new }
                }
                require(isBack == true, "\(node.name) starts before \(earlier.name) is ready")
            }
            together.starting.remove(at: place)
        }
        let group = Group(node, id, pid: nextSerial())
        group.versions = (versions.program, folder?.file ?? 0)
        groups[node.name] = group
        folders[node.name]?.hasRun = true
        return group
    }
}

extension SimulatedMachine: NodeStore {
    func loadPlan(variables: [String: String]) -> ClusterPlan { plan }

    func changedFiles(
        of node: StoredNode,
        among all: @autoclosure () -> [NodeSettings],
        in plan: ClusterPlan,
        detail: FileChanges.Detail
    )
        -> FileChanges
    {
        let isCurrent = folders[node.settings.name]?.file == versions.file
        var changes = FileChanges()
        if !isCurrent { changes.edited = [NodeFile(path: "file", contents: [])] }
        return changes
    }

    func install(_ changes: FileChanges, in node: StoredNode) {
        require(
            changes.edited.isEmpty || !runs(node.settings.name),
            "a file of \(node.name) is replaced under its processes"
        )
        if !changes.edited.isEmpty { folders[node.settings.name]?.file = versions.file }
    }

    func survey(besides known: Set<NodeName>, by plan: ClusterPlan) -> FolderSurvey {
        var survey = FolderSurvey()
        for number in foreign { survey.entries[number] = .foreign(isUsers: true) }
        for (number, folder) in folders where !known.contains(number) {
            require(folder.isKept, "the folder of node-\(number) belongs to nobody")
            survey.entries[number] = .kept
            survey.keptRoles[number] = folder.role
        }
        return survey
    }

    func createFolders(
        for plan: NewNodes,
        by cluster: ClusterPlan,
        record: ([NewFolder]) throws(SystemCallError) -> Void
    )
        throws(APIError)
    {
        let new = plan.nodes.map { node, folder in
            let isFree = folders[node.name] == nil && !foreign.contains(node.name)
            require(isFree || folder != .fromTemplate, "the folder of \(node.name) is overwritten")
            return StoredNode(settings: node, folder: folders[node.name]?.identity ?? .id("\(nextSerial())"))
        }
        do {
            try record(new.map { NewFolder(node: $0) })
        } catch {
            throw APIError(.internalError, "\(error)")
        }
        for node in new {
            let number = node.settings.name
            let kept = folders[number]
            let role = kept?.role ?? node.settings.role
            folders[number] = Folder(
                identity: node.folder,
                role: role,
                id: kept?.id,
                isComplete: kept?.isComplete == true
            )
            folders[number]?.file = kept?.file ?? versions.file
            toKeep.remove(number)
        }
    }

    var bin: Bin? { nil }
    func holdsData(_ node: StoredNode) -> Bool { false }
    func moveFiles(of node: StoredNode, into entry: BinEntry) {}
    func loosePools() -> [String] { [] }
    func recordCreation(_ isCreated: Bool) {}

    func delete(_ node: StoredNode, into entry: BinEntry?) -> NodeFolders.Deletion {
        let number = node.settings.name
        require(!runs(number), "the folder of \(node.name) is deleted under its processes")
        require(!toKeep.contains(number), "the folder of \(node.name) is deleted, although it was to be kept")
        require(folders[number]?.identity == node.folder, "another folder than that of \(node.name) is deleted")
        (folders[number], isFounded) = (nil, false)
        return .deleted
    }

    func renew(_ node: StoredNode, among all: [NodeSettings]) {
        require(!runs(node.settings.name), "the folder of \(node.name) is renewed under its processes")
        isFounded = false
        folders[node.settings.name] = Folder(
            identity: node.folder,
            role: node.settings.role,
            id: folders[node.settings.name]?.id
        )
    }

    func save(_ record: ClusterRecord) { stateFile = record }

    func saveSetup(of node: StoredNode) {}

    func markAsKept(_ node: StoredNode) {
        folders[node.settings.name]?.isKept = true
        isFounded = false
    }

    func recordRole(of node: StoredNode) { folders[node.settings.name]?.role = node.settings.role }

    func recover(_ node: StoredNode) -> Bool {
        folders[node.settings.name]?.identity == node.folder
    }

    // Nobody but the daemon touches a folder.
    func forgetComparison(of node: StoredNode) {}
    func movePort(of node: StoredNode, from old: Int, to new: Int) {}
    func reloadTemplate(_ template: TemplatePlan, for interest: TemplateFolder.Interest?) {}
    func takeOmissions() -> [String] { [] }
    func pathsInProject(of template: TemplatePlan) -> [String] { [] }
    func requireOwnFolders(of nodes: [StoredNode]) {}
    func wipe(_ node: StoredNode, among all: [NodeSettings]) {}
    func reclaimFolders(upTo size: Int, besides known: Set<NodeName>) -> [NodeName: FolderIdentity] { [:] }
    func repairRecords(of nodes: [StoredNode]) -> Set<NodeName> { [] }
    func isLost(_ node: StoredNode, inUseBy pid: Int32?) -> Bool { false }
    func clearLeftovers() -> [String] { [] }
    func foreignFolders(besides named: [String]) -> [String] { [] }
    func flush(areToBeDeleted: Bool) {}
}

extension SimulatedMachine: IDStore {
    func id(of node: NodeSettings) -> String? { folders[node.name].flatMap { $0.isComplete ? $0.id : nil } }

    func firstUninitialised(among pending: [StoredNode]) -> Int? {
        pending.firstIndex { folders[$0.settings.name]?.id == nil }
    }

    func save(_ id: String, of node: NodeSettings, among all: [NodeSettings]) -> String? {
        require(folders[node.name]?.id == nil, "\(node.name) gets a second id")
        folders[node.name]?.id = id
        return nil
    }

    func isSetUp(_ node: StoredNode) -> Bool { false }
    func keepSetup(of nodes: [StoredNode]) { hasRunSetup = true }

    func noteOnWithheldFiles(of node: NodeSettings, among all: [NodeSettings]) -> String { "" }

    func complete(_ pending: [StoredNode], among all: [NodeSettings], isFirst: Bool) -> [(id: String, isNew: Bool)] {
        for node in pending { folders[node.settings.name]?.isComplete = true }
        return pending.map { (folders[$0.settings.name]?.id ?? "", isNew: false) }
    }
}
