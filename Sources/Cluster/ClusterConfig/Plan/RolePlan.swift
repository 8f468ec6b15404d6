import Basics
import Supervision

/// One kind of node. It has the keys of its entry in `roles`, and the cluster's values for those that the entry omits.
package struct RolePlan: Equatable, Sendable {
    /// Nil for the only role of a cluster without `roles`.
    package var name: String?
    /// How many nodes `up` starts, 0 to 1000.
    package var nodes: Int
    package var template: TemplatePlan
    package var worker: WorkerPlan
    package var lifecycle: LifecyclePolicy
    package var readiness: [String]?
    package var sources: [String]?
    package var keepsData: Bool?
    package var hooks: HookPlan
    /// The nodes' place in the network, unless `overrides` gives them another.
    package var network = NodeOverride()
    /// When its nodes run, if they run to their end; nil if they are servers.
    package var job: JobKind?
    /// The roles that `after` names.
    package var after: [String] = []
    /// Those roles, and all that they come after.
    package var prerequisites: Set<String> = []

    package var isJob: Bool { job != nil }
    package var isBuiltIn: Bool { worker.command == NodeProgram.builtIn }

    /// The commands that run in its nodes in addition to their program, each with its key in cluster.yaml.
    package var commands: [(key: String, command: [String])] {
        let check = readiness.map { [("health.ready", $0)] } ?? []
        return check
            + hooks.commands(
                named: name == nil ? HookPlan.Name.ofCluster.filter { $0 != .setup } : HookPlan.Name.ofRole
            )
    }
}

/// The role that a node has for life.
package struct NodeRole: Codable, Hashable, Sendable {
    package let name: String
    /// The node's number within the role, from 1.
    package let index: Int

    package init(_ name: String, index: Int) {
        self.name = name
        self.index = index
    }

    /// The names under which other nodes find this one on separate hosts: `worker` and `worker-2`.
    package var hostNames: [String] { [name, "\(name)-\(index)"] }
}

/// The rule for the names of roles. A name stands where commands and stories take nodes.
package enum RoleName {
    static let expectation = "up to 32 lowercase letters, digits, '-' and '_', beginning with a letter"
    static let pattern = "[a-z][a-z0-9_-]{0,31}"
    package static let adviceOnSharedHosts =
        "that is the name of a role, which works as a host name only with `hosts: separate`. "
        + "Add that setting to cluster.yaml, or use localhost instead"
    private static let reserved: Set<String> = [
        "all", "leader", "former-leader", "newcomer", "sender", "receiver", "for", "over", "by", "on",
    ]

    package static func isValid(_ name: String) -> Bool { isWellFormed(name) && !isReserved(name) }

    /// Whether a role is among the chosen ones; nil chooses all.
    package static func isChosen(_ name: String?, by roles: Set<String>?) -> Bool {
        roles?.contains(name ?? "") ?? true
    }

    static func isWellFormed(_ name: String) -> Bool {
        name.first?.isLetter == true && name.count <= 32
            && name.allSatisfy { $0.isASCII && ($0.isLowercase || $0.isNumber || $0 == "-" || $0 == "_") }
    }

    static func isReserved(_ name: String) -> Bool {
        reserved.contains(name)
            || ["node-", "follower-"].contains {
                name.hasPrefix($0) && name.dropFirst($0.count).first?.isNumber == true
            }
    }
}

extension ClusterPlan {
    /// The keys outside of `roles`, which each role inherits.
    package var unnamedRole: RolePlan {
        RolePlan(
            nodes: nodes,
            template: template,
            worker: worker,
            lifecycle: lifecycle,
            readiness: readiness,
            sources: sources,
            keepsData: keepsData,
            hooks: hooks
        )
    }

    /// The roles of cluster.yaml, or the unnamed one.
    package var allRoles: [RolePlan] { roles.isEmpty ? [unnamedRole] : roles }
    package var roleNames: [String] { roles.compactMap(\.name) }
    /// The roles whose nodes are members of the mesh: all but the jobs.
    package var memberRoles: [RolePlan] { allRoles.filter { !$0.isJob } }
    /// The role with the most members; of several, the first.
    package var largestRole: RolePlan { memberRoles.max { $0.nodes < $1.nodes } ?? allRoles[0] }

    /// The templates from which nodes are made, each once.
    package var templates: [TemplatePlan] {
        let ofRoles = allRoles.map(\.template)
        let ofNodes = ofRoles.contains(where: \.differsByNode) ? nodeNames.map { node($0).template } : []
        return (ofRoles.filter { !$0.differsByNode } + ofNodes).distinct
    }

    /// The paths of the templates that are folders.
    package var templateFolders: [String] { templates.compactMap(\.folder) }

    /// Whether the supervisor has to guess which files the nodes depend on: the cluster has a build hook, a
    /// validator or a program of the user's, and at least one role has no `sources`.
    package var guessesSources: Bool {
        (runsOwnPrograms || hooks.build != nil || mesh.validator != nil) && allRoles.contains { $0.sources == nil }
    }

    /// Returns nil if cluster.yaml does not have this role.
    package func role(named name: String?) -> RolePlan? { allRoles.first { $0.name == name } }

    /// Returns a node's role. ``rolesOfNodes`` has the roles of existing nodes. Other nodes fill the roles in the order of
    /// cluster.yaml, and any extra node joins the largest role.
    package func role(of name: NodeName) -> NodeRole? {
        guard !roles.isEmpty else { return nil }
        if let known = rolesOfNodes[name] { return known }
        var index = name.number
        for role in roles {
            if index <= role.nodes { return role.name.map { NodeRole($0, index: index) } }
            index -= role.nodes
        }
        return largestRole.name.map { NodeRole($0, index: largestRole.nodes + index) }
    }

    /// Returns the role that `up N` and `add` mean: the only one with several nodes, in the file or else in the cluster.
    ///
    /// - Parameter present: the role of each existing node.
    package func growingRole(among present: [String?]) -> RolePlan? {
        let declared = memberRoles.filter { $0.nodes > 1 }
        let grown = memberRoles.filter { role in present.count { $0 == role.name } > 1 }
        return [allRoles, memberRoles, declared, grown].first { $0.count == 1 }?.first
    }

    /// Returns how many nodes `up N` gives to the growing role. A seed such as `node1`, beside the role `node`, is one
    /// of the N.
    package func share(of role: RolePlan, in count: Int) -> Int {
        let seeds = memberRoles.filter { other in
            let suffix = role.name.flatMap { other.name?[...].behind($0) }
            return other.nodes == 1 && suffix.flatMap { Int($0.drop(while: "-_".contains)) } != nil
        }
        return max(0, count - seeds.count)
    }

    /// Returns how many nodes, of all roles, a new cluster has after `up N`; nil if `up` would refuse that count.
    package func size(afterUp count: Int) -> Int? {
        if let role = growingRole(among: []) { return nodes - role.nodes + share(of: role, in: count) }
        let members = memberRoles.reduce(0) { $0 + $1.nodes }
        return count == nodes || count == members ? nodes : nil
    }

    /// Changes the growing role so that all roles together have this many nodes. Returns false if there is no such role,
    /// or if the other roles leave no room for it.
    ///
    /// - Parameter present: the role of each node of the user's running cluster.
    package mutating func resize(to total: Int, among present: [String?] = []) -> Bool {
        if total == nodes { return true }
        guard let role = growingRole(among: present) else { return false }
        let count = total - (nodes - role.nodes)
        guard count >= share(of: role, in: 1) else { return false }
        nodes = total
        if let index = roles.firstIndex(where: { $0.name == role.name }) { roles[index].nodes = count }
        return true
    }

    /// Changes the sections `restart`, `stop` and `health` of all nodes but the jobs.
    package mutating func changeLifecycles(_ change: (inout LifecyclePolicy) -> Void) {
        change(&lifecycle)
        for index in roles.indices where !roles[index].isJob { change(&roles[index].lifecycle) }
    }
}
