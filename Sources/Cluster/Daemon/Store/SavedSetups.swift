import ClusterConfig
import ClusterFiles
import Posix

/// Keeps what the hook `setup` has made in the nodes that `down` deletes while it keeps others.
///
/// The hook cannot run again at the next `up`, because it would replace the keys of the kept nodes. So `down` copies
/// each deleted node's ``InitRecord`` to a folder such as `.supervisor/setup.3.web.1`, which names the node's number, its
/// role and its index. The node that takes its place gets the files back. The record also has the node's id and the
/// files of the hook `init`, which the files of `setup` may refer to.
struct SavedSetups {
    private struct Entry {
        let path: String
        let number: Int
        let role: NodeRole
    }

    private static let prefix = "setup."

    let layout: Layout

    /// Saves the files of a node that is about to be deleted, if the hook `setup` has run in it.
    func save(_ node: NodeSettings) throws(SystemCallError) {
        let record = InitRecord(in: layout.nodePath(node.name))
        guard let role = node.role, try record.has(.setUp) else { return }
        let unfinished = "\(layout.stateFolder)/\(Self.prefix)new"
        try Tree.deleteAny(unfinished)
        try Directory.create(unfinished, mode: 0o700)
        try record.copy(over: InitRecord(in: unfinished))
        let path = "\(layout.stateFolder)/\(Self.prefix)\(node.number).\(role.name).\(role.index)"
        try Tree.deleteAny(path)
        try File.rename(unfinished, to: path)
    }

    /// Gives a new node the files of the node that it replaces, if there is one.
    ///
    /// - Returns: the saved folder, which the caller deletes once the node is in place; nil if there is none.
    func restore(_ node: NodeSettings, into folder: String, of plan: ClusterPlan) throws(SystemCallError) -> String? {
        let entries = try entries()
        let ofRenamedRole = entries.first { $0.number == node.number && plan.role(named: $0.role.name) == nil }
        guard let entry = entries.first(where: { $0.role == node.role }) ?? ofRenamedRole else { return nil }
        let record = InitRecord(in: folder)
        try InitRecord(in: entry.path).copy(over: record)
        try record.restoreFiles()
        // As after a reset, the folder still lacks the template's files that contain ids.
        try record.move(to: .reset)
        return entry.path
    }

    func deleteAll() throws(SystemCallError) {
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
            return Entry(path: "\(layout.stateFolder)/\(name)", number: number, role: NodeRole(parts[2], index: index))
        }
    }
}
