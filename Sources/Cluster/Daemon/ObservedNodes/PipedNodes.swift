import ClusterConfig
import ControlAPI
import JSON
import WireModel

/// Makes the drivers of nodes that speak Maelstrom's protocol, and keeps the wire process's reports about their pipes.
final class PipedNodes: DriverGroup {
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
    private var traffic = PipeTraffic()
    /// How many requests were submitted.
    var submissions = 0

    init(_ plan: MaelstromPlan, _ cluster: Cluster) {
        (self.plan, self.cluster) = (plan, cluster)
    }

    var sample: JSONValue { plan.workload.sample(submissions + 1) }

    func makeDriver(for node: Node, _ observer: MeshObserver) -> (any NodeDriver)? {
        PipedNode(node, observer, among: self)
    }

    func describe(in status: inout ClusterStatus) {
        (status.sample, status.pipeTraffic) = (sample, traffic)
        // The protocol cannot tell a running node that `add` or `remove` has changed the cluster.
        let members = cluster.nodes.map(\.number)
        if processes.values.contains(where: { $0.members != members }) {
            status.notes.append("some nodes have an outdated list of node_ids; update it with: supervisor restart all")
        }
    }

    // MARK: The wire process

    func requireWire() throws(APIError) {
        try cluster.wire.requireProcess(since: 5, for: "nodes that speak Maelstrom's protocol")
    }

    func received(_ report: PipeReport) {
        switch report {
        case .piped(let pid, let members, let isReady):
            let pid = Int32(clamping: pid)
            // The report may have crossed the exit of the process.
            guard cluster.wire.hasTakenOver || processes[pid] != nil else { return }
            processes[pid] = Process(members: members, isReady: isReady)
            if isReady { driver(of: pid)?.becameReady() }
        case .mistake(let pid, let problem, let advice, let isCertain):
            driver(of: Int32(clamping: pid))?.made(.init(problem, advice: advice), isCertain: isCertain)
        case .carried(let carried): traffic = carried
        }
    }

    func reset() { cluster.wire.process.send(.forgetPipes) }
    func wireExited() { processes = [:] }

    private func driver(of pid: Int32) -> PipedNode? {
        cluster.nodes.first { $0.process?.pid == pid }?.driver as? PipedNode
    }
}
