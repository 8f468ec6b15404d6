import Basics
import CommandKit
import ControlAPI

/// What a start of nodes has done with the files that had changed in the template.
struct TemplateNews {
    static let option = CommandOption("update", "first copy the files that have changed in the template to the nodes")

    /// The nodes that were started.
    var nodes: [NodeStatus] = []

    /// Which nodes have taken over what. They may differ: a node keeps the files that were edited in its folder.
    var updates: [(nodes: [String], files: [String])] {
        Dictionary(grouping: nodes.filter { !$0.updated.isEmpty }) { $0.updated.sorted() }
            .map { files, nodes in (nodes.map(\.name), files) }
    }

    /// The same for people.
    var sentences: [String] {
        updates.map { "\(ReadableText.few($0.nodes)) took over the new \(ReadableText.few($0.files))" }.sorted()
    }

    /// How to get the changes that the nodes lack; nil if they lack none.
    var hint: String? {
        let behind = nodes.filter { !$0.outdated.isEmpty }
        guard let first = behind.first else { return nil }
        let files = ReadableText.few(Set(behind.flatMap(\.outdated)).sorted())
        return "\(files) changed in the template, but not in \(ReadableText.few(behind.map(\.name)))\n"
            + "Copy the changes with: supervisor restart \(behind.count == 1 ? first.name : "all") --update"
    }
}

extension TemplateNews {
    init(of names: [String], in status: ClusterStatus) {
        let names = Set(names)
        nodes = status.nodes.filter { names.contains($0.name) }
    }
}
