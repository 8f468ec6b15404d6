import ClusterFiles

/// The outcome of a job's latest run.
extension Node {
    /// Whether the node is a job whose latest run has failed or was interrupted.
    var hasFailedJob: Bool { lastStart.settings.isJob && !isDone && history.exitedAt != nil }

    /// Whether the node is a job with `job: once` that has not succeeded on the present nodes.
    var isPendingJob: Bool { jobKind == .once && !wanted.runsOnRequest && !hasSucceededOnPresentNodes }

    var hasSucceededOnPresentNodes: Bool {
        guard isDone, lifecycle.lastExit?.status.isSuccess == true else { return false }
        let present = foldersWithData
        let isReplaced = succeededOn.contains { role, folders in present[role]?.isDisjoint(with: folders) == true }
        // A renamed role has its old folders under a new name.
        let isAllGone =
            !succeededOn.isEmpty && Set(succeededOn.values.joined()).isDisjoint(with: present.values.joined())
        return !isReplaced && !isAllGone
    }

    /// The ids of the folders in which the results of a job may lie, by role. These are the folders of the servers with
    /// `keep_data`, or else those of all servers. Only messages depend on this guess.
    var foldersWithData: [String: Set<String>] {
        let servers = services.allNodes().filter { !$0.isJob }
        let marked = servers.filter(\.isMarked)
        var folders: [String: Set<String>] = [:]
        for server in marked.isEmpty ? servers : marked {
            if case .id(let id) = server.folder { folders[server.role ?? "", default: []].insert(id) }
        }
        return folders
    }
}
