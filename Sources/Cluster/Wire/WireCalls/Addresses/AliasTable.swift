import ClusterConfig
import ClusterFiles
import Posix

/// Finds the nodes behind a host name or a published port.
package struct AliasTable {
    package var byNode: [Int: NodeAliases] = [:] {
        didSet { published = Self.published(in: byNode) }
    }
    /// The node and its port for each published port of the machine.
    package private(set) var published: [UInt16: (node: Int, port: UInt16)] = [:]

    private static func published(in nodes: [Int: NodeAliases]) -> [UInt16: (node: Int, port: UInt16)] {
        nodes.reduce(into: [:]) { ports, entry in
            for (outer, inner) in entry.value.published {
                ports[UInt16(clamping: outer)] = (entry.key, UInt16(clamping: inner))
            }
        }
    }

    /// Returns the nodes with a name, which is in lower case. A role called `db-1` hides the first node of a role `db`.
    func nodes(named name: String) -> [Int] {
        // A node that does not exist yet has its address already, so a program need not look it up again.
        if let node = NodeName.number(ofName: name) { return [node] }
        let exact = byNode.filter { $1.role?.name == name || $1.hostName?.lowercased() == name }
        return (exact.isEmpty ? byNode.filter { $1.role?.hostNames.contains(name) == true } : exact).keys.sorted()
    }

    /// Returns the names that should lead to a node.
    func names(of node: Int) -> [String] { [NodeName.name(of: node)] + (byNode[node]?.role?.hostNames ?? []) }
}

/// The aliases in a cluster's state file, for a process that the daemon does not tell of new nodes.
package final class RecordedAliases {
    private let layout: Layout
    private var file: FileInfo?
    private var table = AliasTable()

    package init(of layout: Layout) {
        self.layout = layout
    }

    /// The table stays as it was if the file is gone, or cannot be read.
    var current: AliasTable {
        if let present = try? FileInfo(at: layout.statePath), present != file, let record = try? StateFile.load(layout)
        {
            file = present
            table.byNode = Dictionary(record.nodes.map { ($0.number, $0.aliases) }) { first, _ in first }
        }
        return table
    }
}
