import ClusterConfig
import ClusterFiles
import CommandKit
import ControlAPI
import Posix

/// Reads the nodes' roles from the state file, which needs no daemon, and notices nodes that are added later.
///
/// If a file cannot be read, the labels lack their roles. That is no reason to withhold a log.
package final class RecordedRoles {
    private let layout: Layout
    private var labels = RoleLabels()
    /// The state file at the last reading.
    private var file: FileInfo?
    /// False once nodes without roles were found, so that a large mesh's file is not parsed at each change.
    private var mayHaveRoles = true
    private lazy var configured: [String] = (try? layout.loadPlan())?.roleNames ?? []

    /// - Parameter includingPast: whether the labels are for recorded events, whose nodes may have been replaced since.
    package init(_ layout: Layout, includingPast: Bool = false) {
        self.layout = layout
        guard !read().nodes.isEmpty, includingPast, let past = try? RecentEvents.left(at: layout.eventsPath) else {
            return
        }
        for event in past.events(after: 0) where event.kind == .nodeRemoved {
            if let node = event.node { labels.removals[node] = event.time }
        }
    }

    /// Returns the labels, after reading the state file again if it has changed.
    package func read() -> RoleLabels {
        guard mayHaveRoles, let current = try? FileInfo(at: layout.statePath), current != file else { return labels }
        file = current
        let nodes = (try? StateFile.load(layout))?.nodes ?? []
        var roles: [String: String] = [:]
        for node in nodes { roles[node.name] = node.role?.name }
        mayHaveRoles = nodes.isEmpty || !roles.isEmpty
        labels.update(from: RoleLabels(roles, configured: Set(roles.values).count == 1 ? configured : []))
        return labels
    }
}
