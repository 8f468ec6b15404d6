import Basics
import ControlAPI
import EventLoop
import Posix
import Supervision

/// Finds the links and messages between programs that do not report them.
///
/// A node's report and an observation of the same link could disagree while links come and go. So if any node is observed,
/// this class finds the links of all nodes. It uses the wire, or the kernel's table where there is no wire.
final class MeshObserver {
    /// How long programs that are ready may take to make their first link, before they seem to make none.
    private static let timeout: Duration = .seconds(2)

    private unowned let cluster: Cluster
    let drivers: any DriverGroup
    private lazy var table = KernelLinks(cluster, self)
    private var kernel: KernelLinks? { cluster.wire.isActive ? nil : table }
    private lazy var quietTimer = DeadlineTimer(cluster.loop) { [unowned self] in isQuiet = true }
    private var readyCount = 0
    /// Whether any two nodes have ever been linked; some programs make no links.
    private(set) var isMesh = false
    /// Whether the wait for the first link has timed out.
    var isQuiet = false { didSet { cluster.meshChanged() } }
    var isLinkless: Bool { isQuiet && !isMesh }

    /// Returns nil if every node reports its own links and messages.
    init?(_ cluster: Cluster) throws(SystemCallError) {
        let plan = cluster.setup.plan
        guard plan.runsOwnPrograms || plan.observesConnections, !plan.worker.reports else { return nil }
        self.cluster = cluster
        if let maelstrom = plan.maelstrom {
            drivers = PipedNodes(maelstrom, cluster)
        } else {
            drivers = try ObservedNodes(cluster.loop)
        }
        cluster.messages.isFedOnDemand = false
    }

    /// Returns nil for a node that reports itself.
    func makeDriver(for node: Node) -> (any NodeDriver)? { drivers.makeDriver(for: node, self) }

    subscript(name: String) -> ObservedNode? { cluster.node(name)?.driver as? ObservedNode }

    // MARK: Links

    /// Returns a node's peers; nil while they are unknown, or if no node has made a link.
    func peers(of node: Node) -> [String]? {
        isMesh && node.process != nil ? cluster.formation.peers(of: node.name) : nil
    }

    func linkChanged(from: String, to: String, isOpen: Bool) {
        isMesh = true
        if isOpen {
            cluster.formation.linkOpened(from: from, to: to)
        } else {
            cluster.formation.linkClosed(from: from, to: to)
        }
        cluster.meshChanged()
    }

    func found(_ links: [String: Set<String>]) {
        isMesh = isMesh || links.values.contains { !$0.isEmpty }
        for (node, peers) in links { cluster.formation.peersReported(by: node, peers) }
        cluster.meshChanged()
    }

    /// The state of a node may have changed.
    func nodesChanged() {
        guard readyCount != cluster.formation.readyCount else { return }
        readyCount = cluster.formation.readyCount
        checkLinksSoon()
        if kernel == nil, !isMesh, !quietTimer.isSet, readyCount > 1 { quietTimer.set(after: Self.timeout) }
    }

    func checkLinksSoon() { kernel?.changed() }
    func refresh() { kernel?.refresh() }

    // MARK: Messages

    /// Records messages from the wire, and tells pools whose files are still empty that transactions have arrived.
    func record(messages batch: UnsafeRawBufferPointer) throws(DamagedMessageBatch) {
        try cluster.messages.append(batch)
        let unproven = cluster.nodes.filter { ($0.driver as? ObservedNode)?.pool?.isUnproven == true }.map(\.name)
        if unproven.isEmpty { return }
        var reader = MessageBatchReader(batch)
        while let entry = try reader.next() {
            guard !entry.header.isLost, entry.type.elementsEqual("TRANSACTION".utf8),
                let receiver = unproven.first(where: { entry.to.elementsEqual($0.utf8) })
            else { continue }
            let microseconds = entry.header.delayMicroseconds + entry.header.latencyMicroseconds
            self[receiver]?.pool?.transactionReceived(after: .microseconds(microseconds))
        }
    }
}
