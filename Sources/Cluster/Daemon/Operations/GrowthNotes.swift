import Basics
import ClusterConfig

/// The warnings of `up` and `add` about the identity of nodes.
enum GrowthNotes {
    /// Returns a warning for each role in which a new node has the same command, variables and files as an existing
    /// node. The two may share a member id, which breaks a protocol such as Raft. A role that is declared with
    /// several identical nodes, such as a pool of workers, gets no warning.
    ///
    /// - Parameter haveSameFiles: whether the template has given two nodes the same files.
    static func onTwins(
        _ new: [NodeSettings],
        among existing: @autoclosure () -> [NodeSettings],
        in plan: ClusterPlan,
        haveSameFiles: (NodeSettings, NodeSettings) -> Bool
    ) -> [String] {
        new.keepingLast(ofEach: \.role?.name).compactMap { node in
            guard !node.traits.comesWithSupervisor, !node.isJob, node.hooks.commands[.initialise] == nil,
                node.maelstrom == nil,
                let role = plan.role(named: node.role?.name), role.nodes < 2,
                let twin = existing().first(where: {
                    $0.role?.name == role.name && $0.number != node.number && areAlike($0, node)
                }),
                haveSameFiles(twin, node)
            else { return nil }
            return "\(node.name) starts with the same command and variables as \(twin.name). If these contain an id, "
                + "two members now share it\nTo give each node its own value, write "
                + "\(role.name == nil ? "{{number}}" : "{{index}}") in place of the number in cluster.yaml"
        }
    }

    private static func areAlike(_ one: NodeSettings, _ other: NodeSettings) -> Bool {
        // A node without a health check may never use its port.
        (one.port == other.port || one.lifecycle.health == nil) && one.worker.directory?.contains("{{") != true
            && (try? one.filled(among: []).worker) == (try? other.filled(among: []).worker)
    }

    /// Warns of the roles whose place in cluster.yaml has changed, so that a new cluster would give them other ports or
    /// host names. The existing nodes keep their numbers, and so hide the change.
    static func onOrder(in plan: ClusterPlan, after earlier: ClusterPlan) -> [String] {
        plan.roles.compactMap { role in
            let predecessors = [plan, earlier].map { $0.roleNames.prefix { $0 != role.name }.sorted() }
            guard !role.isJob, role.nodes > 0, predecessors[0] != predecessors[1],
                let old = earlier.role(named: role.name)
            else { return nil }
            let new = plan.sample(of: role)
            let present = plan.node(earlier.sample(of: old).number, as: new.role)
            var changes = new.port == present.port ? [] : ["the port \(new.port) instead of \(present.port)"]
            if plan.hosts == .separate, new.configuredHostName ?? new.name != present.configuredHostName ?? present.name
            {
                changes.append("the host name `\(new.configuredHostName ?? new.name)`")
            }
            if plan.overrides[new.number] != plan.overrides[present.number] { changes.append("other `overrides`") }
            if changes.isEmpty { return nil }
            return
                "the role \(role.name ?? "") has moved in cluster.yaml, so after `down` it gets \(ReadableText.list(changes)); "
                + "to prevent that, keep the order, and add new roles at the end"
        }
    }
}
