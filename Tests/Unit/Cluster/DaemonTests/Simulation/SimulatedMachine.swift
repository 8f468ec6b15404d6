import Basics
import ClusterConfig
import ClusterFiles
import ControlAPI
import EventLoop
import Posix
import Supervision

@testable import Daemon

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
        var isKept = false
        var id: String?
        var isComplete = false
        /// Whether the hook `adding` has succeeded for this node.
        var isAnnounced = false
        var hasRun = false
    }

    struct Hook {
        let name: String
        let node: Int
        let done: (NodeCommand.Result) -> Void
    }

    var groups: [Int: Group] = [:]
    var folders: [Int: Folder] = [:]
    var foreign: Set<Int> = []
    var stateFile: ClusterRecord?
    var hook: Hook?
    var refusesSpawns = false
    /// The nodes whose folders a request has asked to keep.
    var toKeep: Set<Int> = []
    /// Whether the cluster had members at the end of the last turn, and none can have left since.
    var isFounded = false
    var isGoingDown = false
    private(set) var breach: String?
    private var serial: Int32 = 1

    func require(_ holds: Bool, _ invariant: @autoclosure () -> String) {
        if !holds, breach == nil { breach = invariant() }
    }

    func nextSerial() -> Int32 {
        serial += 1
        return serial
    }

    func runs(_ number: Int) -> Bool { groups[number]?.isEmpty == false }

    func spawn(_ node: NodeSettings, _ id: SpawnID) -> Group {
        let folder = folders[node.number]
        require(!runs(node.number), "\(node.name) starts before its earlier processes have exited")
        require(folder != nil, "\(node.name) starts without a folder")
        require(stateFile?.nodes.contains { $0.number == node.number } == true, "\(node.name) starts unrecorded")
        require(!node.hooks.givesIDs || node.id == .known(folder?.id ?? ""), "\(node.name) starts without its id")
        require(!isGoingDown, "\(node.name) starts while the cluster goes down")
        let group = Group(node, id, pid: nextSerial())
        groups[node.number] = group
        folders[node.number]?.hasRun = true
        return group
    }
}

extension SimulatedMachine: NodeStore {
    func survey(besides known: Set<Int>) -> FolderSurvey {
        var survey = FolderSurvey()
        for number in foreign { survey.entries[number] = .foreign(isUsers: true) }
        for (number, folder) in folders where !known.contains(number) {
            require(folder.isKept, "the folder of node-\(number) belongs to nobody")
            survey.entries[number] = .kept(folder.identity)
        }
        return survey
    }

    func create(_ changes: Changes, record: ([(StoredNode, added: [String])]) throws(SystemCallError) -> Void)
        throws(APIError)
    {
        let new = changes.create.map { node, source in
            let isFree = folders[node.number] == nil && !foreign.contains(node.number)
            require(isFree || source != .template, "the folder of \(node.name) is overwritten")
            return StoredNode(settings: node, folder: folders[node.number]?.identity ?? .id("\(nextSerial())"))
        }
        do {
            try record(new.map { ($0, []) })
        } catch {
            throw APIError(.internalError, "\(error)")
        }
        for node in new {
            let number = node.settings.number
            let kept = folders[number]
            folders[number] = Folder(identity: node.folder, id: kept?.id, isComplete: kept?.isComplete == true)
            toKeep.remove(number)
        }
    }

    func delete(_ node: StoredNode) -> NodeFolders.Deletion {
        let number = node.settings.number
        require(!runs(number), "the folder of \(node.name) is deleted under its processes")
        require(!toKeep.contains(number), "the folder of \(node.name) is deleted, although it was to be kept")
        require(folders[number]?.identity == node.folder, "another folder than that of \(node.name) is deleted")
        (folders[number], isFounded) = (nil, false)
        return .deleted
    }

    func renew(_ node: StoredNode, among all: [NodeSettings]) {
        require(!runs(node.settings.number), "the folder of \(node.name) is renewed under its processes")
        isFounded = false
        folders[node.settings.number] = Folder(identity: node.folder, id: folders[node.settings.number]?.id)
    }

    func save(_ record: ClusterRecord) { stateFile = record }

    func markAsKept(_ node: StoredNode) {
        folders[node.settings.number]?.isKept = true
        isFounded = false
    }

    func recover(_ node: StoredNode) -> Bool {
        folders[node.settings.number]?.identity == node.folder
    }

    // The simulated template never changes, and nobody but the daemon touches a folder.
    func movePort(of node: StoredNode, from old: Int, to new: Int) {}
    func reloadTemplate(withData: Bool) {}
    func changedFiles(of node: StoredNode, among all: [NodeSettings], copying: Bool) -> [String] { [] }
    func requireOwnFolders(of nodes: [StoredNode]) {}
    func wipe(_ node: StoredNode, among all: [NodeSettings]) {}
    func reclaimFolders(upTo size: Int, besides known: Set<Int>) -> [Int: FolderIdentity] { [:] }
    func recordInstalledFiles(among all: [NodeSettings]) {}
    func isLost(_ node: StoredNode, inUseBy pid: Int32?) -> Bool { false }
    func clearLeftovers() -> [String] { [] }
    func foreignFolders(besides named: [String]) -> [String] { [] }
    func flush(areToBeDeleted: Bool) {}
}

extension SimulatedMachine: IDStore {
    func id(of node: NodeSettings) -> String? { folders[node.number].flatMap { $0.isComplete ? $0.id : nil } }

    func firstUninitialised(among pending: [StoredNode]) -> Int? {
        pending.firstIndex { folders[$0.settings.number]?.id == nil }
    }

    func save(_ id: String, of node: NodeSettings, among all: [NodeSettings]) -> String? {
        require(folders[node.number]?.id == nil, "\(node.name) gets a second id")
        folders[node.number]?.id = id
        return nil
    }

    func noteOnWithheldFiles(of node: NodeSettings, among all: [NodeSettings]) -> String { "" }

    func complete(_ pending: [StoredNode], among all: [NodeSettings], isFirst: Bool) -> [(id: String, isNew: Bool)] {
        for node in pending { folders[node.settings.number]?.isComplete = true }
        return pending.map { (folders[$0.settings.number]?.id ?? "", isNew: false) }
    }
}
