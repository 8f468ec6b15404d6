import Basics
import ClusterConfig
import ClusterFiles
import ControlAPI
import Supervision

/// Decides which nodes `up`, `add` and an update create, start and restart. It works on values, and reads no file.
struct UpPlanner {
    /// A node that exists before the request.
    struct ExistingNode {
        /// The settings that the node is to run with.
        let settings: NodeSettings
        /// The settings that it has run with so far.
        let earlier: NodeSettings
        let state: NodeState
        let activity: NodeStep.Subject.Activity
        let membership: Membership
        /// Whether its program has finished by itself, so that no request has stopped it.
        var hasFinished = false
        /// Whether it is a job that has succeeded.
        var isDone = false
        /// Whether it is a job whose latest run has failed or was interrupted.
        var hasFailed = false
        /// Whether it is a job that has succeeded on the present nodes.
        var hasSucceeded = false
        /// The changes that the request acts on. Without --update, there are none.
        var changes: [Change] = []
    }

    typealias Seat = (number: Int, role: NodeRole?)

    /// What cluster.yaml says.
    let cluster: ClusterPlan
    /// For the paths in messages.
    let layout: Layout
    /// Ordered by number.
    var nodes: [ExistingNode]
    let folders: FolderSurvey
    /// The nodes whose folders were deleted, and that a bare `up` makes again.
    var deleted: [Seat] = []
    /// The plan that the daemon has applied last, to tell which roles have grown since.
    var applied: ClusterPlan?
    /// Whether an earlier request has created the cluster, even if `down` has deleted its nodes since.
    var isCreated = false
    /// What the search has found for each role with `job: once`.
    var oldData: [String: OldData] = [:]

    /// Returns the nodes that a request creates. Whether the others are out of date may depend on them.
    ///
    /// - Throws: if the request has to be refused.
    func additions(for request: AddNodes) throws(APIError) -> UpPlan {
        var plan = UpPlan()
        var seats: [Seat] = []
        if case .more(let count) = request.amount {
            let role = try role(named: request.role)
            try checkMembers(for: role)
            // `add` always creates empty nodes, so it takes no kept folder back.
            let taken = Set(folders.entries.keys).subtracting(clones)
            seat(free(count, besides: seats, skipping: taken), in: role, among: &seats)
            plan.skipped = taken.filter { number in seats.contains { $0.number > number } }.sorted()
        } else {
            seats = try missing(for: request.amount).sorted(on: \.number)
            try checkWay(for: seats.map(\.number))
        }
        let new = seats.map(\.number)
        try checkRange(of: new)
        plan.create = seats.map { (cluster.node($0, as: $1, isPrivate: !request.isPublic), folder(of: $0)) }
        plan.all = (nodes.map(\.settings) + plan.create.map(\.settings)).sorted(on: \.number)
        if let clash = plan.all.lazy.compactMap({ [all = plan.all] in cluster.portClash(of: $0, among: all) }).first
            ?? cluster.publishingClash(among: plan.all)?.message
        {
            throw APIError(.configuration, "\(layout.configFile): \(clash)")
        }
        if !request.isPublic { try checkPrivacy(of: plan.create.map(\.settings)) }
        if !new.isEmpty { try checkReach(of: plan.all) }
        plan.createsCluster = !isCreated && nodes.isEmpty && plan.takenBack.isEmpty
        return plan
    }

    /// - Parameter changes: the changes that the request acts on, by node number.
    mutating func noteChanges(_ changes: [Int: [Change]]) {
        for index in nodes.indices { nodes[index].changes = changes[nodes[index].settings.number] ?? [] }
    }

    /// Returns the whole plan of a request.
    func plan(for request: AddNodes, with additions: UpPlan) -> UpPlan {
        var plan = additions
        switch request.amount {
        case .more:
            chooseJobs(&plan, for: .add)
        case .present:
            // `up --watch` asks for the present nodes when the user saves a file.
            chooseServers(&plan, startingStopped: request.stoppedNodesToStart.contains)
            chooseJobs(&plan, for: .save, asForUp: request.stoppedNodesToStart)
        case .configured, .upTo:
            chooseServers(&plan) { _ in true }
            chooseJobs(&plan, for: .up)
        }
        let new = plan.startingNewNodes
        var actions: [Int: NodeStep.Action] = [:]
        for number in plan.start + new.map(\.number) { actions[number] = .start }
        for number in plan.restart { actions[number] = .restart }
        let existing = nodes.map { NodeStep.Subject(present: $0.earlier, next: $0.settings, activity: $0.activity) }
        plan.steps = NodeStep.plan(
            actions,
            among: existing + new.map { .init(present: $0, next: $0, activity: .idle) },
            sparingJobs: true
        )
        return plan
    }

    // MARK: New nodes

    private var clones: Set<Int> { numbers { if case .clone = $0 { true } else { false } } }

    private var growingRole: RolePlan? { cluster.growingRole(among: nodes.map(\.settings.role?.name)) }

    private func role(named name: String?) throws(APIError) -> RolePlan {
        if let role = cluster.role(named: name) ?? (name == nil ? growingRole : nil) {
            return role
        }
        guard let name else { throw needOfRole("choose the role that should get a new node") }
        if cluster.roles.isEmpty {
            throw APIError(.badRequest, "there is no role \(name): \(layout.configFile) has no `roles`")
        }
        throw APIError(.badRequest, "there is no role \(name)\(NearestName.advice(name, in: cluster.roleNames))")
    }

    private func needOfRole(_ problem: String, orElse other: String = "") -> APIError {
        let roles = "the cluster has the roles \(ReadableText.list(cluster.roleNames))"
        // The example must be a role that can grow. Its next published port may belong to another role, for instance.
        var refusals: [Sentence] = []
        for role in [cluster.largestRole] + cluster.memberRoles.reversed() {
            do {
                _ = try additions(for: AddNodes(.more(1), role: role.name))
                let advice = Advice.add(role).offered("For example")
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
            amount == .configured || role.nodes > applied?.role(named: role.name)?.nodes ?? 0 ? role.nodes : nil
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
                let again = own.union(deleted.filter { $0.role?.name == role.name }.map(\.number))
                seat(again.subtracting(nodes.map(\.settings.number)).sorted(), in: role, among: &seats)
            }
        }
        for case let (role, total?) in zip(cluster.allRoles, totals) {
            let count = max(0, total - (present + seats).count { $0.role?.name == role.name })
            // A kept folder has the data of one role. Nodes of that role prefer it, and the others pass it over.
            let kept = numbers { if case .kept = $0 { true } else { false } }
            let own = kept.filter { folders.keptRoles[$0]?.name == role.name }
            let taken = role.name == nil ? [] : Array(own.sorted().prefix(count))
            seat(taken, in: role, among: &seats)
            seat(free(count - taken.count, besides: seats, skipping: kept.subtracting(own)), in: role, among: &seats)
        }
        return seats
    }

    private var present: [Seat] { nodes.map { ($0.settings.number, $0.settings.role) } }

    private func free(_ count: Int, besides seats: [Seat], skipping taken: Set<Int>) -> [Int] {
        nextFreeNumbers(count: count, taken: taken.union((present + seats).map(\.number)))
    }

    /// Adds nodes with these numbers to a role. Each gets the index that its folder has had, or else the lowest free one.
    private func seat(_ numbers: [Int], in role: RolePlan, among seats: inout [Seat]) {
        guard let name = role.name else { return seats += numbers.map { ($0, nil) } }
        var used = Set((present + seats).compactMap { $0.role?.name == name ? $0.role?.index : nil })
        let kept = folders.keptRoles.values.filter { $0.name == name }.map(\.index)
        for number in numbers {
            let earlier = folders.keptRoles[number] ?? deleted.first { $0.number == number }?.role
            let own = earlier.flatMap { $0.name == name && !used.contains($0.index) ? $0.index : nil }
            let index = own ?? nextFreeNumbers(count: 1, taken: used.union(kept))[0]
            used.insert(index)
            seats.append((number, NodeRole(name, index: index)))
        }
    }

    // MARK: Existing nodes

    /// Chooses the existing servers to start and to restart.
    private func chooseServers(_ plan: inout UpPlan, startingStopped: (_ number: Int) -> Bool) {
        plan.existing = nodes.map(\.settings).filter(cluster.hasRole(of:))
        for node in nodes where cluster.hasRole(of: node.settings) && !node.settings.isJob {
            let number = node.settings.number
            let isOutOfDate = !node.changes.isEmpty
            let startsStopped = startingStopped(number)
            switch node.state {
            case .starting, .ready, .unready:
                // A node that has not spawned yet will start with the new settings anyway.
                if isOutOfDate, node.activity != .idle { plan.replace([(old: node.earlier, new: node.settings)]) }
            case .stopping:
                if startsStopped { plan.start.insert(number) }
                if isOutOfDate { plan.vacated.formUnion(node.earlier.listeningPorts) }
            case .created, .stopped, .failed, .backoff:
                // A save gives a crashed node another chance, but leaves a node alone that the user has stopped.
                let wasStoppedByUser = node.state == .stopped && !node.hasFinished
                guard startsStopped || (isOutOfDate && !wasStoppedByUser) else { continue }
                plan.idle.append(node.settings)
                plan.start.insert(number)
            case .paused: continue
            }
        }
    }

    /// - Parameter asForUp: the numbers of the jobs that follow the rules of `up`, whatever the request.
    private func chooseJobs(_ plan: inout UpPlan, for request: JobRules.Request, asForUp: Set<Int> = []) {
        guard cluster.roles.contains(where: \.isJob) else { return }
        let newRoles = plan.create.filter { $0.folder == .fromTemplate }.compactMap(\.settings.role?.name)
        var rules = JobRules(
            request: request,
            createsCluster: plan.createsCluster,
            all: plan.all,
            newRoles: Set(newRoles).subtracting(nodes.compactMap(\.settings.role?.name)),
            oldData: oldData
        )
        for (job, _) in plan.create where job.isJob { plan.note(rules.decision(onNew: job), on: job.number) }
        // The later jobs come first, because a job with `job: always` runs if one of them does.
        let jobs = nodes.filter { $0.settings.isJob && cluster.hasRole(of: $0.settings) }
        for job in jobs.sorted(on: { -$0.settings.prerequisites.count }) {
            let number = job.settings.number
            rules.request = asForUp.contains(number) ? .up : request
            plan.note(rules.decision(on: job, starting: plan.startingNodes), on: number)
            // The process of a role that was a server until now has to stop. The `StartGate` then skips the job.
            let wasServer = job.activity == .running && job.changes.contains(.setting(.job))
            guard plan.jobs[number] != nil || wasServer else { continue }
            if job.activity == .running { plan.restart.insert(number) } else { plan.start.insert(number) }
        }
    }

    private func numbers(where matches: (FolderSurvey.Entry) -> Bool) -> Set<Int> {
        Set(folders.entries.filter { matches($0.value) }.keys)
    }

    private func folder(of number: Int) -> UpPlan.Folder {
        switch folders.entries[number] {
        case .kept(let folder): .kept(folder)
        case .clone: .madeByUser
        case .foreign, nil: number == cluster.original ? .madeByUser : .fromTemplate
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
            ? "the supervisor did not create \(them)"
            : "this cluster has no record of \(them)"
        var text =
            "\(ReadableText.few(taken.map { layout.nodePath($0.name) })) \(exist), but \(origin); move \(them) away"
        if let advice = folders.advice { text += ". \(advice)" }
        if !taken.allSatisfy(\.isUsers) {
            let command = (nodes.isEmpty ? "" : "supervisor down --keep && ") + "supervisor up --recover"
            text +=
                "\nIf the data belongs to this cluster, and only its state file was lost, recover it with: \(command)"
        }
        var paths: [String] = []
        for case (let name, _, let obstacle?) in taken {
            text += "\n\(name) is not a copy of node-1, so `up` cannot use that folder: \(obstacle)"
            paths.append(ReadableText.forShell(layout.nodePath(name)))
        }
        if !paths.isEmpty {
            text +=
                "\nIf you do not need those files, delete them, and `up` will copy node-1 again: "
                + "rm -r \(paths.joined(separator: " "))"
        }
        throw APIError(.conflict, Sentence(text))
    }

    private func checkRange(of new: [Int]) throws(APIError) {
        guard let last = new.last, last > cluster.nodeNumbers.upperBound else { return }
        throw APIError(
            .badRequest,
            "node-\(last) is out of range: node numbers go up to \(cluster.nodeNumbers.upperBound) "
                + "with base_port \(cluster.basePort); ask for fewer nodes, or change base_port"
        )
    }

    /// Refuses private nodes that speak only HTTP. Over HTTP, each end of a link has to accept requests.
    private func checkPrivacy(of new: [NodeSettings]) throws(APIError) {
        guard let node = new.first(where: { !$0.usesWebSocket }) else { return }
        let role = cluster.overrides[node.number]?.usesWebSocket == false ? nil : node.role
        throw APIError(
            .configuration,
            "\(node.name) cannot be private, because it speaks only HTTP, so no node could answer it. "
                + "Add it without --private, or delete `websocket: false` from "
                + "\(role.map { "roles.\($0.name)" } ?? "overrides.\(node.name)") in \(layout.configFile)"
        )
    }

    /// Refuses nodes that should link, if none of them can be dialled.
    private func checkReach(of all: [NodeSettings]) throws(APIError) {
        guard all.count > 1, cluster.mesh.links != .none, cluster.carrier.hasConnections,
            !all.contains(where: \.place.canBeDialled)
        else { return }
        let remedy = all.lazy.map { cluster.node($0.number, as: $0.role) }.first { !$0.place.canBeDialled }.map {
            node in
            let keys = [node.isPublic ? nil : "`public: false`", node.place.nat.map { "`nat: \($0.rawValue)`" }]
            let role = cluster.overrides[node.number]?.canBeDialled == false ? nil : node.role
            let section = role.map { "roles.\($0.name)" } ?? "overrides.\(node.name)"
            return "delete \(ReadableText.list(keys.compactMap(\.self))) from \(section) in \(layout.configFile)"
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
