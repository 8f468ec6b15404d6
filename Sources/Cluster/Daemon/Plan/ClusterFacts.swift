import ClusterConfig
import ClusterFiles
import ControlAPI
import Supervision

/// Everything that the ``ChangePlanner`` has to know of the cluster, of its files and of its folders.
struct ClusterFacts {
    typealias Seat = (number: Int, role: NodeRole?)

    /// What cluster.yaml says. It equals ``applied`` if the request does without that file.
    var cluster: ClusterPlan
    /// What is in force for the cluster as a whole.
    var applied: ClusterPlan
    /// For the paths in messages.
    var layout: Layout
    /// Ordered by number.
    var nodes: [ExistingNode] = []
    var folders = FolderSurvey()
    /// The nodes whose folders were deleted, and that a bare `up` makes again.
    var deleted: [Seat] = []
    /// Whether an earlier request has created the cluster, even if `down` has deleted its nodes since.
    var isCreated = false
    /// The nodes that the request creates. They follow from the facts above, and the facts below depend on them.
    var new = NewNodes()
    /// How the nodes differ from the user's files, by number. Only those that the request may affect are compared.
    var diffs: [Int: NodeDiff] = [:]
    /// The data that was found for each role with `job: once`.
    var oldData: [String: OldData] = [:]

    init(_ cluster: ClusterPlan, applied: ClusterPlan, in layout: Layout) {
        self.cluster = cluster
        self.applied = applied
        self.layout = layout
    }
}

/// A node that exists before the request.
struct ExistingNode {
    /// The settings for its next process: those of cluster.yaml if it ``isChangeable``, and else those that it has.
    var settings: NodeSettings
    /// The settings that it has run with so far.
    var earlier: NodeSettings
    /// A node that waits for its turn to stop counts as stopping.
    var state: NodeState
    var activity: NodeStep.Subject.Activity
    var membership = Membership.member
    /// Whether the request gives it the settings of cluster.yaml.
    var isChangeable = false
    var hasProcess = false
    /// Whether an earlier request has restarted it, and it is not ready yet.
    var isReturning = false
    /// Whether an earlier update has promised it all of the template's changes, and it is still stopping.
    var awaitsAllFiles = false
    var keepsData = false
    /// Whether its program has finished by itself, so that no request has stopped it.
    var hasFinished = false
    /// Whether it is a job that has succeeded.
    var isDone = false
    /// Whether it is a job whose latest run has failed or was interrupted.
    var hasFailed = false
    /// Whether it is a job that has succeeded on the present nodes.
    var hasSucceeded = false

    init(_ settings: NodeSettings, earlier: NodeSettings, _ state: NodeState, _ activity: NodeStep.Subject.Activity) {
        self.settings = settings
        self.earlier = earlier
        self.state = state
        self.activity = activity
    }

    var number: Int { settings.number }
}

extension ExistingNode: AdvisedNode {
    var name: String { settings.name }
    var role: String? { settings.role?.name }
    var isJob: Bool { settings.isJob }
    var jobKind: JobKind? { settings.job }
    var comesWithSupervisor: Bool { settings.traits.comesWithSupervisor }
}
