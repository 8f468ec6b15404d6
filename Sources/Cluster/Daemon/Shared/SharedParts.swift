import ClusterConfig
import ClusterFiles
import DaemonNetwork
import EventLoop
import NodeDisk
import Planning
import WireCalls

/// The parts that exist before the platform and the store. An initialiser takes those that it uses, and drops the rest.
package struct SharedParts {
    package let applied: AppliedConfiguration
    package let layout: Layout
    package let loop: EventLoop
    /// Deletes a temporary cluster when its command exits; nil for other clusters. A temporary cluster need not survive
    /// a power cut.
    package let copy: CopyCleaner?
    package let events: EventLog
    package let messages: MessageLog
    package let activity: ClusterActivity
    package let waiters: Waiters
    package let nodes = NodeRegistry()
    package let network: Network
    package let mesh: MeshTracker
    package let pools: PoolCensus
    package let syncs: Syncs

    /// - Parameter mayStart: false if the daemon only stops the nodes of an earlier one.
    package init(
        _ plan: ClusterPlan,
        _ layout: Layout,
        _ loop: EventLoop,
        environment: [String: String] = [:],
        mayStart: Bool = true,
        copy: CopyCleaner? = nil,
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

    package var plan: ClusterPlan { applied.current.plan }

    /// Whether the cluster is a temporary copy for `hunt` or `check`, which reset it again and again.
    package var isHuntCopy: Bool { copy?.root.isForRun == false }

    /// Forgets what the nodes have not synchronised, and decides whether to follow the files of new processes.
    func followFiles(_ follows: Bool) {
        network.followFiles(within: follows ? copy?.root.path ?? layout.directory : nil)
    }
}
