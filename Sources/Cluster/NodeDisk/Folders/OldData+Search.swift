import ClusterConfig
import ClusterFiles
import Planning
import Posix

extension OldData {
    /// Searches for each role with `job: once`. Call this before the servers start and write their first files.
    ///
    /// The search covers the servers with `keep_data`. If the job comes after none of them, it also covers the servers
    /// that the job does come after.
    package static func search(among all: [NodeSettings], in layout: Layout) -> [String: OldData] {
        let search = DataSearch(in: layout)
        var found: [String: OldData] = [:]
        for job in all where job.job == .once && !job.runsOnRequest {
            let servers = all.filter { !$0.isJob }
            let kept = servers.filter { $0.keepsData == true }
            let others = kept.contains(where: job.comesAfter) ? [] : servers.filter(job.comesAfter)
            found[job.role?.name ?? ""] = first(of: kept + others, among: all, search)
        }
        return found
    }

    /// Returns whether a hook `ready` might find data in the nodes that a request creates.
    package static func existsForHooks(in new: NewNodes, _ layout: Layout) -> Bool {
        let hasHook = new.all.contains { $0.hooks.commands[.ready] ?? $0.hooks.commands[.readyOfRole] != nil }
        guard hasHook else { return false }
        // Many programs need their hook after each `down`, so the search is limited to a `directory` of their own.
        let servers = new.settings.filter { node in
            let hasDirectory =
                node.worksOutsideItsFolder(in: layout) && !layout.directory.isWithin(node.workingPath(in: layout))
            return hasDirectory && !node.isJob && (node.keepsData == true || !new.createsCluster)
        }
        return !new.takenBack.isEmpty || first(of: servers, among: new.all, DataSearch(in: layout)) != nil
    }

    private static func first(of servers: [NodeSettings], among all: [NodeSettings], _ search: DataSearch) -> OldData? {
        for server in servers {
            // `Preflight` refuses the request if a placeholder cannot be filled in.
            guard let path = search.firstFile(of: (try? server.filled(among: all)) ?? server) else { continue }
            return OldData(role: server.role?.name ?? "", path: path)
        }
        return nil
    }
}
