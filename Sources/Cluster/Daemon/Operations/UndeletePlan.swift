import ClusterConfig
import ClusterFiles

/// Decides which nodes come back from an entry of the bin, and which present nodes give way. It reads no file.
struct UndeletePlan {
    /// The nodes that come back, as stopped nodes.
    private(set) var returning: [NodeRecord] = []
    /// The present nodes that go into the bin.
    private(set) var displaced: [NodeRecord] = []
    /// The cluster's state afterwards.
    private(set) var next: ClusterRecord

    /// - Parameter earlier: the cluster's state from just before the deletion.
    init(
        _ command: BinEntry.Command,
        _ items: [BinEntry.Item],
        from earlier: ClusterRecord?,
        into present: ClusterRecord
    ) {
        next = present
        guard let earlier else { return }
        let deleted = earlier.nodes.filter { items.contains(.folder(ofNode: $0.name)) }
        // A deletion leaves the user's own node-1 in its place, but that node belongs with its copies.
        let originals = earlier.nodes.filter { node in
            node.folder == .original && command == .down && !present.nodes.contains { $0.name == node.name }
        }
        returning = (deleted + originals).map(Self.stopped)

        // After `down`, a new cluster may have more nodes than the old one. They would mix their data with the old data.
        let isWholeRole = command != .remove
        displaced = present.nodes.filter { node in
            let isInTheWay = deleted.contains { $0.name == node.name || $0.role != nil && $0.role == node.role }
            let isNewcomer = node.folder != .original && !earlier.nodes.contains { $0.folder == node.folder }
            return isInTheWay || isWholeRole && isNewcomer && deleted.contains { $0.role?.name == node.role?.name }
        }
        let staying = present.nodes.filter { node in !displaced.contains { $0.name == node.name } }
        for (index, node) in returning.enumerated() where command == .remove && node.membership == .member {
            // The hook `removed` has told the other members, so the node has to join them again.
            if staying.contains(where: { $0.role?.name == node.role?.name }) { returning[index].membership = .new }
        }
        next.nodes = (staying + returning).sorted(on: \.name)
        next.isSetUp = present.isSetUp || earlier.isSetUp
    }

    private static func stopped(_ recorded: NodeRecord) -> NodeRecord {
        var node = recorded
        node.process = nil
        node.intent = .stopped
        node.keepsFolder = false
        return node
    }
}
