import ClusterConfig
import ClusterFiles

/// Everything that the daemon is going to do for a ``ChangeRequest``. Nodes are named by their numbers.
struct ChangePlan {
    /// What a node gets for its next process.
    struct Update {
        let diff: NodeDiff
        /// Whether it gets the settings in ``diff``, and the variables of the request. Otherwise it keeps its own.
        let hasNewSettings: Bool
        /// Which of the template's changes it gets, as soon as it has no process.
        let files: FileChanges.Selection

        var number: Int { diff.wanted.number }
    }

    let new: NewNodes
    /// The new nodes that are outside the request's scope, and so begin as stopped nodes.
    var newStopped: Set<Int> = []
    var updates: [Update] = []
    /// The nodes that get the settings of cluster.yaml without a new process, because none of their changes needs one.
    var liveUpdates: [NodeDiff] = []
    /// The files that have left the template but stay in such a node, because they may be its data.
    var sparedFiles: [Int: [String]] = [:]
    /// Whether cluster.yaml comes into force for the cluster as a whole.
    var appliesClusterFile = false
    /// The reason for each job that runs.
    var jobs: [Int: JobReason] = [:]
    /// The jobs with `job: once` that have not succeeded and do not run, each with the reason.
    var heldJobs: [Int: JobObstacle] = [:]
    /// The nodes that start or restart, including the new ones.
    var actions: [Int: NodeStep.Action] = [:]
    /// The same, with what each of them waits for.
    var steps: [NodeStep] = []
    /// Nil if the nodes only start again as they were, so that there is nothing new to check.
    var needs: MachineNeeds?

    /// Whether a job counts as done without a run, so that the later roles start.
    func skips(_ number: Int) -> Bool { heldJobs[number].map { $0 != .failure } ?? false }
}

/// What a plan needs of the machine. The daemon checks this before it changes anything.
struct MachineNeeds {
    /// All nodes afterwards, by number.
    var all: [NodeSettings] = []
    /// Whether the cluster grows, and so needs more open files.
    var hasNewNodes = false
    /// The nodes whose programs have to exist, by number.
    var programs: [NodeSettings] = []
    /// The existing nodes whose ports have to be free, because they start and have no process.
    var idle: [NodeSettings] = []
    /// The nodes that need ports which they have never had.
    var withNewPorts: [NodeSettings] = []
    /// The ports that the old processes give up.
    var vacated: Set<Int> = []
}
