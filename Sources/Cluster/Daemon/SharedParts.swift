import ClusterConfig
import ClusterFiles
import ControlAPI
import DaemonNetwork
import EventLoop
import WireCalls

/// The parts that exist before the platform and the store. An initialiser takes those that it uses, and drops the rest.
struct SharedParts {
    let applied: AppliedConfiguration
    let layout: Layout
    let loop: EventLoop
    /// Nil unless the cluster ends with the command that made it. Then nothing has to survive a power cut.
    let copy: TemporaryCopy?
    let events: EventLog
    let messages: MessageLog
    let activity: ClusterActivity
    let waiters: Waiters
    let nodes = NodeRegistry()
    let network: Network
    let mesh: MeshTracker
    let pools: PoolCensus
    let syncs: Syncs

    /// - Parameter mayStart: false if the daemon only stops the nodes of an earlier one.
    init(
        _ plan: ClusterPlan,
        _ layout: Layout,
        _ loop: EventLoop,
        environment: [String: String] = [:],
        mayStart: Bool = true,
        copy: TemporaryCopy? = nil,
        gateways: HostBlock? = nil
    ) {
        applied = AppliedConfiguration(LoadedConfiguration(plan, environment: environment))
        self.layout = layout
        self.loop = loop
        self.copy = copy
        let cursors = LastCursors(in: layout)
        events = EventLog(layout.eventsPath, after: cursors.event) { [nodes] in nodes.labels }
        messages = MessageLog(loop, after: cursors.message)
        messages.isFedOnDemand = !plan.observesLinks
        activity = ClusterActivity(mayStart ? .running : .onlyStopping)
        waiters = Waiters(loop)
        let ownLoopback = copy.flatMap { Loopback.Copy(in: $0.enclosure, directory: layout.directory) }
        network = Network(
            plan,
            layout,
            Loopback(
                hosts: plan.separateHosts,
                copy: ownLoopback,
                gateways: gateways,
                seal: copy?.enclosure.seal
            ),
            loop
        )
        mesh = MeshTracker(Mesh(plan), nodes, network, waiters)
        pools = PoolCensus(layout, nodes, mesh)
        syncs = Syncs(nodes, network, waiters)
        // `run` sees in the status whether this has worked.
        if copy?.enclosure.hasClient == true { DaemonLog.noting(network.admitClient) }
        network.allowsSlowDisks = !isHuntCopy
        nodes.options.warnsOfKills = !isHuntCopy
        followFiles(plan.allowsPowerCuts)
    }

    var plan: ClusterPlan { applied.current.plan }

    /// Whether the cluster is a temporary copy for `hunt` or `check`, which reset it again and again.
    var isHuntCopy: Bool { copy?.root.isForRun == false }

    /// Forgets what the nodes have not synchronised, and decides whether to follow the files of new processes.
    func followFiles(_ follows: Bool) {
        network.followFiles(within: follows ? copy?.root.path ?? layout.directory : nil)
    }
}
