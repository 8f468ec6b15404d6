import Basics
import ClusterConfig
import ClusterFiles
import ControlAPI
import DaemonNetwork
import Posix
import Supervision

/// Adding runs `up` and `add`. It starts stopped nodes and creates new ones. With `--update`, it also restarts the nodes
/// that are out of date.
final class Adding {
    private let update: Update
    private let layout: Layout
    private let nodes: NodeRegistry
    private let network: Network
    private let mode: Mode
    private let events: EventLog
    private let waiters: Waiters
    private let hooks: Hooks
    private var store: any NodeStore { update.store }
    private var saver: StateSaver { update.saver }
    private var comparer: Comparer { update.comparer }
    /// The nodes that were removed because their folders were deleted.
    private var deleted: [Reconciler.Seat] = []

    init(_ parts: SharedParts, _ update: Update, _ hooks: Hooks) {
        layout = parts.layout
        nodes = parts.nodes
        network = parts.network
        mode = parts.mode
        events = parts.events
        waiters = parts.waiters
        self.update = update
        self.hooks = hooks
    }

    /// - Parameters:
    ///   - updates: whether existing nodes are brought up to date, running or not.
    ///   - done: gets the nodes that are being started, and the paths that were skipped.
    func begin(_ request: AddNodes, updates: Bool, done: @escaping (Result<NodeNames, APIError>) -> Void) {
        removeIfFolderIsLost(nodes.all)
        let areGone = { [unowned self] in !nodes.all.contains { isDeleted($0) } }
        guard areGone() else { return waiters.once(areGone) { self.begin(request, updates: updates, done: done) } }
        done(Result { () throws(APIError) in try perform(request, updates: updates) })
    }

    /// Removes the nodes whose folders were deleted, so that nothing keeps a port without a folder.
    func removeIfFolderIsLost(_ candidates: [Node]) {
        DaemonLog.noting {
            for node in candidates where !isDeleted(node) {
                guard try store.isLost(node.stored, inUseBy: node.process?.pid) else { continue }
                deleted.append((node.number, node.planned.role))
                let message = "\(node.name): its folder was deleted; `supervisor up` makes it again"
                events.record(.nodeState, node: node.name, message: message)
                // The removal must not delete a new folder that has taken the name meanwhile.
                node.keepsFolder = true
                node.remove()
            }
        }
    }

    private func isDeleted(_ node: Node) -> Bool { deleted.contains { $0.number == node.number } }

    private func perform(_ request: AddNodes, updates: Bool) throws(APIError) -> NodeNames {
        try mode.check(.addNodes)
        try network.requireForNodes()
        let covered = nodes.all.filter { $0.isCovered(by: request.amount, updates: updates) }
        let (latest, obstacle) = try configuration(for: request, covering: covered, updates: updates)
        let folders = try store.survey(besides: Set(nodes.all.map(\.number)), by: latest.plan)
        var drifts = obstacle == nil ? try comparer.compare(covered, with: latest) : []
        if updates { try update.requirePrograms(of: drifts) }
        var changes = try reconcile(request, latest, folders, drifts, updates: updates)
        let founders = changes.create.map(\.settings).filter {
            $0.role.map { nodes.members(ofRole: $0.name).isEmpty } == true
        }
        if !founders.isEmpty, !drifts.isEmpty {
            // Compares again with the new roles' nodes, because the lists of those roles were empty the first time.
            drifts = try comparer.compare(covered, with: latest, joinedBy: founders)
            changes = try reconcile(request, latest, folders, drifts, updates: updates)
        }
        // Nodes that have failed would only fail again with their old settings.
        if let obstacle, !changes.create.isEmpty || nodes.all.allSatisfy({ $0.state == .failed }) { throw obstacle }
        try update.platform.check(changes, in: latest, isInUse: nodes.hasRunNodes)

        let chosen = changes.start.union(changes.restart)
        let waiting = nodes.all.filter { chosen.contains($0.number) }
        let isAlone = covered.count == nodes.all.count
        let new = try create(changes, from: latest)
        deleted.removeAll { seat in new.contains { $0.number == seat.number } }
        let renewed = drifts.filter { chosen.contains($0.node.number) || !$0.reasons.isEmpty }.map(\.node)
        for node in waiting + renewed { node.renewal = Node.Renewal() }
        if obstacle == nil {
            let others = drifts.filter { !chosen.contains($0.node.number) }
            if updates { try update.spareFiles(of: others.filter(\.reasons.isEmpty)) }
            // The files are compared again, because their lists have to name the new nodes too.
            let inPlace = zip(new, changes.create).filter { $1.source != .template }.map(\.0)
            let final = try comparer.compare(renewed + inPlace, with: latest, inDetail: true)
            try update.renew(final, from: latest, isRequested: updates)
            // Without --update, nothing changes for nodes that run.
            if updates || isAlone || latest.keys(differingFrom: update.applied.current).isEmpty {
                update.apply(latest, to: others, startsNodes: !updates || !(waiting + new).isEmpty)
            }
        } else {
            try update.keepSettings(of: waiting)
        }
        let held = waiting.filter { changes.restart.contains($0.number) && $0.holdForStop() }
        // Earlier roles start first, so that later ones find them starting and wait.
        for node in (waiting + new).sorted(on: \.planned.prerequisites.count) {
            if changes.restart.contains(node.number) { node.restart() } else { node.start() }
        }
        update.gate.awaitExits(of: held)
        hooks.retry()
        saver.saveChanges()
        return NodeNames(
            (waiting + new).map(\.name),
            skipped: changes.skipped.map { layout.nodePath(NodeName.name(of: $0)) },
            takenBack: changes.create.filter { if case .kept = $0.source { true } else { false } }.map(\.settings.name),
            restarted: changes.restart.sorted().map(NodeName.name)
        )
    }

    /// Returns what the files say. If that cannot be applied, returns what is in force, and the reason.
    private func configuration(for request: AddNodes, covering covered: [Node], updates: Bool) throws(APIError) -> (
        Configuration, obstacle: APIError?
    ) {
        do {
            let latest = try comparer.read(in: request.environment, isExact: updates)
            try comparer.check(latest, for: covered)
            return (latest, nil)
        } catch {
            if updates { throw error }
            return (update.applied.current, error)
        }
    }

    private func reconcile(
        _ request: AddNodes,
        _ latest: Configuration,
        _ folders: FolderSurvey,
        _ drifts: [Drift],
        updates: Bool
    ) throws(APIError) -> Changes {
        let wanted = Dictionary(uniqueKeysWithValues: drifts.map { ($0.node.number, $0.wanted) })
        let present = nodes.all.map { (wanted[$0.number] ?? $0.planned, $0.state, $0.membership) }
        var reconciler = Reconciler(
            plan: latest.plan,
            layout: layout,
            nodes: present,
            folders: folders,
            deleted: deleted
        )
        reconciler.applied = update.applied.current.plan
        // A node that has not spawned yet will start with the new settings anyway.
        for drift in drifts
        where updates && !drift.reasons.isEmpty && (drift.node.hasProcess || drift.node.state != .starting) {
            reconciler.outOfDate[drift.node.number] = drift.node.settings
        }
        var changes = try reconciler.changes(for: request)
        let page = update.applied.current.plan.pagePort
        if let page, page != latest.plan.pagePort, drifts.count == nodes.all.count { changes.vacated.insert(page) }
        return changes
    }

    /// Adds the new nodes to the cluster: all of them, or none.
    private func create(_ changes: Changes, from configuration: Configuration) throws(APIError) -> [Node] {
        var new: [Node] = []
        if changes.create.isEmpty { return new }
        do throws(APIError) {
            try store.create(changes, by: configuration.plan) { folders throws(SystemCallError) in
                for (stored, added) in folders {
                    let node = nodes.add(stored, from: configuration)
                    node.renewal = Node.Renewal(reasons: added, updated: added)
                    new.append(node)
                }
                try saver.saveNow()
            }
        } catch {
            nodes.forget(new)
            throw error
        }
        for node in new {
            events.record(.nodeAdded, node: node.name, message: "\(node.name): created", state: .created)
        }
        return new
    }
}

extension Node {
    /// Whether the request may change this node's settings. A paused node keeps them, because stopping it would resume it.
    fileprivate func isCovered(by amount: AddNodes.Amount, updates: Bool) -> Bool {
        if case .more = amount { return false }
        return switch state {
        case .created, .stopped, .failed, .backoff, .stopping: true
        case .starting, .ready, .unready: updates
        case .paused: false
        }
    }
}
