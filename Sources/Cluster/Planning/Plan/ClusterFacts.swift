import ClusterConfig
import ControlAPI
import Supervision

/// The input of the ``ChangePlanner``: a snapshot of the nodes, their folders and cluster.yaml.
package struct ClusterFacts {
    package typealias Seat = (name: NodeName, role: NodeRole?)

    /// The contents of cluster.yaml. Equals ``applied`` if the request does not apply that file.
    package var cluster: ClusterPlan
    /// The configuration that the cluster is running with.
    package var applied: ClusterPlan
    /// The absolute paths of the cluster's directory and of cluster.yaml, for messages.
    package var directory = "."
    package var configFile = "cluster.yaml"
    /// Ordered by number. For a plain `start` or `restart` of one node, only the nodes in the request's scope.
    package var nodes: [ExistingNode] = []
    package var folders = FolderSurvey()
    /// The nodes whose folders were deleted, and that a bare `up` makes again.
    package var deleted: [Seat] = []
    /// Whether an earlier request has created the cluster, even if `down` has deleted its nodes since.
    package var isCreated = false
    /// The nodes that the request creates. They follow from the facts above, and the facts below depend on them.
    package var new = NewNodes()
    /// The differences between each node and the current cluster.yaml, template and program, by node number. Contains
    /// only the nodes that the request may affect.
    package var diffs: [NodeName: NodeDiff] = [:]
    /// The data that was found for each role with `job: once`.
    package var oldData: [String: OldData] = [:]

    package init(_ cluster: ClusterPlan, applied: ClusterPlan) {
        self.cluster = cluster
        self.applied = applied
    }
}

/// A node that exists before the request.
package struct ExistingNode {
    /// The settings for the node's next process. They come from cluster.yaml if ``isChangeable`` is true, and are the
    /// node's current settings otherwise.
    package var settings: NodeSettings
    /// The settings that the node has run with so far.
    var earlier: NodeSettings
    /// A node that waits for its turn to stop counts as stopping.
    package var state: NodeState
    var activity: NodeStep.Subject.Activity
    package var membership = Membership.member
    /// Whether the request applies cluster.yaml to this node.
    package var isChangeable = false
    package var hasProcess = false
    /// Whether an earlier request has restarted the node, and the node is not ready yet.
    package var isReturning = false
    /// Whether an earlier update is waiting for the node to stop, in order to copy all changed files of the template.
    package var awaitsAllFiles = false
    package var keepsData = false
    /// Whether cluster.yaml has `job: once` for the node, even if ``settings`` still has `job: always`.
    package var isOnceInFile = false
    /// Whether the program has exited by itself, rather than being stopped by a request.
    package var hasFinished = false
    /// Whether the node is a job that has succeeded or was skipped.
    package var isDone = false
    /// Whether the node is a job whose last run has failed or was interrupted.
    package var hasFailed = false
    /// Whether the node is a job that has succeeded on the current nodes.
    package var hasSucceeded = false

    package init(
        _ settings: NodeSettings,
        earlier: NodeSettings,
        _ state: NodeState,
        _ activity: NodeStep.Subject.Activity
    ) {
        self.settings = settings
        self.earlier = earlier
        self.state = state
        self.activity = activity
    }

}

extension ExistingNode: AdvisedNode {
    package var name: NodeName { settings.name }
    package var role: String? { settings.role?.name }
    package var isJob: Bool { settings.isJob }
    package var jobKind: JobKind? { settings.job }
    package var comesWithSupervisor: Bool { settings.traits.comesWithSupervisor }
}
