import ClusterConfig
import ClusterFiles

/// What has to happen so that the cluster has the nodes that a request wants.
struct Changes {
    enum Source: Equatable {
        case template
        case kept(FolderIdentity)
        /// The user's node-1, or a clone of it that they have made.
        case user
    }

    var create: [(settings: NodeSettings, source: Source)] = []
    /// The existing nodes that the request covers, those of them that have no process, and those to start.
    var existing: [NodeSettings] = []
    var idle: [NodeSettings] = []
    var start: Set<Int> = []
    /// The nodes whose processes are replaced, because they are out of date.
    var restart: Set<Int> = []
    /// Those of them that need other ports than before, and the ports that the old processes give up.
    var moving: [NodeSettings] = []
    var vacated: Set<Int> = []
    /// Numbers that are skipped because a foreign file or folder has the node's name.
    var skipped: [Int] = []
    /// All nodes afterwards, by number.
    var all: [NodeSettings] = []
    /// The reason for each job that this request runs, by node number. A job in ``create`` without an entry counts as
    /// done.
    var jobs: [Int: JobReason] = [:]
    /// The jobs with `job: once` that the user may expect to run, each with the reason why it does not, by node number.
    var skippedJobs: [Int: OnceRule.Obstacle] = [:]
    /// The jobs with `job: once` that each new store needs, by node number.
    var pendingJobs: [Int: Set<String>] = [:]
    /// The starts and restarts, also of the new nodes, and what each waits for.
    var steps: [NodeStep] = []

    /// Whether an existing node is started or restarted.
    func starts(_ number: Int) -> Bool { start.contains(number) || restart.contains(number) }

    /// The new nodes that get a process, which are all but the jobs that count as done.
    var startingNewNodes: [NodeSettings] { create.map(\.settings).filter { !$0.isJob || jobs[$0.number] != nil } }

    /// The existing and the new nodes that get a new process.
    var startingNodes: [NodeSettings] { all.filter { starts($0.number) } + startingNewNodes }

    /// Notes that nodes get new processes with new settings.
    mutating func replace(_ nodes: [(old: NodeSettings, new: NodeSettings)]) {
        restart.formUnion(nodes.map(\.new.number))
        moving += nodes.filter { $0.listeningPorts != $1.listeningPorts }.map(\.new)
        vacated.formUnion(nodes.flatMap(\.old.listeningPorts))
    }
}
