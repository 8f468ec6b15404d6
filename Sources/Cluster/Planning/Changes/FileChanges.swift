import ClusterConfig

/// How a node's folder differs from the template.
package struct FileChanges {
    /// The files that somebody has changed or added in the template, or changed through cluster.yaml.
    package var edited: [NodeFile] = []
    /// These changes cause no restart, but an update writes them too: peer lists after `add` and `remove`, new folders,
    /// and data of the user's node-1.
    package var incidental: [NodeFile] = []
    /// The paths that have left the template.
    package var deleted: [String] = []
    /// The folders that were removed from the template and contain no data of the node. Deleting them needs no restart.
    package var emptied: [String] = []
    /// The paths that would be among the edited ones, if their copies had not been changed.
    package var kept: [String] = []
    /// The same for lists after `add` and `remove`.
    package var keptWithOldPeers: [String] = []
    /// The paths that have left the template, but stay because they are the node's data now.
    package var spared: [String] = []
    /// Whether the folder was made for another port than the node has now.
    package var hasOtherPort = false
    /// Whether the latest copy into the folder was interrupted.
    package var isUnfinished = false

    package init() {}

    package var paths: [String] { edited.map(\.path) + deleted }
    package var written: [NodeFile] { incidental + edited }

    /// Returns the changes that a node gets. That may be more than the selection, if the node cannot run without them.
    package func only(_ selection: Selection) -> FileChanges {
        if selection == .all || isUnfinished { return self }
        var part = FileChanges()
        if selection == .nothing, !hasOtherPort { return part }
        part.edited = edited.filter { $0.roster != nil }
        part.incidental = incidental.filter { $0.roster != nil }
        return part
    }

    /// Which of the changes a node gets.
    package enum Selection {
        case all
        /// Only the files with placeholders, which a node needs when ports have moved.
        case withPlaceholders
        case nothing
    }

    /// How much a comparison has to find.
    package enum Detail {
        /// The ``incidental`` changes may be left out, so that a cached result can be used more often.
        case reasonsForRestart
        case everything
    }
}
