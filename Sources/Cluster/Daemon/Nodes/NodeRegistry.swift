import ClusterConfig
import ClusterFiles
import ControlAPI
import NodeDisk
import Planning
import Supervision
import WebSocket

/// The nodes of the cluster.
package final class NodeRegistry {
    enum Event {
        case added, removed
    }

    /// Ordered by number.
    package private(set) var all: [Node] = []
    /// The names of the nodes, by name and by address.
    private(set) var names: [String: NodeName] = [:]
    private var knownLabels = NodeLabels()
    private var areLabelsOutdated = false
    /// The options of new nodes.
    var options = SupervisionOptions()
    /// Whether this daemon has started or adopted a process.
    package var hasRunNodes = false
    /// Whether the hook `setup` has succeeded for these nodes.
    var isSetUp = false
    /// Whether the cluster counts as created, even if no node is left; see ``CreationMark``.
    var isCreated = false
    /// Whether the `up` that has created the cluster is the latest request to have started nodes.
    var isBeingCreated = false
    /// The stops and starts that wait for other nodes.
    var pendingSteps = PendingSteps()
    /// The ``Cluster`` sets these two before any node is added.
    var services: Node.Services?
    var report: (Node, Event) -> Void = { _, _ in }

    package subscript(name: NodeName) -> Node? {
        // Numbers begin at 1 and seldom have gaps, so the node is at or shortly before this place.
        all.prefix(name.number).last { $0.name == name }
    }

    /// Returns the node that a request gives as `node-3` or `3`.
    package subscript(typed word: String) -> Node? { NodeName(typed: word).flatMap { self[$0] } }

    var wanted: [NodeSettings] { all.map(\.wanted) }
    package var admission: Admission<Node> { Admission(nodes: all, isSetUp: isSetUp, pendingSteps: pendingSteps) }

    package func members(ofRole name: String) -> [Node] { all.filter { $0.wanted.role?.name == name } }

    /// Returns the nodes that this node's placeholders can refer to. Omits other nodes that still wait for the hook
    /// `adding`.
    package func visible(to node: Node) -> [NodeSettings] {
        all.filter { $0 === node || !admission.holdsBack($0) }.map(\.wanted)
    }

    /// The further names of the nodes that have a role.
    var aliases: [NodeName: NodeAliases] {
        Dictionary(uniqueKeysWithValues: all.filter { $0.role != nil }.map { ($0.name, $0.aliases) })
    }

    /// The labels of the nodes. Removed nodes keep theirs for the last events and answers about them.
    package var labels: NodeLabels {
        updateLabels()
        return knownLabels
    }

    /// Notes that a role or a host name may have changed. The labels are chosen again when somebody needs them.
    func aliasesChanged() { areLabelsOutdated = true }

    /// Call this before new nodes are planned, because they may get the names of removed nodes, but other roles.
    package func forgetLabelsOfRemovedNodes() {
        knownLabels = NodeLabels()
        aliasesChanged()
    }

    private func updateLabels() {
        if exchange(&areLabelsOutdated, with: false) { knownLabels.update(from: NodeLabels(aliases)) }
    }

    @discardableResult
    func add(_ stored: StoredNode, from configuration: LoadedConfiguration, past: LifecycleRecord = LifecycleRecord())
        -> Node
    {
        guard let services else { preconditionFailure("the cluster sets the services first") }
        let node = Node(
            stored.settings,
            from: configuration,
            folder: stored.folder,
            past: past,
            options,
            services
        )
        all.insert(node, at: all.firstIndex { $0.name > node.name } ?? all.endIndex)
        name(node)
        report(node, .added)
        return node
    }

    /// Call this when a request after the first `up` starts nodes. The user may have stored data by then, so waiting
    /// `ready` hooks and jobs with `job: once` no longer start automatically.
    func endCreation() {
        guard exchange(&isBeingCreated, with: false) else { return }
        for job in all where job.permit == .newCluster { job.setPermit(nil) }
    }

    /// Enters the node's name and its present address.
    func name(_ node: Node) {
        aliasesChanged()
        names[node.name.text] = node.name
        if node.settings.isPublic, let address = try? WebSocketURL(node.settings.address) {
            names[address.place] = node.name
        }
    }

    func forget(_ nodes: [Node]) {
        if nodes.contains(where: { $0.role != knownLabels.role(of: $0.name) }) { updateLabels() }
        aliasesChanged()
        let gone = Dictionary(uniqueKeysWithValues: nodes.map { ($0.name, $0) })
        all.removeAll { gone[$0.name] === $0 }
        if all.isEmpty { isSetUp = false }
        names = names.filter { gone[$0.value] == nil }
        for node in nodes {
            pendingSteps.forget(node.name)
            report(node, .removed)
        }
    }
}
