import Basics
import ControlAPI

/// A change to cluster.yaml that the nodes do not have yet, because the daemon applies the file only when it starts.
package struct UnappliedConfiguration {
    package let file: String

    /// Returns nil if the daemon runs with the settings that the file has.
    package init?(_ status: ClusterStatus) {
        guard let file = status.unappliedConfiguration else { return nil }
        self.file = file
    }

    package var change: String { "\(file) has changed since the cluster was started" }

    package var advice: String {
        let option = file == "cluster.yaml" ? "" : " --file \(ReadableText.forShell(file))"
        return "Apply the change with: supervisor down --keep && supervisor up\(option)"
    }

    package var note: String { "\(change), and the nodes keep the old settings\n\(advice)" }
}
