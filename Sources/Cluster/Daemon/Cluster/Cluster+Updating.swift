import Basics
import ClusterConfig
import ClusterFiles
import ControlAPI
import Posix

/// Copies changes of the template to existing nodes.
extension Cluster {
    /// Finds the files that have changed in the template since the nodes got them, and copies them if that is wanted.
    ///
    /// - Parameter updates: whether the user has asked for the copies. Clones of the user's node-1 always get them: the
    ///   original runs its new code, and they are there to run the same.
    func compareWithTemplate(_ nodes: [Node], _ template: TemplateFolder? = nil, updates: Bool) throws(APIError) {
        let nodes = nodes.filter { $0.number != setup.plan.original }
        if nodes.isEmpty { return }
        let updates = updates || setup.plan.original != nil
        do throws(APIError) {
            let template = if let template { template } else { try currentTemplate() }
            let all = self.nodes.map(\.settings)
            for node in nodes {
                let files = try template.render(setup.plan.values(of: node.settings, among: all))
                try compare(node, with: files, updates: updates)
            }
        } catch {
            if updates { throw error }
            // A node that keeps its files starts without the template.
            DaemonLog.write("cannot tell whether the template has changed: \(error)")
        }
        syncFoldersToDisk(of: nodes.filter { !$0.updated.isEmpty })
    }

    private func compare(_ node: Node, with files: [NodeFile], updates: Bool) throws(APIError) {
        do throws(SystemCallError) {
            // If the folder is missing, starting the node reports that.
            guard try folders.isOurs(node.name, node.folder) else { return }
            let changes = try folders.changes(of: node.name, to: files) { file in
                // A new file in the folder of a running node may be its data.
                setup.plan.original == nil || file.isCode
            }
            guard updates, !changes.isEmpty else {
                node.outdated = changes.map(\.path)
                return
            }
            try folders.install(changes, in: node.name)
            node.updated += changes.map(\.path)
        } catch {
            throw APIError(.internalError, "cannot copy the template's changes to \(node.name): \(error)")
        }
        let names = ReadableText.few(node.updated)
        events.record(.nodeState, node: node.name, message: "\(node.name): took over \(names) from the template")
    }

    /// Reads the template again only if it has changed, because several nodes are usually restarted together.
    func currentTemplate() throws(APIError) -> TemplateFolder {
        let template = try TemplateFolder.load(setup.plan, layout, unlessLike: latestTemplate)
        latestTemplate = template
        return template
    }

    /// Records the installed files in folders that the first release has made. An update needs that record.
    func recordInstalledFiles() {
        let all = nodes.map(\.settings)
        for node in nodes where node.number != setup.plan.original {
            if InstalledFiles.exist(in: node.folderPath) { continue }
            DaemonLog.noting {
                let files = try setup.template.render(setup.plan.values(of: node.settings, among: all))
                try folders.record(files, in: node.name)
            }
        }
    }
}
