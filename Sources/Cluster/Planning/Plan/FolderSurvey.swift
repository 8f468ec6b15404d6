import ClusterConfig
import Supervision

/// The files and folders with a node's name that belong to no node of the cluster, by number.
package struct FolderSurvey {
    package enum Entry: Equatable {
        /// `remove --keep` has left it.
        case kept
        /// The user has copied it from their node-1.
        case clone
        /// `obstacle` says why it cannot run as a clone.
        case foreign(isUsers: Bool, obstacle: String? = nil)
    }

    package var entries: [NodeName: Entry] = [:]
    /// The roles of the nodes whose folders were kept.
    package var keptRoles: [NodeName: NodeRole] = [:]
    /// How the user could run a foreign node-1.
    package var advice: String?

    package init() {}
}
