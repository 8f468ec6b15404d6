import Basics
import ClusterConfig
import ClusterFiles
import ControlAPI
import Planning
import Posix
import Supervision

/// Fits the nodes of a kept cluster to a cluster.yaml that has got or lost its `roles`.
///
/// A node's data belongs to its program. So the command that a node was started with decides its role, and its number
/// only chooses among roles with like commands.
extension ClusterRecord {
    /// Throws if cluster.yaml is gone, as on another branch, so that built-in nodes would take the place of the user's.
    package func requireFile(for plan: ClusterPlan, in layout: Layout) throws(APIError) {
        guard !plan.runsOwnPrograms, (try? FileInfo(at: layout.configFile)) == nil else { return }
        // A text that this release cannot read tells nothing.
        let earlier = Set(nodes.compactMap(\.configuration)).compactMap {
            try? ClusterPlan.parse($0, file: "", variables: [:])
        }
        guard earlier.contains(where: { !$0.roles.isEmpty || $0.runsOwnPrograms && $0.original == nil }) else { return }
        throw APIError(
            .configuration,
            "\(layout.configFile) is gone, but the existing nodes were created from it; nothing was changed\n"
                + "Put it back. If you have renamed it, give the new name with: supervisor up --file FILE"
        )
    }

    /// - Throws: if the role of a node stays in doubt.
    package mutating func assignRoles(by plan: ClusterPlan, in layout: Layout) throws(APIError) {
        var earlier: [String: ClusterPlan] = [:]
        for (place, node) in nodes.enumerated() where (node.role == nil) != plan.roles.isEmpty {
            let text = node.configuration ?? ""
            // The records of earlier releases have no configuration.
            if !text.isEmpty, earlier[text] == nil {
                earlier[text] = try? ClusterPlan.parse(text, file: "", variables: [:])
            }
            let command = earlier[text]?.node(node).worker.command ?? []
            if plan.roles.isEmpty {
                if !RoleMatch(for: command, among: [plan.node(node.name)]).closest.isEmpty { nodes[place].role = nil }
            } else if let role = plan.role(fitting: command, of: node.name, beside: nodes.compactMap(\.role)) {
                nodes[place].role = role
            } else {
                throw Self.refusal(of: node, startedWith: command, in: layout)
            }
        }
    }

    private static func refusal(of node: NodeRecord, startedWith command: [String], in layout: Layout) -> APIError {
        let program = ReadableText.onOneLine(command.joined(separator: " "))
        let (doubt, way) =
            command.isEmpty
            ? (
                "its command was not recorded",
                "Put the old file back for a moment, and record the command with: "
                    + "supervisor down --keep && supervisor up && supervisor down --keep"
            )
            : (
                "its command `\(program)` does not match exactly one role",
                "The supervisor recognises a node's role by its command. "
                    + "Choose a role for this node, and temporarily set that role's `command` to `\(program)`. "
                    + "No other role may have that command. Start the cluster once, and then undo your edit"
            )
        return APIError(
            .configuration,
            "cannot tell which role \(node.name) should have. It was created before you added `roles` to "
                + "\(layout.configFile), and \(doubt); nothing was changed\n"
                + layout.deletion.offered("\(way)\nOr start from scratch")
        )
    }
}

extension ClusterPlan {
    /// Returns the role that runs a node's earlier program with the most similar command; nil if that leaves a doubt.
    ///
    /// - Parameter given: the roles that other nodes have got.
    fileprivate func role(fitting command: [String], of member: NodeName, beside given: [NodeRole]) -> NodeRole? {
        let candidates: [NodeSettings] = zip(roleNames, roles).compactMap { name, wanted in
            let index = 1 + given.count { $0.name == name }
            let node = node(member, as: NodeRole(name, index: index))
            // A role with room for fewer nodes was probably not meant for this one.
            return index <= wanted.nodes || roles.count == 1 || node.worker.command == command ? node : nil
        }
        if command.isEmpty, roles.count == 1 { return candidates[0].role }
        let match = RoleMatch(for: command, among: candidates)
        if match.closest.count == 1 { return match.closest[0].role }
        return match.closest.first {
            member.number <= nodes && match.isExact && $0.role?.name == role(of: member)?.name
        }?.role
    }
}
