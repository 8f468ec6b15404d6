import ClusterConfig
import ControlAPI
import Supervision

/// Everything that the ``ChangePlanner`` has to know of the cluster, of its files and of its folders.
package struct ClusterFacts {
    package typealias Seat = (number: Int, role: NodeRole?)

    /// What cluster.yaml says. It equals ``applied`` if the request does without that file.
    package var cluster: ClusterPlan
    /// What is in force for the cluster as a whole.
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
    /// How the nodes differ from the user's files, by number. Only those that the request may affect are compared.
    package var diffs: [Int: NodeDiff] = [:]
    /// The data that was found for each role with `job: once`.
    package var oldData: [String: OldData] = [:]

    package init(_ cluster: ClusterPlan, applied: ClusterPlan) {
        self.cluster = cluster
        self.applied = applied
    }
}

/// A node that exists before the request.
package struct ExistingNode {
    /// The settings for its next process: those of cluster.yaml if it ``isChangeable``, and else those that it has.
    package var settings: NodeSettings
    /// The settings that it has run with so far.
    var earlier: NodeSettings
    /// A node that waits for its turn to stop counts as stopping.
    package var state: NodeState
    var activity: NodeStep.Subject.Activity
    package var membership = Membership.member
    /// Whether the request gives it the settings of cluster.yaml.
    package var isChangeable = false
    package var hasProcess = false
    /// Whether an earlier request has restarted it, and it is not ready yet.
    package var isReturning = false
    /// Whether an earlier update has promised it all of the template's changes, and it is still stopping.
    package var awaitsAllFiles = false
    package var keepsData = false
    /// Whether cluster.yaml has `job: once` for the node, even if ``settings`` still has `job: always`.
    package var isOnceInFile = false
    /// Whether its program has finished by itself, so that no request has stopped it.
    package var hasFinished = false
    /// Whether it is a job that has succeeded.
    package var isDone = false
    /// Whether it is a job whose latest run has failed or was interrupted.
    package var hasFailed = false
    /// Whether it is a job that has succeeded on the present nodes.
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

    package var number: Int { settings.number }
}

extension ExistingNode: AdvisedNode {
    package var name: String { settings.name }
    package var role: String? { settings.role?.name }
    package var isJob: Bool { settings.isJob }
    package var jobKind: JobKind? { settings.job }
    package var comesWithSupervisor: Bool { settings.traits.comesWithSupervisor }
}
