import ClusterFiles
import Posix
import Supervision

/// Finds the nodes behind a host name or a published port.
package struct AliasTable {
    package var byNode: [NodeName: NodeAliases] = [:] {
        didSet { published = Self.published(in: byNode) }
    }
    /// The node and its port for each published port of the machine.
    package private(set) var published: [UInt16: (node: NodeName, port: UInt16)] = [:]

    private static func published(in nodes: [NodeName: NodeAliases]) -> [UInt16: (node: NodeName, port: UInt16)] {
        nodes.reduce(into: [:]) { ports, entry in
            for (outer, inner) in entry.value.published {
                ports[UInt16(clamping: outer)] = (entry.key, UInt16(clamping: inner))
            }
        }
    }

    /// Returns the names that should lead to a node.
    func names(of node: NodeName) -> [String] { [node.text] + (byNode[node]?.role?.hostNames ?? []) }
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
            table.byNode = record.aliases
        }
        return table
    }
}
