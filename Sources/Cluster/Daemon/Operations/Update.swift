import Basics
import ClusterConfig
import ClusterFiles
import ControlAPI

/// Finds the files that have changed in the template since nodes got them, and copies them if that is wanted.
struct Update {
    let plan: ClusterPlan
    let nodes: NodeRegistry
    let store: any NodeStore
    let events: EventLog

    /// - Parameter isRequested: whether the user has asked for the copies. Clones of the user's node-1 always get them: the
    ///   original runs its new code, and they are there to run the same.
    func compare(_ starting: [Node], copying isRequested: Bool) throws(APIError) {
        let starting = starting.filter { $0.number != plan.original }
        if starting.isEmpty { return }
        let copies = isRequested || plan.original != nil
        do throws(APIError) {
            try store.reloadTemplate(withData: false)
            let all = nodes.planned
            for node in starting {
                let paths = try store.changedFiles(of: node.stored, among: all, copying: copies)
                guard copies, !paths.isEmpty else {
                    node.templateChanges.outdated = paths
                    continue
                }
                node.templateChanges.updated += paths
                let names = ReadableText.few(node.templateChanges.updated)
                events.record(
                    .nodeState,
                    node: node.name,
                    message: "\(node.name): took over \(names) from the template"
                )
            }
        } catch {
            if copies { throw error }
            // A node that keeps its files starts without the template.
            DaemonLog.write("cannot tell whether the template has changed: \(error)")
        }
    }
}
