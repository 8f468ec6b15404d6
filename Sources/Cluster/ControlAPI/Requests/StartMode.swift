/// Whether a command that starts nodes was given `--update`.
package enum StartMode: Sendable {
    /// Running nodes stay as they are. A variable that the command's shell lacks keeps the value that it has in the
    /// cluster, so a command in a second terminal does not lose a virtual environment of the first.
    case plain
    /// Nodes that are out of date are restarted. The variables of the command's shell, including PATH, replace the
    /// saved values.
    case update
}

/// How much of the cluster a comparison with its files covers. A wider scope takes longer.
package enum ComparisonScope: Sendable {
    /// Only the keys of cluster.yaml.
    case settings
    /// The keys, and each node's program and files.
    case nodes
    /// All of that, and the lists of peers that still name earlier members. This reads every node's folder.
    case nodesAndPeerLists
}
