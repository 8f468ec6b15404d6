import ClusterConfig
import ControlAPI
import EventLoop
import Supervision
import WireCalls
import WireModel

/// What the network knows of a node.
final class Endpoint {
    var settings: NodeSettings
    var state = NodeState.created
    /// The node's first process, until its group is empty.
    var pid: Int32?
    let disk: NodeDisk
    /// Whether the latest process has asked for io_uring, which the wire refuses.
    var wasRefusedRing = false
    /// The port that the latest process has not got, unless it has got one since.
    var refusedPort: RefusedPort?
    /// What the node has spoken with other nodes over TCP, in any of its processes.
    var protocols: Set<StreamProtocol> = []
    var hasExchangedDatagrams = false

    init(_ settings: NodeSettings, _ loop: EventLoop) {
        self.settings = settings
        disk = NodeDisk(loop)
    }

    var name: NodeName { settings.name }
}

/// The input of the network, which all its parts read: the nodes, and the faults between them.
final class Endpoints {
    private var byName: [NodeName: Endpoint] = [:]
    var faults = Faults() {
        didSet { slowedSenders = faults.slowedSenders }
    }
    private(set) var slowedSenders: Set<NodeName> = []

    /// Ordered by number.
    private(set) var all: [Endpoint] = []

    /// Returns how long a SYN and its answer take; nil if the link swallows them.
    ///
    /// Handshakes ignore total loss in only one direction. Otherwise a one-way fault would block both.
    func roundTrip(of dial: Dial) -> Duration? {
        if dial.from == dial.to { return .zero }
        let (from, to) = (dial.from, dial.to)
        let ways = [faults.impairment(from: from, to: to), faults.impairment(from: to, to: from)]
        if faults.cut(from, to) == .silent || ways.allSatisfy({ $0.loss == 1 && $0.retransmits }) { return nil }
        let delay = ways.reduce(0) { $0 + $1.delayMilliseconds }
        guard let one = byName[from], let other = byName[to] else { return .milliseconds(delay) }
        return one.settings.place.roundTrip(to: other.settings.place) + .milliseconds(delay)
    }

    subscript(name: NodeName) -> Endpoint? {
        get { byName[name] }
        set {
            if let old = exchange(&byName[name], with: newValue) { all.removeAll { $0 === old } }
            guard let newValue else { return }
            all.insert(
                newValue,
                at: all.lastIndex { $0.settings.name < newValue.settings.name }.map { $0 + 1 } ?? 0
            )
        }
    }
}
