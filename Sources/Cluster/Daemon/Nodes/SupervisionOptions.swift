import ClusterConfig
import Supervision

/// The ways in which the daemon treats a temporary copy differently from a cluster that is meant to last.
struct SupervisionOptions {
    /// Whether the state file follows each change, so that the next daemon can take the nodes over.
    var savesEachChange = true
    /// Whether nodes are killed when they miss `health.startup` or `health.timeout`.
    var killsUnresponsiveNodes = true
    /// Whether a program has to wait for events before it counts as ready. Otherwise it only has to listen.
    var probeWaitsForIdle = true
    /// Whether `start: in turn` also applies to restarts. If so, a dead node delays the restart of later nodes.
    var restartsInTurn = true
    /// Whether a single node of a copy gets its stop signal instead of a kill. It may save its data before an upgrade.
    var passesStopSignals = false
    /// Whether a kill after `stop.timeout` is a warning.
    var warnsOfKills = true

    /// The options of the copy of a hunt, from its first reset on. A hunt resets its copy before each life, lives have to
    /// be short, and the hunt's own faults make nodes late and silent.
    static let hunt = SupervisionOptions(
        savesEachChange: false,
        killsUnresponsiveNodes: false,
        probeWaitsForIdle: false,
        restartsInTurn: false,
        passesStopSignals: true,
        warnsOfKills: false
    )

    func policy(of node: NodeSettings) -> LifecyclePolicy {
        var policy = node.lifecycle
        if !killsUnresponsiveNodes { policy.health = nil }
        return policy
    }
}
