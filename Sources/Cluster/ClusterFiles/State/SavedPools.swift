import Posix
import Supervision

/// Copies of the nodes' `transactions.json` from before a loop of transactions. The daemon saves them, and `restore` puts
/// them back.
package struct SavedPools {
    private static let savedSuffix = ".before-loop.json"
    /// Releases before 0.30.0 have kept the replaced files under this name.
    private static let replacedSuffix = ".after-loop.json"
    private static let maxBytes = 1 << 30

    private let layout: Layout

    package init(_ layout: Layout) {
        self.layout = layout
    }

    /// Returns the nodes that have both a copy and a folder.
    package func nodes() throws(SystemCallError) -> [NodeName] {
        var nodes: [NodeName] = []
        for node in try names(before: Self.savedSuffix) where try FileInfo.ifExists(at: layout.nodePath(node)) != nil {
            nodes.append(node)
        }
        return nodes
    }

    package func save(_ pool: [UInt8], of node: NodeName) throws(SystemCallError) {
        try File.replace(path(node, Self.savedSuffix), with: pool, mode: 0o600, isDurable: false)
    }

    /// Moves the copy into the folder of a node that does not run. The entry of the bin gets the file that it replaces.
    package func restore(_ node: NodeName, keepingPresentIn entry: BinEntry) throws(SystemCallError) {
        let saved = path(node, Self.savedSuffix)
        let pool = Directory.resolved(layout.poolPath(of: node))
        let present = try FileInfo.ifExists(at: pool)
        if present != nil { try File.share(pool, as: entry.path(of: .pool(ofNode: node))) }
        try File.replace(pool, with: try File.read(saved, limitInBytes: Self.maxBytes), mode: present?.mode ?? 0o600)
        try File.remove(saved)
    }

    /// Returns the paths of the files that cannot be restored, because their nodes have no folders any more.
    package func orphans() throws(SystemCallError) -> [String] {
        let gone = Set(try names(before: Self.savedSuffix)).subtracting(try nodes())
        let replaced = try names(before: Self.replacedSuffix)
        return gone.map { path($0, Self.savedSuffix) } + replaced.map { path($0, Self.replacedSuffix) }
    }

    private func path(_ node: NodeName, _ suffix: String) -> String { "\(layout.stateFolder)/\(node)\(suffix)" }

    private func names(before suffix: String) throws(SystemCallError) -> [NodeName] {
        guard try FileInfo.ifExists(at: layout.stateFolder) != nil else { return [] }
        let files = try Directory.list(layout.stateFolder)
        return files.filter { $0.hasSuffix(suffix) }.compactMap { NodeName(text: $0.dropLast(suffix.count)) }
    }
}
