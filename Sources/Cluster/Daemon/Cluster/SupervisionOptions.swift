/// The ways in which the daemon treats the copy of a hunt differently from a cluster that is meant to last.
struct SupervisionOptions {
    /// Whether the state file follows each change, so that the next daemon can take the nodes over.
    let savesEachChange: Bool
    /// Whether nodes are killed when they miss `health.startup` or `health.timeout`. A change reaches a node at its reset.
    let killsUnresponsiveNodes: Bool
    /// Whether a program has to wait for events before it counts as ready. Otherwise it only has to listen.
    let probeWaitsForIdle: Bool
    /// Whether `start: in turn` also applies to restarts. If so, a dead node delays the restart of later nodes.
    let restartsInTurn: Bool
    /// Whether a single node of a copy gets its stop signal instead of a kill. It may save its data before an upgrade.
    let passesStopSignals: Bool

    /// The options with which every daemon starts.
    static let standard = SupervisionOptions(
        savesEachChange: true,
        killsUnresponsiveNodes: true,
        probeWaitsForIdle: true,
        restartsInTurn: true,
        passesStopSignals: false
    )

    /// The options of a temporary copy from its first reset on. A hunt resets its copy before each life, lives have to
    /// be short, and the hunt's own faults make nodes late and silent.
    static let hunt = SupervisionOptions(
        savesEachChange: false,
        killsUnresponsiveNodes: false,
        probeWaitsForIdle: false,
        restartsInTurn: false,
        passesStopSignals: true
    )
}
