import ClusterConfig
import ControlAPI
import Supervision

/// Everything that the daemon is going to do for a ``ChangeRequest``. Nodes are named by their numbers.
package struct ChangePlan {
    /// The settings and files for a node's next process.
    package struct Update {
        package let diff: NodeDiff
        /// Whether the node takes the settings in ``diff`` and the request's variables, instead of keeping its own.
        package let hasNewSettings: Bool
        /// The changed files to copy from the template once the node has stopped.
        package let files: FileChanges.Selection

        package var name: NodeName { diff.wanted.name }
    }

    package let new: NewNodes
    /// The new nodes that are outside the request's scope, and so begin as stopped nodes.
    package var newStopped: Set<NodeName> = []
    package var updates: [Update] = []
    /// The nodes that get the settings of cluster.yaml without a new process, because none of their changes needs one.
    package var liveUpdates: [NodeDiff] = []
    /// The files that were deleted from the template, but that a node keeps because they may be data.
    package var sparedFiles: [NodeName: [String]] = [:]
    /// Whether cluster.yaml comes into force for the cluster as a whole.
    package var appliesClusterFile = false
    /// The reason for each job that runs.
    package var jobs: [NodeName: JobReason] = [:]
    /// The jobs with `job: once` that have not succeeded and do not run, each with the reason.
    package var heldJobs: [NodeName: JobObstacle] = [:]
    /// The nodes that start or restart, including the new ones.
    package var actions: [NodeName: NodeStep.Action] = [:]
    /// The entries of ``actions``, each with the nodes that it has to wait for.
    package var steps: [NodeStep] = []
    /// Nil if the nodes only start again as they were, so that there is nothing new to check.
    package var needs: MachineNeeds?

    /// Returns whether a job is marked as done without running, so that the roles that depend on it can start.
    package func skips(_ node: NodeName) -> Bool { heldJobs[node].map { $0 != .failure } ?? false }
}

/// What a plan needs of the machine. The daemon checks this before it changes anything.
package struct MachineNeeds {
    /// All nodes afterwards, by number.
    package var all: [NodeSettings] = []
    /// Whether the cluster grows, and so needs more open files.
    package var hasNewNodes = false
    /// The nodes whose programs have to exist, by number.
    package var programs: [NodeSettings] = []
    /// The stopped nodes that are about to start. Their ports have to be free.
    package var idle: [NodeSettings] = []
    /// The nodes that need ports which they have never had.
    package var withNewPorts: [NodeSettings] = []
    /// The ports that the old processes give up.
    package var vacated: Set<Int> = []
}
