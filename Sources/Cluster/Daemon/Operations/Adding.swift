import Basics
import ClusterConfig
import ClusterFiles
import ControlAPI
import DaemonNetwork
import Posix
import Supervision

/// Carries out `up` and `add`: starts existing nodes that are not running, and creates new ones.
final class Adding {
    private let plan: ClusterPlan
    private let layout: Layout
    private let nodes: NodeRegistry
    private let network: Network
    private let mode: Mode
    private let events: EventLog
    private let waiters: Waiters
    private let store: any NodeStore
    private let platform: any Platform
    private let hooks: Hooks
    private let saver: StateSaver
    /// The nodes that were removed because their folders were deleted.
    private var deleted: Set<Int> = []

    init(_ parts: SharedParts, _ store: any NodeStore, _ platform: any Platform, _ hooks: Hooks, _ saver: StateSaver) {
        plan = parts.plan
        layout = parts.layout
        nodes = parts.nodes
        network = parts.network
        mode = parts.mode
        events = parts.events
        waiters = parts.waiters
        self.store = store
        self.platform = platform
        self.hooks = hooks
        self.saver = saver
    }

    /// - Parameters:
    ///   - updates: whether existing nodes get the files that have changed in the template.
    ///   - done: gets the nodes that are being started, and the paths that were skipped.
    func begin(_ request: AddNodes, updates: Bool, done: @escaping (Result<NodeNames, APIError>) -> Void) {
        removeIfFolderIsLost(nodes.all)
        let areGone = { [unowned self] in !nodes.all.contains { deleted.contains($0.number) } }
        guard areGone() else { return waiters.once(areGone) { self.begin(request, updates: updates, done: done) } }
        done(Result { () throws(APIError) in try perform(request, updates: updates) })
    }

    /// Removes the nodes whose folders were deleted, so that nothing keeps a port without a folder.
    func removeIfFolderIsLost(_ candidates: [Node]) {
        DaemonLog.noting {
            for node in candidates where !deleted.contains(node.number) {
                guard try store.isLost(node.stored, inUseBy: node.process?.pid) else { continue }
                deleted.insert(node.number)
                let message = "\(node.name): its folder was deleted; `supervisor up` makes it again"
                events.record(.nodeState, node: node.name, message: message)
                // The removal must not delete a new folder that has taken the name meanwhile.
                node.keepsFolder = true
                node.remove()
            }
        }
    }

    private func perform(_ request: AddNodes, updates: Bool) throws(APIError) -> NodeNames {
        try mode.check(.addNodes)
        try network.requireForNodes()
        let folders = try store.survey(besides: Set(nodes.all.map(\.number)))
        let present = nodes.all.map { ($0.planned, $0.state, $0.membership) }
        let changes = try Reconciler(plan: plan, layout: layout, nodes: present, folders: folders, deleted: deleted)
            .changes(for: request)
        try platform.check(changes, isInUse: nodes.hasRunNodes)
        let waiting = nodes.all.filter { changes.start.contains($0.number) }
        let new = try create(changes, isPrivate: !request.isPublic)
        deleted.subtract(new.map(\.number))
        for node in waiting { node.templateChanges = ([], []) }
        let inPlace = zip(new, changes.create).filter { $1.source != .template }.map(\.0)
        try Update(plan: plan, nodes: nodes, store: store, events: events).compare(waiting + inPlace, copying: updates)
        for node in waiting + new { node.start() }
        hooks.retry()
        saver.saveChanges()
        let takenBack = changes.create.filter { if case .kept = $0.source { true } else { false } }.map(\.settings.name)
        let skipped = changes.skipped.map { layout.nodePath(NodeName.name(of: $0)) }
        return NodeNames((waiting + new).map(\.name), skipped: skipped, takenBack: takenBack)
    }

    /// Adds the new nodes to the cluster: all of them, or none.
    private func create(_ changes: Changes, isPrivate: Bool) throws(APIError) -> [Node] {
        var new: [Node] = []
        if changes.create.isEmpty { return new }
        do throws(APIError) {
            try store.create(changes) { folders throws(SystemCallError) in
                for (stored, added) in folders {
                    let node = nodes.add(stored, isPrivateByRequest: isPrivate)
                    node.templateChanges.updated = added
                    new.append(node)
                }
                try saver.saveNow()
            }
        } catch {
            for node in new { nodes.forget(node) }
            throw error
        }
        for node in new {
            events.record(.nodeAdded, node: node.name, message: "\(node.name): created", state: .created)
        }
        return new
    }
}
