import ClusterConfig
import ClusterFiles

/// The outcome of a job's latest run.
extension Node {
    /// Whether the node is a job whose latest run has failed or was interrupted.
    var hasFailedJob: Bool { lastStart.settings.isJob && !isDone && history.exitedAt != nil }

    /// Whether the node is a job with `job: once` that has not succeeded on the present nodes.
    var isPendingJob: Bool { jobKind == .once && !wanted.runsOnRequest && !hasSucceededOnPresentNodes }

    var hasSucceededOnPresentNodes: Bool {
        guard isDone, lifecycle.lastExit?.status.isSuccess == true else { return false }
        let roles = wanted.rolesWithResults(among: services.allNodes().map(\.wanted))
        return succeededOn.isEmpty
            || foldersOfServers.allSatisfy { !roles.contains($0) || !$1.isDisjoint(with: succeededOn) }
    }

    /// The ids of the folders of all servers, by role.
    var foldersOfServers: [String: Set<String>] {
        var folders: [String: Set<String>] = [:]
        for server in services.allNodes() where !server.isJob {
            if case .id(let id) = server.folder { folders[server.role ?? "", default: []].insert(id) }
        }
        return folders
    }
}
