import ClusterConfig
import ClusterFiles
import Posix
import Supervision

/// Saves the files that the hook `setup` has created in a node, when `down` deletes that node but keeps others.
///
/// The next `up` must not run the hook again, because the hook would also replace the files of the kept nodes, such as
/// their keys. Instead, `down` copies the ``InitRecord`` of each deleted node to a folder in `.supervisor`. The folder is
/// named after the node's number, role and index, as in `setup.3.web.1`. The next `up` copies the record into the node
/// that replaces the deleted one.
///
/// The record also contains the node's id and the files of the hook `init`, because the files of `setup` may refer to them.
package struct SavedSetups {
    private struct Entry {
        let path: String
        let name: NodeName
        let role: NodeRole
    }

    private static let prefix = "setup."

    let layout: Layout

    package init(layout: Layout) { self.layout = layout }

    /// Saves the files of a node that is about to be deleted, if the hook `setup` has run in it.
    func save(_ node: NodeSettings) throws(SystemCallError) {
        let record = InitRecord(in: layout.nodePath(node.name))
        guard let role = node.role, try record.has(.setUp) else { return }
        let unfinished = "\(layout.stateFolder)/\(Self.prefix)new"
        try Tree.deleteAny(unfinished)
        try Directory.create(unfinished, mode: 0o700)
        try record.copy(over: InitRecord(in: unfinished))
        let path = "\(layout.stateFolder)/\(Self.prefix)\(node.name.number).\(role.name).\(role.index)"
        try Tree.deleteAny(path)
        try File.rename(unfinished, to: path)
    }

    /// Gives the prepared folders of new nodes the files of the nodes that they replace.
    ///
    /// - Returns: the saved folders that were used. The caller deletes them once the new nodes are in place.
    func restore(_ nodes: [NodeSettings], of plan: ClusterPlan) throws(SystemCallError) -> [String] {
        let entries = try entries()
        var used: [String] = []
        for node in nodes {
            let ofRenamedRole = entries.first { $0.name == node.name && plan.role(named: $0.role.name) == nil }
            guard let entry = entries.first(where: { $0.role == node.role }) ?? ofRenamedRole else { continue }
            let record = InitRecord(in: layout.unfinishedNodePath(node.name))
            try InitRecord(in: entry.path).copy(over: record)
            try record.restoreFiles()
            // As after a reset, the folder still lacks the template's files that contain ids.
            try record.move(to: .reset)
            used.append(entry.path)
        }
        return used
    }

    package func deleteAll() throws(SystemCallError) {
        for name in try Directory.list(layout.stateFolder) where name.hasPrefix(Self.prefix) {
            let path = "\(layout.stateFolder)/\(name)"
            if try InitRecord(in: path).exists() || name == "\(Self.prefix)new" { try Tree.deleteAny(path) }
        }
    }

    private func entries() throws(SystemCallError) -> [Entry] {
        try Directory.list(layout.stateFolder).compactMap { name in
            let parts = name.split(separator: ".").map(String.init)
            guard name.hasPrefix(Self.prefix), parts.count == 4, let number = Int(parts[1]), let index = Int(parts[3])
            else { return nil }
            return Entry(
                path: "\(layout.stateFolder)/\(name)",
                name: NodeName(number),
                role: NodeRole(parts[2], index: index)
            )
        }
    }
}
