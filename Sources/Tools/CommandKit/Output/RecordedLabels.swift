import ClusterConfig
import ClusterFiles
import ControlAPI
import Posix

/// Reads the nodes' labels from the state file, which needs no daemon, and notices nodes that are added later.
///
/// If a file cannot be read, the nodes appear as node-N. That is no reason to withhold a log.
package final class RecordedLabels {
    private let layout: Layout
    private var labels = NodeLabels()
    /// The state file at the last reading.
    private var file: FileInfo?
    /// Whether a change of the state file can change the labels. This is false once nodes without roles were found, so
    /// that a large mesh's file is not parsed at each change.
    private var followsState = true
    /// How many nodes the state file had at the last reading; nil if it could not be read.
    package private(set) var nodeCount: Int?

    /// - Parameter includingPast: whether the labels are for recorded events, whose nodes may have been replaced since.
    package init(_ layout: Layout, includingPast: Bool = false) {
        self.layout = layout
        guard includingPast, !read().isEmpty, let past = try? RecentEvents.left(at: layout.eventsPath) else {
            return
        }
        for event in past.events(after: 0) where event.kind == .nodeRemoved {
            if let node = event.node { labels.removals[node] = event.time }
        }
    }

    /// Gives fixed labels to the nodes of a plan, for a command that runs copies of the cluster.
    package init(of plan: ClusterPlan, _ layout: Layout) {
        self.layout = layout
        let nodes = plan.nodeNames.map(plan.node).map {
            ($0.name, NodeAliases(role: $0.role, hostName: $0.configuredHostName))
        }
        labels = NodeLabels(Dictionary(uniqueKeysWithValues: nodes))
        followsState = false
    }

    /// Returns the labels, after reading the state file again if it has changed.
    @discardableResult
    package func read() -> NodeLabels {
        guard followsState, let current = try? FileInfo(at: layout.statePath), current != file else { return labels }
        file = current
        let record = try? StateFile.load(layout)
        nodeCount = record?.nodes.count
        let nodes = record?.aliases ?? [:]
        followsState = nodes.isEmpty || nodes.values.contains { $0.role != nil }
        labels.update(from: NodeLabels(nodes))
        return labels
    }
}
