import ClusterConfig
import ClusterFiles

/// What an `up`, an `add` or an update is going to do. ``UpPlanner`` makes it.
struct UpPlan {
    /// Where the folder of a new node comes from.
    enum Folder: Equatable {
        case fromTemplate
        /// A folder that `remove --keep` has left.
        case kept(FolderIdentity)
        /// The user's node-1, or a clone of it that they have made.
        case madeByUser
    }

    var create: [(settings: NodeSettings, folder: Folder)] = []
    /// The existing nodes whose programs have to be found.
    var existing: [NodeSettings] = []
    /// The existing nodes whose ports have to be free, because they are started and have no process.
    var idle: [NodeSettings] = []
    /// The existing nodes that are stopped or stopping, and that are started.
    var start: Set<Int> = []
    /// The nodes whose processes are replaced, because they are out of date.
    var restart: Set<Int> = []
    /// The restarted nodes that need other ports than before.
    var moving: [NodeSettings] = []
    /// The ports that the old processes give up.
    var vacated: Set<Int> = []
    /// Numbers that are skipped because a foreign file or folder has the node's name.
    var skipped: [Int] = []
    /// All nodes afterwards, by number.
    var all: [NodeSettings] = []
    /// The reason for each job that this request runs, by node number.
    var jobs: [Int: JobReason] = [:]
    /// The jobs with `job: once` that have not succeeded and do not run, each with the reason, by node number.
    var heldJobs: [Int: JobObstacle] = [:]
    /// Whether this is the first `up` in the directory, or the first after `down --volumes`.
    var createsCluster = false
    /// The starts and restarts, also of the new nodes, and what each waits for.
    var steps: [NodeStep] = []

    /// Whether an existing node is started or restarted.
    func starts(_ number: Int) -> Bool { start.contains(number) || restart.contains(number) }

    /// Whether a job counts as done without a run, so that the later roles start.
    func skips(_ number: Int) -> Bool { heldJobs[number].map { $0 != .failure } ?? false }

    /// The new nodes that get a kept folder back.
    var takenBack: [NodeSettings] {
        create.filter { if case .kept = $0.folder { true } else { false } }.map(\.settings)
    }

    /// The new nodes that get a process, which are all but the skipped jobs.
    var startingNewNodes: [NodeSettings] { create.map(\.settings).filter { !$0.isJob || jobs[$0.number] != nil } }

    /// The existing and the new nodes that get a new process.
    var startingNodes: [NodeSettings] { all.filter { starts($0.number) } + startingNewNodes }

    mutating func note(_ decision: JobRules.Decision, on job: Int) {
        switch decision {
        case .run(let reason): jobs[job] = reason
        case .holdBack(let obstacle): heldJobs[job] = obstacle
        case .leaveAlone: break
        }
    }

    /// Notes that nodes get new processes with new settings.
    mutating func replace(_ nodes: [(old: NodeSettings, new: NodeSettings)]) {
        restart.formUnion(nodes.map(\.new.number))
        moving += nodes.filter { $0.listeningPorts != $1.listeningPorts }.map(\.new)
        vacated.formUnion(nodes.flatMap(\.old.listeningPorts))
    }
}
