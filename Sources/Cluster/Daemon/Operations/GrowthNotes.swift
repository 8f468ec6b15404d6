import Basics
import ClusterConfig
import ClusterFiles
import ControlAPI
import Posix
import Supervision

/// The warnings of `up` and `add` about new nodes.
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
    ) -> [Sentence] {
        new.keepingLast(ofEach: \.role?.name).compactMap { node in
            guard !node.traits.comesWithSupervisor, !node.isJob, node.hooks.commands[.initialise] == nil,
                node.maelstrom == nil,
                let role = plan.role(named: node.role?.name), role.nodes < 2,
                let twin = existing().first(where: {
                    $0.role?.name == role.name && $0.name != node.name && areAlike($0, node)
                }),
                haveSameFiles(twin, node)
            else { return nil }
            return
                "\(node: node.name) starts with the same command and variables as \(node: twin.name). "
                + "If they contain an id, "
                + "both nodes now have the same id\nTo give each node its own id, write "
                + "\(role.name == nil ? "{{number}}" : "{{index}}") in place of the id's number in cluster.yaml"
        }
    }

    private static func areAlike(_ one: NodeSettings, _ other: NodeSettings) -> Bool {
        // Nodes with different ports can tell themselves apart, and a worker that uses no port rarely has an id.
        one.port == other.port && one.worker.directory?.contains("{{") != true
            && (try? one.filled(among: []).worker) == (try? other.filled(among: []).worker)
    }

    /// Returns a warning for each added node whose own linked folder has files, for example from a removed node.
    static func onLinkedData(of added: [NodeSettings], among all: [NodeSettings], in layout: Layout) -> [Sentence] {
        let withLinks = added.filter { !$0.templateLinks.isEmpty }
        if withLinks.isEmpty { return [] }
        let userCounts = Dictionary(all.flatMap { $0.links(in: layout) }.map { ($0.source, 1) }, uniquingKeysWith: +)
        return withLinks.compactMap { node in
            let used = node.linkedFolders(in: layout).filter {
                userCounts[$0] == 1 && (try? Directory.list($0))?.isEmpty == false
            }
            guard let folder = used.first else { return nil }
            return
                "\(node: node.name) starts with existing data. It uses your folder \(layout.name(of: folder)), "
                + "which already contains files"
        }
    }

    /// Warns of the roles whose place in cluster.yaml has changed, so that a new cluster would give them other ports or
    /// host names. The existing nodes keep their numbers, and so hide the change.
    ///
    /// - Parameter kept: the nodes that `keep_data` protects. They keep their numbers through `down`.
    static func onOrder(in plan: ClusterPlan, after earlier: ClusterPlan, kept: [NodeSettings]) -> [Sentence] {
        plan.roles.compactMap { role in
            let predecessors = [plan, earlier].map { $0.roleNames.prefix { $0 != role.name }.sorted() }
            guard !role.isJob, role.nodes > 0, predecessors[0] != predecessors[1],
                earlier.role(named: role.name) != nil,
                !kept.contains(where: { $0.role?.name == role.name })
            else { return nil }
            let first = role.name.map { NodeRole($0, index: 1) }
            let new = plan.node(firstNode(of: role.name, in: plan, besides: kept), as: first)
            let present = plan.node(firstNode(of: role.name, in: earlier, besides: kept), as: first)
            var changes = new.port == present.port ? [] : ["the port \(new.port) instead of \(present.port)"]
            if plan.hosts == .separate,
                new.configuredHostName ?? new.name.text != present.configuredHostName ?? present.name.text
            {
                changes.append("the host name `\(new.configuredHostName ?? new.name.text)`")
            }
            if plan.overrides[new.name] != plan.overrides[present.name] { changes.append("other `overrides`") }
            if changes.isEmpty { return nil }
            return
                "after the next `down` and `up`, \(role.name ?? "") will get \(ReadableText.list(changes)). "
                + "This is because you have changed the roles above it in cluster.yaml\n"
                + "To prevent that, keep the roles in their order, and add new ones at the end"
        }
    }

    /// Returns the number that the first node of a role gets when `up` follows a `down` that has kept some nodes.
    private static func firstNode(of name: String?, in plan: ClusterPlan, besides kept: [NodeSettings]) -> NodeName {
        let newNodesBefore = plan.roles.prefix { $0.name != name }.map { role in
            max(0, role.nodes - kept.count { $0.role?.name == role.name })
        }.reduce(0, +)
        return NodeName(nextFreeNumbers(count: newNodesBefore + 1, taken: Set(kept.map(\.name.number)))[newNodesBefore])
    }
}
