import Basics
import ControlAPI
import WireModel

// A program of the user's own applies no faults and reports no messages. So the kernel suspends each of its calls of
// `connect`, and the daemon leads connections between nodes through the wire process, which does both.
//
//     WireSupervisor     starts the wire process or takes it over, and restarts it; WireHandle talks to it
//     InterceptedNodes   spawns nodes with the filter on their system calls, and has a NodeCalls for each
//     NodeCalls          receives the suspended calls of one node, and passes each `connect` to the Connector
//     Connector          refuses, holds or relays one connection, as the pure ConnectRules decide
//     WireReports        passes each report of the wire process to the part that needs it
//     RelayedLinks       turns relayed connections into the links of the mesh; LinkHistory explains lost ones
//     WireRecovery       repairs what has happened while no daemon ran
//
// docs/internals/wire.md explains the mechanism.

/// Owns the parts that intercept connections, and tells them of changes that concern more than one.
final class Interception {
    private unowned let cluster: Cluster
    let nodes: InterceptedNodes
    let connector: Connector
    let links: RelayedLinks
    let traps: TrapRequests
    let transactionLoop: TransactionLoop

    init(_ cluster: Cluster) {
        self.cluster = cluster
        nodes = InterceptedNodes(cluster)
        links = RelayedLinks(cluster)
        connector = Connector(cluster, links)
        traps = TrapRequests(cluster.wire.process)
        transactionLoop = TransactionLoop(cluster)
    }

    /// What `status` says about connections that are not observed, and about mistakes that the observed ones show.
    var notes: [String] { cluster.wire.notes + nodes.notes + transactionLoop.notes + links.notes }

    /// Updates the links and the held connections of a node whose state may have changed.
    func stateChanged(of node: Node) {
        guard cluster.wire.isActive else { return }
        links.changed(node)
        switch node.lifecycle.state {
        case .starting, .unready, .paused: break
        // On a busy machine, `listen` may take longer than the attempts that follow the call.
        case .ready: connector.retryHeldConnections(to: node.name)
        case .created, .stopping, .stopped, .backoff, .failed: connector.cancelHeldConnections(to: node.name)
        }
    }

    /// Sends the cluster's faults to the wire process, and ends the attempts to connect that hang on a healed link, so
    /// that the programs dial again.
    func applyFaults() {
        links.faultsChanged()
        cluster.wire.process.send(.faults(cluster.faults))
        let healed = connector.hanging.removeHealed(under: cluster.faults)
        for calls in nodes.all {
            if let sockets = healed[calls.node] { calls.endConnections(sockets) }
        }
    }

    /// Closes all connections between nodes, and drops the messages that are delayed or held in them.
    func discardConnections() {
        guard cluster.nodes.count > 1 else { return }
        var apart = Faults()
        DaemonLog.noting { try apart.divide(into: cluster.nodes.map { [$0.name] }) }
        cluster.wire.process.send(.faults(apart))
        cluster.wire.process.send(.faults(cluster.faults))
    }

    /// Forgets the traps, connections and loops that have ended with the wire process.
    func wireExited() {
        traps.releaseAll()
        links.wireExited()
        transactionLoop.reported(senders: [])
    }
}
