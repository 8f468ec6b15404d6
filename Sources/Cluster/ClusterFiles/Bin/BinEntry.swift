import Basics
import ControlAPI
import Posix
import Supervision

/// A folder in the ``Bin``, with everything that one command has deleted.
///
/// Its name, such as `3.down.1799407999000`, has its number, the command, and the time in milliseconds since 1970.
package struct BinEntry: Equatable, Sendable {
    package enum Command: String, Sendable {
        case down, remove, reset, restore, undelete
    }

    /// A file or a folder in an entry. Its name there says where it belongs.
    package enum Item: Equatable, Sendable {
        /// `node-3`.
        case folder(ofNode: NodeName)
        /// `node-3.transactions.json`.
        case pool(ofNode: NodeName)
        /// A pool that was saved in `.supervisor`, under a name such as `node-3.before-loop.json`.
        case savedPool(name: String)

        private static let poolSuffix = ".transactions.json"

        fileprivate init?(name: String) {
            guard let node = NodeName(text: name.prefix { $0 != "." }), name == node.text || name.hasSuffix(".json")
            else { return nil }
            switch name.dropFirst(node.text.count) {
            case "": self = .folder(ofNode: node)
            case Self.poolSuffix: self = .pool(ofNode: node)
            default: self = .savedPool(name: name)
            }
        }

        package var name: String {
            switch self {
            case .folder(let node): node.text
            case .pool(let node): node.text + Self.poolSuffix
            case .savedPool(let name): name
            }
        }

        /// Returns the path that the item has outside the bin.
        func place(in layout: Layout) -> String {
            switch self {
            case .folder(let node): layout.nodePath(node)
            case .pool(let node): Directory.resolved(layout.poolPath(of: node))
            case .savedPool(let name): "\(layout.stateFolder)/\(name)"
            }
        }
    }

    package static let maxNumber = 1_000_000_000

    package let number: Int
    package let command: Command
    package let time: Timestamp
    package let path: String

    var statePath: String { "\(path)/state.json" }
    private var sizePath: String { "\(path)/size" }

    init(number: Int, command: Command, time: Timestamp, in bin: String) {
        self.number = number
        self.command = command
        self.time = time
        path = "\(bin)/\(number).\(command.rawValue).\(time.milliseconds)"
    }

    init?(named name: String, in bin: String) {
        let parts = name.split(separator: ".").map(String.init)
        guard parts.count == 3, let number = Int(parts[0]), (1...Self.maxNumber).contains(number),
            let command = Command(rawValue: parts[1]), let time = Int64(parts[2]), time >= 0
        else { return nil }
        self.init(number: number, command: command, time: Timestamp(milliseconds: time), in: bin)
        guard File.split(path).name == name else { return nil }
    }

    package func path(of item: Item) -> String { "\(path)/\(item.name)" }

    package func items() throws(SystemCallError) -> [Item] { try Directory.list(path).compactMap(Item.init) }

    /// Returns the cluster's state from just before the deletion; nil if it had none.
    package func record() throws(APIError) -> ClusterRecord? { try StateFile.load(at: statePath) }

    /// Moves an item from its place into this entry.
    package func take(_ item: Item, from layout: Layout) throws(SystemCallError) {
        try Tree.move(item.place(in: layout), to: path(of: item))
        try File.remove(sizePath)
    }

    /// Returns the entry's disk usage. The result is cached in a file, because measuring walks the whole tree.
    package func sizeInBytes() -> Int {
        let noted = try? File.read(sizePath, limitInBytes: 16)
        if let size = noted.flatMap({ Int(String(decoding: $0, as: UTF8.self)) }) { return size }
        let size = Tree.allocatedBytes(under: path)
        // On a full disk, the next call measures again.
        try? File.replace(sizePath, with: Array("\(size)".utf8), mode: 0o600, isDurable: false)
        return size
    }
}

extension [BinEntry.Item] {
    /// Returns a phrase such as `db and web, and 2 files of transactions`.
    ///
    /// - Parameter nodes: the nodes whose folders are among the items.
    package func text(naming nodes: [NodeName]) -> Sentence {
        let pools = count { if case .folder = $0 { false } else { true } }
        let files: Sentence = "\(ReadableText.count(pools, "file")) of transactions"
        if nodes.isEmpty { return files }
        return pools == 0 ? "\(nodes: nodes)" : "\(nodes: nodes), and \(files)"
    }
}
