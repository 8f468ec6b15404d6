import Basics
import ControlAPI

/// Names nodes for people: `node-2 (web)` in a cluster with several roles, and `node-2` in any other.
package struct RoleLabels {
    /// The signs between the nodes in the description of a fault.
    private static let faultSigns: Set<Substring> = ["|", "–", "→"]

    /// The role of each node, by name.
    private var roles: [String: String] = [:]
    /// When each name was last removed, as RFC 3339. A new node may take that name, and have another role.
    var removals: [String: String] = [:]

    init() {}

    /// - Parameter configured: the roles of cluster.yaml, some of which may have no nodes.
    init(_ roles: [String: String], configured: [String] = []) {
        if Set(configured).union(roles.values).count > 1 { self.roles = roles }
    }

    init(_ status: ClusterStatus) {
        var roles: [String: String] = [:]
        for node in status.nodes { roles[node.name] = node.role }
        self.init(roles, configured: status.roles.map(\.name))
    }

    /// The nodes whose labels have a role.
    var nodes: [String] { Array(roles.keys) }

    /// Takes over newer roles. Removed nodes keep theirs, because their last lines may still be on the way.
    mutating func update(from newer: RoleLabels) { roles.merge(newer.roles) { $1 } }

    /// - Parameter time: when the node had this name, as RFC 3339; nil for now.
    package func label(of node: String, at time: String? = nil, maxRoleLength: Int = .max) -> String {
        role(of: node, at: time).map { "\(node) (\($0.truncated(to: maxRoleLength)))" } ?? node
    }

    /// Returns an event's message with the role of its subject. Later names stay as they are, since they may be part of a
    /// path or of a command to type.
    package func message(of event: ClusterEvent) -> String {
        if roles.isEmpty { return event.message }
        guard let node = event.node else { return event.kind == .faults ? fault(event) : event.message }
        guard event.message.hasPrefix("\(node):") || event.message.hasPrefix("\(node) ") else { return event.message }
        return label(of: node, at: event.time) + event.message.dropFirst(node.count)
    }

    private func role(of node: String, at time: String?) -> String? {
        if let time, let removal = removals[node], time <= removal { return nil }
        return roles[node]
    }

    /// Repeats a fault's node numbers as roles: `partitioned 1 | 2,3 (db | web)`, or `1 – 2 (db – web): down`.
    private func fault(_ event: ClusterEvent) -> String {
        var parts = event.message.split(separator: ":", omittingEmptySubsequences: false).map(String.init)
        guard parts.count > 1 else { return event.message }
        let words = parts[1].split(separator: " ").drop { $0 == "silently" || $0 == "partitioned" }
        let named = words.compactMap { Self.faultSigns.contains($0) ? String($0) : roleList(of: $0, at: event.time) }
        if named.count == words.count, !named.isEmpty { parts[1] += " (\(named.joined(separator: " ")))" }
        return parts.joined(separator: ":")
    }

    /// Returns `db,web` for `1,2,3`; nil if the role of one of these nodes is unknown.
    private func roleList(of list: Substring, at time: String) -> String? {
        var found: [String] = []
        for number in list.split(separator: ",") {
            guard let name = role(of: "node-\(number)", at: time) else { return nil }
            found.append(name)
        }
        return found.distinct.joined(separator: ",")
    }
}
