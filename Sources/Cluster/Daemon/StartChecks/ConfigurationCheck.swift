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

    /// Returns the name of the configuration file if the user has changed a setting or made the file invalid; otherwise
    /// nil. Changed comments do not count.
    mutating func unappliedFile() -> String? {
        let present = try? FileInfo(at: layout.configFile, followingLinks: true)
        if present != file {
            var loaded = try? ClusterPlan.load(layout)
            loaded?.hostBlock = plan.hostBlock
            (file, differs) = (present, loaded != plan)
        }
        return differs ? layout.file ?? "cluster.yaml" : nil
    }
}
