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
    /// False once nodes without roles were found, so that a large mesh's file is not parsed at each change.
    private var mayHaveRoles = true

    /// - Parameter includingPast: whether the labels are for recorded events, whose nodes may have been replaced since.
    package init(_ layout: Layout, includingPast: Bool = false) {
        self.layout = layout
        guard includingPast, !read().nodes.isEmpty, let past = try? RecentEvents.left(at: layout.eventsPath) else {
            return
        }
        for event in past.events(after: 0) where event.kind == .nodeRemoved {
            if let node = event.node { labels.removals[node] = event.time }
        }
    }

    /// Returns the labels, after reading the state file again if it has changed.
    @discardableResult
    package func read() -> NodeLabels {
        guard mayHaveRoles, let current = try? FileInfo(at: layout.statePath), current != file else { return labels }
        file = current
        let nodes = (try? StateFile.load(layout))?.aliases ?? [:]
        mayHaveRoles = nodes.isEmpty || nodes.values.contains { $0.role != nil }
        labels.update(from: NodeLabels(nodes))
        return labels
    }
}
