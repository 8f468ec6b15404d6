import ClusterConfig
import ControlAPI
import JSON

/// What the wire process has reported about the nodes that speak Maelstrom's protocol.
final class PipedNodes {
    /// A process whose standard input and output the wire process holds.
    struct Process {
        /// The numbers of the nodes that its `init` has named.
        let members: [Int]
        var isReady = false
    }

    private unowned let cluster: Cluster
    let plan: MaelstromPlan
    /// By pid. A new daemon learns of them before it adopts the nodes.
    var processes: [Int32: Process] = [:]
    var traffic = PipeTraffic()
    /// How many requests were submitted.
    var submissions = 0

    init(_ plan: MaelstromPlan, _ cluster: Cluster) {
        (self.plan, self.cluster) = (plan, cluster)
    }

    var sample: JSONValue { plan.workload.sample(submissions + 1) }

    /// What `status` says if `add` or `remove` has changed the cluster, of which the protocol cannot tell a running node.
    var notes: [String] {
        let members = cluster.nodes.map(\.number)
        guard processes.values.contains(where: { $0.members != members }) else { return [] }
        return ["some nodes have an outdated list of node_ids; update it with: supervisor restart all"]
    }

    func reported(_ process: Process, of pid: Int) {
        let (pid, isKnown) = (Int32(clamping: pid), cluster.wire.hasTakenOver)
        // The report may have crossed the exit of the process.
        guard isKnown || processes[pid] != nil else { return }
        processes[pid] = process
        if process.isReady { driver(of: pid)?.becameReady() }
    }

    func reported(_ mistake: ClusterEvent.Mistake, of pid: Int, isCertain: Bool) {
        driver(of: Int32(clamping: pid))?.made(mistake, isCertain: isCertain)
    }

    private func driver(of pid: Int32) -> PipedNode? {
        cluster.nodes.first { $0.process?.pid == pid }?.driver as? PipedNode
    }
}
