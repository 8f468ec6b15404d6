import ClusterConfig
import ControlAPI
import EventLoop
import Supervision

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

    init(_ settings: NodeSettings, _ loop: EventLoop) {
        self.settings = settings
        disk = NodeDisk(loop)
    }

    var name: String { settings.name }
}

/// The input of the network, which all its parts read: the nodes, and the faults between them.
final class Endpoints {
    private var byName: [String: Endpoint] = [:]
    var faults = Faults()

    /// Ordered by number.
    private(set) var all: [Endpoint] = []

    subscript(name: String) -> Endpoint? {
        get { byName[name] }
        set {
            if let old = exchange(&byName[name], with: newValue) { all.removeAll { $0 === old } }
            guard let newValue else { return }
            all.insert(
                newValue,
                at: all.lastIndex { $0.settings.number < newValue.settings.number }.map { $0 + 1 } ?? 0
            )
        }
    }
}
