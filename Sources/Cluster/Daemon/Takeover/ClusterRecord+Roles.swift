import Basics
import ClusterConfig
import ClusterFiles
import ControlAPI

/// Fits the nodes of a kept cluster to a cluster.yaml that has got or lost its `roles`.
///
/// A node's data belongs to its program. So the command that a node was started with decides its role, and its number
/// only chooses among roles with like commands.
extension ClusterRecord {
    /// - Throws: if the role of a node stays in doubt.
    mutating func assignRoles(by plan: ClusterPlan, in layout: Layout) throws(APIError) {
        var earlier: [String: ClusterPlan] = [:]
        for (place, node) in nodes.enumerated() where (node.role == nil) != plan.roles.isEmpty {
            let text = node.configuration ?? ""
            // The records of earlier releases have no configuration.
            if !text.isEmpty, earlier[text] == nil {
                earlier[text] = try? ClusterPlan.parse(text, file: "", variables: [:])
            }
            let command = earlier[text]?.node(node).worker.command ?? []
            if plan.roles.isEmpty {
                if command == plan.node(node.number).worker.command { nodes[place].role = nil }
            } else if let role = plan.role(fitting: command, of: node.number) {
                nodes[place].role = NodeRole(role, index: 1 + nodes.count { $0.role?.name == role })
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
                "its command is not recorded",
                "Start it once with the earlier file, and type: supervisor restart all && supervisor down --keep"
            )
            : ("no one role has a command like `\(program)`", "Give that command to its role for one start")
        return APIError(
            .configuration,
            "\(node.name) is older than the roles in \(layout.configFile), and \(doubt); nothing was changed\n"
                + "\(way). Or delete all nodes with their data: supervisor down"
        )
    }
}

extension ClusterPlan {
    /// Returns the role whose command begins most like a node's earlier one; nil if that leaves a doubt.
    fileprivate func role(fitting command: [String], of number: Int) -> String? {
        if roles.count == 1 { return roles[0].name }
        let likeness = roleNames.map { name in
            let new = node(number, as: NodeRole(name, index: 1)).worker.command
            return new == command ? Int.max : zip(new, command).prefix { $0 == $1 }.count
        }
        let best = zip(roleNames, likeness).filter { $1 > 0 && $1 == likeness.max() }.map(\.0)
        if best.count == 1 { return best[0] }
        return number <= nodes && likeness.contains(.max) ? best.first { $0 == role(of: number)?.name } : nil
    }
}
