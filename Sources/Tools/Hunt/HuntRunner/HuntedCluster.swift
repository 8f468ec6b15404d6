import Basics
import ClusterConfig
import ClusterFiles
import CommandKit
import ControlAPI
import EventLoop
import HuntModel
import Inspect
import Posix
import Transport
import Workload

/// A temporary copy of the user's cluster, which lives one life after the other.
final class HuntedCluster {
    let mesh: TemporaryMesh
    let plan: HuntPlan
    let loop: EventLoop
    let control: ControlQueue
    let client: WorkloadClient
    private let waiter: DaemonWaiter
    private let daemon: DaemonStart
    /// Whether the nodes are known to send datagrams to each other.
    var sendsDatagrams = false
    var nodes: ClosedRange<Int> { 1...mesh.plan.nodes }

    /// Creates the files; nothing runs yet.
    ///
    /// - Parameter first: the hunt's first cluster; nil for that one.
    init(_ setup: HuntSetup, like first: HuntedCluster?, _ transport: Transport, _ signals: SignalWatch) throws(Failure)
    {
        let wholes = try TemporaryMesh.wholePaths(setup.invocation)
        mesh = try TemporaryMesh(
            forHunting: setup.cluster,
            in: setup.layout,
            copyingWhole: wholes,
            asOneOf: setup.clusterCount,
            like: first?.mesh
        )
        plan = setup.plan
        loop = transport.loop
        let console = setup.invocation.console
        waiter = DaemonWaiter(setup.invocation, mesh.layout, signals)
        control = ControlQueue(mesh.layout, waiter, loop)
        let nodes = (1...mesh.plan.nodes).map(mesh.node)
        client = WorkloadClient(
            plan,
            nodes: nodes,
            in: mesh.layout,
            transport,
            enclosure: mesh.enclosure,
            loopback: mesh.loopback
        )
        // Neither Ctrl-C nor --timeout may separate us from a daemon that is just starting or stopping.
        daemon = DaemonStart(mesh.layout, console, DaemonWaiter(mesh.layout, console, until: nil))
    }

    func start() throws(Failure) {
        _ = try daemon.start().addNodes(AddNodes(.upTo(nodes.count)))
    }

    /// Stops the cluster and deletes it.
    func end() throws(Failure) {
        cancel()
        if let running = try daemon.answeringDaemon() { _ = try running.client.shutDown(keep: false) }
        try mesh.delete()
    }

    /// Forgets all unanswered requests.
    func cancel() {
        control.cancel()
        client.cancelAll()
    }

    // MARK: Questions that the daemon answers at once

    func messages(after cursor: Int) throws(Failure) -> [NodeMessage] {
        var messages: [NodeMessage] = []
        var tap = Tap(try EventStream<MessageEvent>(mesh.layout, waiter, after: cursor, follows: false))
        try tap.readAll { if case .message(let message) = $0 { messages.append(message) } }
        return messages
    }

    /// Returns why a node has last crashed, in the words of its program.
    func crash(of node: Int) throws(Failure) -> String? {
        let nodes = try ControlClient(mesh.layout, waiter).status().nodes
        let summary = nodes.first { $0.number == node }?.lastExit?.explanation?.summary
        return summary?.replacing(mesh.layout.directory, with: ".")
    }

    /// Returns the traffic that faults have not reached, and what the programs have met outside the copy.
    func remarks() throws(Failure) -> [String] {
        let status = try ControlClient(mesh.layout, waiter).status()
        return status.unreached + status.caveats + client.remarks
    }

    /// Returns why this machine or configuration does not allow a kind of fault; nil if it does.
    func obstacle(to kind: Fault.Kind) throws(Failure) -> String? {
        if kind.needsWire, mesh.plan.wire == .off { return "`wire: off` in cluster.yaml forbids it" }
        if kind.needsWire, kind != .disk, nodes.count == 1 { return "one node has no links" }
        do {
            let client = try ControlClient(mesh.layout, waiter)
            if kind == .clock {
                try client.request(APICall(.clock, on: "node-1", ["seconds": 1]))
            } else if kind == .disk {
                try client.request(APICall(.disk, on: "node-1", ["delay": 0.001]))
            } else if kind.needsWire {
                _ = try client.setFaults(ActiveFault.network(under: [.slightDelay], nodes: nodes.count))
            }
            return nil
        } catch let error where error.exitCode == .failed {
            return error.message
        }
    }
}
