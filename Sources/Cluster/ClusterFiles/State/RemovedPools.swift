import Basics
import Posix
import Supervision

/// The pool files of removed nodes. Each stays in `.supervisor` until another node has taken it over, or until
/// `down` moves it into the ``Bin``.
package struct RemovedPools {
    private static let infix = ".removed-"
    /// The file name prefixes of the edited and rescued pools that a built-in node's `PoolFolder` creates.
    private static let setAsidePrefixes = ["transactions.json.edited-", "transactions.json.rescued-"]
    /// Larger files are not compared, because reading them would block the daemon.
    private static let maxComparedBytes = 4 << 20
    /// A file of at most this size has no room for a transaction; the smallest is `[{}]`.
    private static let maxEmptyBytes = 3

    private let layout: Layout

    package init(_ layout: Layout) {
        self.layout = layout
    }

    package static func command(toSend path: String) -> String { "supervisor send - < \(ReadableText.forShell(path))" }

    /// Returns the name of the node that a file from ``paths()`` has belonged to.
    package static func node(ofPoolAt path: String) -> NodeName? {
        NodeName(text: File.split(path).name.prefix { $0 != "." })
    }

    package func paths() throws(SystemCallError) -> [String] {
        let names = try Directory.list(layout.stateFolder).filter { name in
            name.hasPrefix("node-") && name.drop { $0 != "." }.hasPrefix(Self.infix) && name.hasSuffix(".json")
        }
        return names.sorted().map { "\(layout.stateFolder)/\($0)" }
    }

    /// False only if it is certain that there is no such file.
    package var mayExist: Bool { (try? paths().isEmpty) != true }

    /// Returns the size of the pool in a node's folder; nil if there is none, or if it is empty.
    package func sizeOfPool(of node: NodeName) throws(SystemCallError) -> Int? {
        try size(ofPoolAt: layout.poolPath(of: node))
    }

    /// Returns the paths of the edited and rescued pool files in a node's folder. They may hold transactions that no
    /// node has.
    package func setAsidePools(of node: NodeName) throws(SystemCallError) -> [String] {
        let folder = layout.nodePath(node)
        guard try FileInfo.ifExists(at: folder, followingLinks: true)?.kind == .folder else { return [] }
        var paths: [String] = []
        for name in try Directory.list(folder) where Self.setAsidePrefixes.contains(where: name.hasPrefix) {
            if try size(ofPoolAt: "\(folder)/\(name)") != nil { paths.append("\(folder)/\(name)") }
        }
        return paths.sorted()
    }

    private func size(ofPoolAt path: String) throws(SystemCallError) -> Int? {
        guard let info = try FileInfo.ifExists(at: path, followingLinks: true),
            info.kind == .regular, info.sizeInBytes > Self.maxEmptyBytes
        else { return nil }
        return Int(info.sizeInBytes)
    }

    /// Keeps a pool file beyond its node's folder, and returns the new path. It is a hard link, so a full disk has room
    /// for it.
    package func keep(_ pool: String, of node: NodeName) throws(SystemCallError) -> String {
        let suffix = pool.trimmingPrefix(layout.poolPath(of: node))
        let path = "\(layout.stateFolder)/\(node)\(Self.infix)\(Timestamp.now().milliseconds)\(suffix).json"
        try File.share(try Directory.canonicalPath(pool), as: path)
        return path
    }

    /// Returns whether one of the other nodes has a pool file with the same bytes; false if that is unknown.
    package func hasTwin(_ node: NodeName, among others: [NodeName]) -> Bool {
        let read = { try? File.read(layout.poolPath(of: $0), limitInBytes: Self.maxComparedBytes) }
        guard let own = read(node) else { return false }
        return others.contains { (try? sizeOfPool(of: $0)) == own.count && read($0) == own }
    }
}
