import Basics
import ClusterConfig
import ControlAPI
import Posix
import Supervision
import WireCalls
import WireModel

// A program of the user's own applies no faults and reports no messages. So the kernel suspends its calls on sockets, and
// the daemon leads connections and datagrams between nodes through the wire process, which does both.
//
//     WireSupervisor     starts the wire process or takes it over, and restarts it; WireHandle talks to it
//     InterceptedNodes   spawns nodes with the filter on their system calls, and has a NodeCalls for each
//     NodeCalls          receives the suspended calls of one node; the target WireCalls answers them, with an AddressBook
//     Connector          refuses, holds or relays one connection, as the pure ConnectRules decide
//     GuardedDials       leads a connection through NATs and firewalls
//     WireReports        passes each report of the wire process to the part that needs it
//     RelayedLinks       turns connections and datagrams into the links of the mesh; LinkHistory explains lost ones
//     LatenessHistory    tells whether this machine keeps the network's times
//     OpenSockets        tells where a node listens now
//     WireRecovery       repairs what has happened while no daemon ran
//
// docs/internals/wire.md explains the mechanism.

/// Owns the parts that intercept connections, and tells them of changes that concern more than one.
final class Interception {
    private unowned let cluster: Cluster
    let book: AddressBook
    let nodes: InterceptedNodes
    let connector: Connector
    let guardedDials: GuardedDials
    let links: RelayedLinks
    let traps: TrapRequests
    let transactionLoop: TransactionLoop
    var contacts = FaultContacts()
    var lateness = LatenessHistory()

    init(_ cluster: Cluster) {
        self.cluster = cluster
        book = AddressBook(cluster.loopback)
        nodes = InterceptedNodes(cluster)
        links = RelayedLinks(cluster)
        connector = Connector(cluster, links, book)
        guardedDials = GuardedDials(cluster, book)
        traps = TrapRequests(cluster.wire.process)
        transactionLoop = TransactionLoop(cluster)
        book.changed = { [unowned cluster, unowned guardedDials] change in
            guardedDials.tables.apply(change)
            cluster.wire.share(change)
        }
    }

    /// Whether the calls of new processes are intercepted. Addresses are translated even without a wire process.
    var isActive: Bool { cluster.wire.isActive && cluster.setup.plan.observesConnections || !book.loopback.isPlain }

    /// Whether anybody asks the address book. A cluster of built-in nodes leaves it empty.
    private var keepsBook: Bool { cluster.wire.isNeeded || !book.loopback.isPlain }

    /// The traffic between nodes that is known to pass all faults, a sentence each.
    var unreached: [String] { nodes.notes + cluster.wire.unreached + book.remarks.filter(\.limitsFaults).map(\.text) }

    /// What else programs meet under the supervisor that they would not meet without it.
    var caveats: [String] { book.remarks.filter { !$0.limitsFaults }.map(\.text) + links.overflows }

    /// What `status` says about traffic that is not observed, and about mistakes that the observed traffic shows.
    var notes: [String] {
        cluster.wire.notes + cluster.wire.unguarded + unreached + caveats + networkNotes + transactionLoop.notes
            + links.notes
    }

    private var networkNotes: [String] { lateness.notes(now: cluster.loop.now) + links.fullUplinks }

    func added(_ node: Node) {
        guard keepsBook else { return }
        book.record(.added(node: node.number, ports: node.settings.listeningPorts))
        let place = node.settings.place
        if place != book.places[node.number] ?? NetworkPlace() { book.record(.placed(node: node.number, place)) }
    }

    func exited(_ node: Node) {
        if keepsBook { book.record(.exited(node: node.number)) }
    }

    func removed(_ node: Node) {
        if keepsBook { book.record(.removed(node: node.number)) }
    }

    /// Updates the links and the held connections of a node whose state may have changed.
    func stateChanged(of node: Node) {
        guard cluster.wire.isActive else { return }
        links.changed(node)
        switch node.lifecycle.state {
        case .starting, .unready, .paused: break
        // On a busy machine, `listen` may take longer than the attempts that follow the call.
        case .ready:
            connector.retryHeldConnections(to: node.name)
            if book.sockets(of: node.number).isEmpty { remarkIf32Bit(node) }
        case .created, .stopping, .stopped, .backoff, .failed: connector.cancelHeldConnections(to: node.name)
        }
    }

    /// Tells the user of a program whose calls pass the filter, which knows only those of 64-bit programs.
    private func remarkIf32Bit(_ node: Node) {
        guard let pid = node.process?.pid, ProcessTree.members(under: pid).contains(where: ProcessTree.is32Bit) else {
            return
        }
        book.remark(
            "\(node.name) runs a 32-bit program; its traffic is not seen, and faults do not reach it",
            on: [node.number]
        )
    }

    /// Sends the cluster's faults to the wire process, and ends the attempts to connect that hang on a healed link, so
    /// that the programs dial again.
    func applyFaults() {
        links.faultsChanged()
        contacts.faultsChanged()
        cluster.wire.process.send(.faults(cluster.faults))
        let healed = connector.hanging.removeHealed(under: cluster.faults)
        for calls in nodes.all {
            if let sockets = healed[calls.node] { calls.endConnections(sockets) }
        }
    }

    /// Closes all connections between nodes, and drops the messages that are delayed or held in them. NATs and
    /// firewalls forget all flows.
    func discardConnections() {
        for node in book.places.keys where book.isGuarded(node) { book.record(.rebound(node: node)) }
        guard cluster.nodes.count > 1 else { return }
        var apart = Faults()
        DaemonLog.noting { try apart.divide(into: cluster.nodes.map { [$0.name] }) }
        cluster.wire.process.send(.faults(apart))
        cluster.wire.process.send(.faults(cluster.faults))
    }

    /// Forgets the traps, connections and loops that have ended with the wire process, and takes back its calls.
    func wireExited() {
        for calls in nodes.all { calls.takeBackFromWire() }
        traps.releaseAll()
        links.wireExited()
        for id in book.crossings.keys { guardedDials.closed(id) }
        transactionLoop.reported(senders: [])
    }
}
