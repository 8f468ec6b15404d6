import ClusterConfig
import ClusterFiles
import Posix

/// Finds out whether cluster.yaml still says what the daemon has read at its start.
struct ConfigurationCheck {
    private let layout: Layout
    private let plan: ClusterPlan
    /// The file at the latest check; nil if there was none. It is parsed only when this changes.
    private var file: FileInfo?
    private var differs = false

    init(_ layout: Layout, _ plan: ClusterPlan) {
        self.layout = layout
        self.plan = plan
        file = try? FileInfo(at: layout.configFile, followingLinks: true)
    }

    /// Returns the file's name if its settings differ from the daemon's, or if it has become invalid. An edit of its
    /// comments makes no difference.
    mutating func unappliedFile() -> String? {
        let present = try? FileInfo(at: layout.configFile, followingLinks: true)
        if present != file { (file, differs) = (present, (try? ClusterPlan.load(layout)) != plan) }
        return differs ? layout.file ?? "cluster.yaml" : nil
    }
}
