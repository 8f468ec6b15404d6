import ClusterConfig
import Posix

/// Copies of the nodes' `transactions.json` from before a loop of transactions. The daemon saves them, and `restore` puts
/// them back.
package struct SavedPools {
    private static let savedSuffix = ".before-loop.json"
    private static let replacedSuffix = ".after-loop.json"
    private static let maxBytes = 1 << 30

    private let layout: Layout

    package init(_ layout: Layout) {
        self.layout = layout
    }

    /// Returns the nodes that have both a copy and a folder.
    package func nodes() throws(SystemCallError) -> [String] {
        var nodes: [String] = []
        for node in try names(before: Self.savedSuffix) where try FileInfo.ifExists(at: layout.nodePath(node)) != nil {
            nodes.append(node)
        }
        return nodes
    }

    package func save(_ pool: [UInt8], of node: String) throws(SystemCallError) {
        try File.replace(path(node, Self.savedSuffix), with: pool, mode: 0o600, isDurable: false)
    }

    /// Moves the copy into the folder of a node that does not run, and keeps the content that it replaces.
    package func restore(_ node: String) throws(SystemCallError) {
        let (saved, pool) = (path(node, Self.savedSuffix), layout.poolPath(of: node))
        let present = try FileInfo.ifExists(at: pool, followingLinks: true)
        if present != nil { try copy(pool, to: path(node, Self.replacedSuffix), mode: 0o600) }
        try copy(saved, to: Directory.resolved(pool), mode: present?.mode ?? 0o600)
        try File.remove(saved)
    }

    /// Deletes all files but the copies that can still be restored, such as that of the user's own node-1.
    package func removeUseless() throws(SystemCallError) {
        for node in try names(before: Self.replacedSuffix) { try File.remove(path(node, Self.replacedSuffix)) }
        for node in Set(try names(before: Self.savedSuffix)).subtracting(try nodes()) {
            try File.remove(path(node, Self.savedSuffix))
        }
    }

    private func copy(_ source: String, to target: String, mode: UInt32) throws(SystemCallError) {
        try File.replace(target, with: try File.read(source, limitInBytes: Self.maxBytes), mode: mode)
    }

    private func path(_ node: String, _ suffix: String) -> String { "\(layout.stateFolder)/\(node)\(suffix)" }

    private func names(before suffix: String) throws(SystemCallError) -> [String] {
        guard try FileInfo.ifExists(at: layout.stateFolder) != nil else { return [] }
        let files = try Directory.list(layout.stateFolder)
        return files.filter { $0.hasSuffix(suffix) }.map { String($0.dropLast(suffix.count)) }
            .filter { NodeName.number(in: $0) != nil }
    }
}
