import ClusterConfig
import ClusterFiles
import ControlAPI
import DaemonNetwork
import Posix
import Supervision
import Transport
import WireModel

/// Makes each node's driver, holds what the drivers share, and passes on the events that only one kind of them needs.
package final class Drivers {
    let nodes: NodeRegistry
    let mesh: MeshTracker
    let network: Network
    let messages: MessageLog
    let events: EventLog
    package let transport: Transport
    /// Identifies the cluster on this machine. It is the inode of its directory, so it outlasts a move and a daemon.
    let clusterID: String
    /// Nil unless the plan has programs whose pools are read from their files.
    let pools: ProgramPools?
    /// The control socket, as seen from the folder of a node.
    package var socketPath: String
    /// How many requests were submitted to nodes that speak Maelstrom's protocol.
    var pipedRequests = 0
    private(set) var reporting: [NodeName: ReportingNode] = [:]
    private var observed: [NodeName: ObservedNode] = [:]
    private var piped: [NodeName: PipedNode] = [:]
    private var pipeTraffic = PipeTraffic()
    private let maelstrom: MaelstromPlan?
    private let transactionLoop: TransactionLoop

    init(_ parts: SharedParts, _ transport: Transport) throws(SystemCallError) {
        nodes = parts.nodes
        mesh = parts.mesh
        network = parts.network
        messages = parts.messages
        events = parts.events
        self.transport = transport
        let directory = try FileInfo(at: parts.layout.directory).identity
        clusterID = "\(directory.device)-\(directory.inode)"
        maelstrom = parts.plan.maelstrom
        pools = parts.plan.observesLinks && maelstrom == nil ? try ProgramPools(loop: parts.loop) : nil
        socketPath = SocketPlace(parts.layout).pathInNodes
        transactionLoop = TransactionLoop(parts.layout, parts.events, canBeChecked: parts.plan.roles.isEmpty)
    }

    func make(for node: Node) -> any NodeDriver {
        forget(node.name)
        func entered<Driver: NodeDriver>(_ driver: Driver, in drivers: inout [NodeName: Driver]) -> Driver {
            drivers[node.name] = driver
            return driver
        }
        return switch node.settings.driver {
        case .reporting: entered(ReportingNode(node, self), in: &reporting)
        case .observed: entered(ObservedNode(node, self), in: &observed)
        case .piped(let plan): entered(PipedNode(node, plan, self), in: &piped)
        }
    }

    func forget(_ name: NodeName) {
        reporting[name] = nil
        observed[name] = nil
        piped[name] = nil
    }

    func accept(link connection: Connection, from pid: Int32) {
        connection.owner = NodeLink(connection, from: pid, self)
    }

    func notice(_ event: NetworkEvent) {
        switch event {
        case .listening(let node): observed[node]?.probe?.retrySoon()
        case .refusedDial(let node, let address, let peer): observed[node]?.refusedDial(at: address, from: peer)
        case .messages(let batch): DaemonLog.noting { try batch.withUnsafeBytes(notifyPools) }
        case .loop(let senders, let isInherited):
            // A daemon that has inherited the loop has seen only spoilt pools.
            transactionLoop.reported(
                senders: senders,
                pools: isInherited ? [:] : observed.compactMapValues(\.earlierPool)
            )
        case .pipes(.carried(let traffic)): pipeTraffic = traffic
        case .pipes(let report): for driver in piped.values { driver.received(report) }
        case .wireExited:
            for driver in piped.values { driver.pipesClosed() }
            transactionLoop.reported(senders: [], pools: [:])
        case .link, .answered, .warning, .hint, .lostCalls: break
        }
    }

    /// Tells the pools whose files are still empty that transactions have arrived.
    private func notifyPools(of batch: UnsafeRawBufferPointer) throws(DamagedMessageBatch) {
        let unproven = observed.compactMap { name, driver in driver.pool.flatMap { $0.isUnproven ? (name, $0) : nil } }
        if unproven.isEmpty { return }
        var reader = MessageBatchReader(batch)
        while let entry = try reader.next() {
            guard !entry.header.isLost, entry.type.elementsEqual("TRANSACTION".utf8),
                let (_, pool) = unproven.first(where: { entry.to.elementsEqual($0.0.text.utf8) })
            else { continue }
            pool.transactionReceived(
                after: .microseconds(entry.header.delayMicroseconds + entry.header.latencyMicroseconds)
            )
        }
    }

    func describe(in status: inout ClusterStatus) {
        status.notes += transactionLoop.notes(failed: nodes.all.filter { $0.state == .failed }.map(\.name))
        guard let maelstrom else { return }
        status.sample = maelstrom.workload.sample(pipedRequests + 1)
        status.pipeTraffic = pipeTraffic
        // The protocol cannot tell a running node that `add` or `remove` has changed the cluster.
        let members = nodes.all.map(\.name)
        if piped.values.contains(where: { $0.members ?? members != members }) {
            status.notes.append(
                Advice.restartServers(among: nodes.all).offered(
                    "nodes were added or removed, but some nodes still have the old list of nodes "
                        + "(`node_ids` in Maelstrom's init message)\n"
                        + "Restart them to give them the new list"
                )
            )
        }
    }
}
