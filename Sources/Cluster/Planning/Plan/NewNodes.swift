import Basics
import ClusterConfig
import ControlAPI
import Supervision

/// The nodes that a request creates.
package struct NewNodes {
    /// Where the folder of a new node comes from.
    package enum Folder: Equatable {
        case fromTemplate
        /// A folder that `remove --keep` has left.
        case kept
        /// The user's node-1, or a clone of it that they have made.
        case madeByUser
    }

    package var nodes: [(settings: NodeSettings, folder: Folder)] = []
    /// The existing nodes together with the new ones, by number.
    package var all: [NodeSettings] = []
    /// Numbers that are skipped because a foreign file or folder has the node's name.
    package var skipped: [NodeName] = []
    /// Whether this is the first `up` in the directory, or the first after `down --volumes`.
    package var createsCluster = false

    package var settings: [NodeSettings] { nodes.map(\.settings) }

    /// The new nodes that get a kept folder back.
    package var takenBack: [NodeSettings] {
        nodes.filter { $0.folder == .kept }.map(\.settings)
    }
}

extension ClusterFacts {
    /// Returns the nodes that a request creates, with their numbers and roles.
    ///
    /// - Throws: if the request has to be refused.
    package func newNodes(for request: AddNodes?) throws(APIError) -> NewNodes {
        var result = NewNodes(all: nodes.map(\.settings))
        guard let request else { return result }
        for name in request.roles { _ = try role(named: name) }
        var seats: [Seat] = []
        if case .more(let count) = request.amount {
            let role = try role(named: request.role)
            try checkMembers(for: role)
            // `add` always creates empty nodes, so it takes no kept folder back.
            let taken = Set(folders.entries.keys).subtracting(clones)
            seat(free(count, besides: seats, skipping: taken), in: role, among: &seats)
            result.skipped = taken.filter { name in seats.contains { $0.name > name } }.sorted()
        } else {
            seats = try missing(for: request.amount).sorted(on: \.name)
            try checkWay(for: seats.map(\.name))
        }
        let new = seats.map(\.name)
        try checkRange(of: new)
        result.nodes = seats.map { (cluster.node($0, as: $1, isPrivate: !request.isPublic), folder(of: $0)) }
        result.all = (result.all + result.settings).sorted(on: \.name)
        if let clash = result.all.lazy.compactMap({ [all = result.all] in cluster.portClash(of: $0, among: all) }).first
            ?? cluster.publishingClash(among: result.all)?.message
        {
            throw APIError(.configuration, "\(configFile): \(clash)")
        }
        if !request.isPublic { try checkPrivacy(of: result.settings) }
        if !new.isEmpty { try checkReach(of: result.all) }
        result.createsCluster = !isCreated && nodes.isEmpty && result.takenBack.isEmpty
        return result
    }

    private var clones: Set<NodeName> { names(of: .clone) }

    private var growingRole: RolePlan? { cluster.growingRole(among: nodes.map(\.settings.role?.name)) }

    private func role(named name: String?) throws(APIError) -> RolePlan {
        if let role = cluster.role(named: name) ?? (name == nil ? growingRole : nil) {
            return role
        }
        guard let name else { throw needOfRole("choose the role that should get a new node") }
        if cluster.roles.isEmpty {
            throw APIError(.badRequest, "there is no role \(name): \(configFile) has no `roles`")
        }
        throw APIError(.badRequest, "there is no role \(name)\(NearestName.advice(name, in: cluster.roleNames))")
    }

    private func needOfRole(_ problem: String, orElse other: String = "") -> APIError {
        let roles = "the cluster has the roles \(ReadableText.list(cluster.roleNames))"
        // The example must be a role that can grow. Its next published port may belong to another role, for instance.
        var refusals: [Sentence] = []
        for role in [cluster.largestRole] + cluster.memberRoles.reversed() {
            do {
                _ = try newNodes(for: AddNodes(.more(1), role: role.name))
                let advice = Advice.add(role: role.name, isJob: role.isJob).offered("For example")
                return APIError(.badRequest, "\(roles); \(problem)\n\(advice)\(other)")
            } catch {
                refusals.append(error.message)
            }
        }
        let advice: Sentence = "At the moment, no node can be added to any role: \(refusals[0])"
        return APIError(.badRequest, "\(roles); \(problem)\n\(advice)\(other)")
    }

    /// Returns the nodes that the roles lack.
    private func missing(for amount: AddNodes.Amount) throws(APIError) -> [Seat] {
        var totals = cluster.allRoles.map { role in
            amount == .configured || role.nodes > applied.role(named: role.name)?.nodes ?? 0 ? role.nodes : nil
        }
        var seats: [Seat] = []
        if case .upTo(let wanted) = amount {
            guard let growing = growingRole else {
                let sizes = [
                    nodes.count, nodes.count { !$0.settings.isJob }, cluster.nodes,
                    cluster.memberRoles.reduce(0) { $0 + $1.nodes },
                ]
                if sizes.contains(wanted) { return try missing(for: .configured) }
                let other = "\nOr set `nodes` of each role in cluster.yaml, and type: supervisor up"
                throw needOfRole("a single number does not say how many nodes each role should have", orElse: other)
            }
            totals = cluster.allRoles.map { $0.name == growing.name ? cluster.share(of: $0, in: wanted) : $0.nodes }
        } else {
            let own = clones.union(nodes.isEmpty ? [cluster.original].compactMap(\.self) : [])
            for (role, total) in zip(cluster.allRoles, totals) where total != nil && !(role.isJob && total == 0) {
                let again = own.union(deleted.filter { $0.role?.name == role.name }.map(\.name))
                seat(again.subtracting(nodes.map(\.name)).sorted(), in: role, among: &seats)
            }
        }
        for case let (role, total?) in zip(cluster.allRoles, totals) {
            let count = max(0, total - (present + seats).count { $0.role?.name == role.name })
            // A kept folder has the data of one role. Nodes of that role prefer it, and the others pass it over.
            let kept = names(of: .kept)
            let own = kept.filter { folders.keptRoles[$0]?.name == role.name }
            let taken = role.name == nil ? [] : Array(own.sorted().prefix(count))
            seat(taken, in: role, among: &seats)
            seat(free(count - taken.count, besides: seats, skipping: kept.subtracting(own)), in: role, among: &seats)
        }
        return seats
    }

    private var present: [Seat] { nodes.map { ($0.settings.name, $0.settings.role) } }

    private func free(_ count: Int, besides seats: [Seat], skipping taken: Set<NodeName>) -> [NodeName] {
        let numbers = Set(taken.union((present + seats).map(\.name)).map(\.number))
        return nextFreeNumbers(count: count, taken: numbers).map { NodeName($0) }
    }

    /// Adds nodes with these numbers to a role. Each gets the index that its folder has had, or else the lowest free one.
    private func seat(_ names: [NodeName], in role: RolePlan, among seats: inout [Seat]) {
        guard let roleName = role.name else { return seats += names.map { ($0, nil) } }
        var used = Set((present + seats).compactMap { $0.role?.name == roleName ? $0.role?.index : nil })
        let kept = folders.keptRoles.values.filter { $0.name == roleName }.map(\.index)
        for name in names {
            let earlier = folders.keptRoles[name] ?? deleted.first { $0.name == name }?.role
            let own = earlier.flatMap { $0.name == roleName && !used.contains($0.index) ? $0.index : nil }
            let index = own ?? nextFreeNumbers(count: 1, taken: used.union(kept))[0]
            used.insert(index)
            seats.append((name, NodeRole(roleName, index: index)))
        }
    }

    private func names(of kind: FolderSurvey.Entry) -> Set<NodeName> { Set(folders.entries.filter { $1 == kind }.keys) }

    private func folder(of name: NodeName) -> NewNodes.Folder {
        switch folders.entries[name] {
        case .kept: .kept
        case .clone: .madeByUser
        case .foreign, nil: name == cluster.original ? .madeByUser : .fromTemplate
        }
    }

    // MARK: Refusals

    /// Checks that the cluster can run the hook `adding`, which needs nodes that are members already.
    private func checkMembers(for role: RolePlan) throws(APIError) {
        guard role.hooks.commands[.adding] != nil, !nodes.contains(where: { $0.membership == .member }),
            let late = nodes.first(where: { $0.state != .ready && !$0.isDone })
        else { return }
        let (node, state) = (late.settings, late.state)
        throw APIError(
            .conflict,
            "cannot add nodes: \(node: node.name) \(state.predicate), "
                + "and the hook `adding` has to wait until all nodes are ready\n"
                + "Start or remove \(node: node.name) first"
        )
    }

    /// Refuses to create nodes whose names belong to foreign files or folders.
    private func checkWay(for new: [NodeName]) throws(APIError) {
        var taken: [(name: NodeName, isUsers: Bool, obstacle: String?)] = []
        for name in new {
            guard case .foreign(let isUsers, let obstacle) = folders.entries[name] else { continue }
            taken.append((name, isUsers, obstacle))
        }
        if taken.isEmpty { return }
        let (exist, them) = taken.count == 1 ? ("exists", "it") : ("exist", "them")
        let origin =
            taken.allSatisfy(\.isUsers)
            ? "the supervisor did not create \(them)"
            : "this cluster has no record of \(them)"
        var text =
            "\(ReadableText.few(taken.map { "\(directory)/\($0.name)" })) \(exist), but \(origin); move \(them) away"
        if let advice = folders.advice { text += ". \(advice)" }
        if !taken.allSatisfy(\.isUsers) {
            let command = (nodes.isEmpty ? "" : "supervisor down --keep && ") + "supervisor up --recover"
            text +=
                "\nIf the data belongs to this cluster, and only its state file was lost, recover it with: \(command)"
        }
        var paths: [String] = []
        for case (let name, _, let obstacle?) in taken {
            text += "\n\(name) is not a copy of node-1, so `up` cannot use that folder: \(obstacle)"
            paths.append(ReadableText.forShell("\(directory)/\(name)"))
        }
        if !paths.isEmpty {
            text +=
                "\nIf you do not need those files, delete them, and `up` will copy node-1 again: "
                + "rm -r \(paths.joined(separator: " "))"
        }
        throw APIError(.conflict, Sentence(text))
    }

    private func checkRange(of new: [NodeName]) throws(APIError) {
        guard let last = new.last, last.number > cluster.nodeNumbers.upperBound else { return }
        throw APIError(
            .badRequest,
            "\(last) is out of range: node numbers go up to \(cluster.nodeNumbers.upperBound) "
                + "with base_port \(cluster.basePort); ask for fewer nodes, or change base_port"
        )
    }

    /// Refuses private nodes that speak only HTTP. Over HTTP, each end of a link has to accept requests.
    private func checkPrivacy(of new: [NodeSettings]) throws(APIError) {
        guard let node = new.first(where: { !$0.usesWebSocket }) else { return }
        let role = cluster.overrides[node.name]?.usesWebSocket == false ? nil : node.role
        throw APIError(
            .configuration,
            "\(node.name) cannot be private, because it speaks only HTTP, so no node could answer it. "
                + "Add it without --private, or delete `websocket: false` from "
                + "\(role.map { "roles.\($0.name)" } ?? "overrides.\(node.name)") in \(configFile)"
        )
    }

    /// Refuses nodes that should link, if none of them can be dialled.
    private func checkReach(of all: [NodeSettings]) throws(APIError) {
        guard all.count > 1, cluster.mesh.links != .none, cluster.carrier.hasConnections,
            !all.contains(where: \.place.canBeDialled)
        else { return }
        let remedy = all.lazy.map { cluster.node($0.name, as: $0.role) }.first { !$0.place.canBeDialled }.map {
            node in
            let keys = [node.isPublic ? nil : "`public: false`", node.place.nat.map { "`nat: \($0.rawValue)`" }]
            let role = cluster.overrides[node.name]?.canBeDialled == false ? nil : node.role
            let section = role.map { "roles.\($0.name)" } ?? "overrides.\(node.name)"
            return "delete \(ReadableText.list(keys.compactMap(\.self))) from \(section) in \(configFile)"
        }
        throw APIError(
            .configuration,
            "the nodes would be unable to connect to each other, because all of them are private or behind a NAT; "
                + Sentence(remedy ?? "first add a node without --private")
                + (cluster.runsOwnPrograms
                    ? ". If the nodes meet at a server outside the cluster, write: mesh: {links: none}" : "")
        )
    }
}
