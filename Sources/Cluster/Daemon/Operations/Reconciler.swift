import Basics
import ClusterConfig
import ClusterFiles
import ControlAPI
import Supervision

/// The files and folders with a node's name that belong to no node of the cluster, by number.
struct FolderSurvey {
    enum Entry {
        /// `remove --keep` has left it.
        case kept(FolderIdentity)
        /// The user has copied it from their node-1.
        case clone
        /// `obstacle` says why it cannot run as a clone.
        case foreign(isUsers: Bool, obstacle: String? = nil)
    }

    var entries: [Int: Entry] = [:]
    /// How the user could run a foreign node-1.
    var advice: String?
}

/// What has to happen so that the cluster has the nodes that a request wants.
struct Changes {
    enum Source: Equatable {
        case template
        case kept(FolderIdentity)
        /// The user's node-1, or a clone of it that they have made.
        case user
    }

    var create: [(settings: NodeSettings, source: Source)] = []
    /// The existing nodes that the request covers, those of them that have no process, and those to start.
    var existing: [NodeSettings] = []
    var idle: [NodeSettings] = []
    var start: Set<Int> = []
    /// The nodes whose processes are replaced, because they are out of date.
    var restart: Set<Int> = []
    /// Those of them that need other ports than before, and the ports that the old processes give up.
    var moving: [NodeSettings] = []
    var vacated: Set<Int> = []
    /// Numbers that are skipped because a foreign file or folder has the node's name.
    var skipped: [Int] = []
    /// All nodes afterwards, by number.
    var all: [NodeSettings] = []

    /// Notes that nodes get new processes with new settings.
    mutating func replace(_ nodes: [(old: NodeSettings, new: NodeSettings)]) {
        restart.formUnion(nodes.map(\.new.number))
        moving += nodes.filter { $0.listeningPorts != $1.listeningPorts }.map(\.new)
        vacated.formUnion(nodes.flatMap(\.old.listeningPorts))
    }
}

/// Compares the nodes that are wanted with those that are there.
struct Reconciler {
    typealias Present = (settings: NodeSettings, state: NodeState, membership: Membership)

    let plan: ClusterPlan
    /// For the paths in messages.
    let layout: Layout
    /// Ordered by number.
    let nodes: [Present]
    let folders: FolderSurvey
    /// The numbers of nodes whose folders were deleted, and that a bare `up` makes again.
    var deleted: Set<Int> = []
    /// The nodes that an update has to renew, with the settings that they have had so far.
    var outOfDate: [Int: NodeSettings] = [:]
    /// Whether `nodes` in cluster.yaml has grown since the daemon last applied it.
    var hasGrown = false

    /// - Throws: if the request has to be refused.
    func changes(for request: AddNodes) throws(APIError) -> Changes {
        var changes = Changes()
        let known = Set(nodes.map(\.settings.number))
        let clones = numbers { if case .clone = $0 { true } else { false } }
        var new: [Int] = []
        if case .more(let count) = request.amount {
            try checkMembers()
            // `add` always creates empty nodes, so it takes no kept folder back.
            let taken = Set(folders.entries.keys).subtracting(clones)
            new = nextFreeNumbers(count: count, taken: known.union(taken))
            changes.skipped = taken.filter { number in new.contains { $0 > number } }.sorted()
        } else {
            var total = request.amount == .present && !hasGrown ? 0 : plan.nodes
            if case .upTo(let wanted) = request.amount {
                total = wanted
            } else if total > 0 {
                new = Array(
                    deleted.union(clones).union(known.isEmpty ? [plan.original].compactMap(\.self) : []).subtracting(
                        known
                    )
                )
            }
            new = (new + nextFreeNumbers(count: max(0, total - known.count - new.count), taken: known.union(new)))
                .sorted()
            try checkWay(for: new)
            choose(&changes, startsStopped: request.amount != .present)
        }
        try checkRange(of: new)
        changes.create = new.map { (plan.node($0, isPrivate: !request.isPublic), source(of: $0)) }
        changes.all = (nodes.map(\.settings) + changes.create.map(\.settings)).sorted(on: \.number)
        if let clash = changes.all.lazy.compactMap({ [all = changes.all] in plan.portClash(of: $0, among: all) }).first
        {
            throw APIError(.configuration, "\(layout.configFile): \(clash)")
        }
        if !new.isEmpty { try checkReach(of: changes.all) }
        return changes
    }

    /// Chooses the existing nodes to start and to restart.
    private func choose(_ changes: inout Changes, startsStopped: Bool) {
        changes.existing = nodes.map(\.settings)
        for (node, state, _) in nodes {
            let earlier = outOfDate[node.number]
            switch state {
            case .starting, .ready, .unready:
                if let earlier { changes.replace([(earlier, node)]) }
            case .stopping:
                if startsStopped { changes.start.insert(node.number) }
                if let earlier { changes.vacated.formUnion(earlier.listeningPorts) }
            case .created, .stopped, .failed, .backoff:
                guard startsStopped || state != .stopped && earlier != nil else { continue }
                changes.idle.append(node)
                changes.start.insert(node.number)
            case .paused: continue
            }
        }
    }

    private func numbers(where matches: (FolderSurvey.Entry) -> Bool) -> Set<Int> {
        Set(folders.entries.filter { matches($0.value) }.keys)
    }

    private func source(of number: Int) -> Changes.Source {
        switch folders.entries[number] {
        case .kept(let folder): .kept(folder)
        case .clone: .user
        case .foreign, nil: number == plan.original ? .user : .template
        }
    }

    /// Checks that the cluster can run the hook `adding`, which needs nodes that are members already.
    private func checkMembers() throws(APIError) {
        guard plan.hooks.commands[.adding] != nil, !nodes.contains(where: { $0.membership == .member }),
            let (node, state, _) = nodes.first(where: { $0.state != .ready })
        else { return }
        throw APIError(
            .conflict,
            "cannot add nodes: \(node.name) is \(state.rawValue), and the hook `adding` has to wait until all nodes are ready\n"
                + "Start or remove \(node.name) first"
        )
    }

    /// Refuses to create nodes whose names belong to foreign files or folders.
    private func checkWay(for new: [Int]) throws(APIError) {
        var taken: [(name: String, isUsers: Bool, obstacle: String?)] = []
        for number in new {
            guard case .foreign(let isUsers, let obstacle) = folders.entries[number] else { continue }
            taken.append((NodeName.name(of: number), isUsers, obstacle))
        }
        if taken.isEmpty { return }
        let (exist, them) = taken.count == 1 ? ("exists", "it") : ("exist", "them")
        let origin =
            taken.allSatisfy(\.isUsers)
            ? "the supervisor did not make \(them)"
            : "this cluster has no record of \(them), as with a copy or a folder of an earlier cluster"
        var text =
            "\(ReadableText.few(taken.map { layout.nodePath($0.name) })) \(exist), but \(origin); move \(them) away"
        if let advice = folders.advice { text += ". \(advice)" }
        var paths: [String] = []
        for case (let name, _, let obstacle?) in taken {
            text += "\n\(name) cannot run as a clone: \(obstacle)"
            paths.append(ReadableText.forShell(layout.nodePath(name)))
        }
        if !paths.isEmpty {
            text += "\nIf you need nothing in there, `up` makes new clones after: rm -r \(paths.joined(separator: " "))"
        }
        throw APIError(.conflict, text)
    }

    private func checkRange(of new: [Int]) throws(APIError) {
        guard let last = new.last, last > plan.nodeNumbers.upperBound else { return }
        throw APIError(
            .badRequest,
            "node-\(last) is out of range: node numbers go up to \(plan.nodeNumbers.upperBound) "
                + "with base_port \(plan.basePort); ask for fewer nodes, or change base_port"
        )
    }

    /// Refuses nodes that should link, if none of them can be dialled.
    private func checkReach(of all: [NodeSettings]) throws(APIError) {
        guard all.count > 1, plan.mesh.links != .none, plan.carrier.hasConnections,
            !all.contains(where: \.place.canBeDialled)
        else { return }
        let remedy = all.lazy.map { plan.node($0.number) }.first { !$0.place.canBeDialled }.map { node in
            let keys = [node.isPublic ? nil : "`public: false`", node.place.nat.map { "`nat: \($0.rawValue)`" }]
            return
                "delete \(ReadableText.list(keys.compactMap(\.self))) from overrides.\(node.name) in \(layout.configFile)"
        }
        throw APIError(
            .configuration,
            "no node could dial another, because each is private or behind a NAT; "
                + (remedy ?? "first add a node without --private")
                + (plan.runsOwnPrograms
                    ? ". If the nodes meet at a server outside the cluster, write: mesh: {links: none}" : "")
        )
    }
}
