import ClusterFiles
import ControlAPI
import Posix

/// Deletes the folders of nodes whose last process has exited, and forgets the nodes.
final class Disposal {
    /// Why a folder is left, although the request was to delete it.
    static let keptByOther = "another request has asked to keep it"

    let nodes: NodeRegistry
    let store: any NodeStore
    let platform: any Platform
    let events: EventLog
    let handovers: Handovers
    /// The folders that removed nodes have left against the request, each with the reason, by the node's name.
    private(set) var leftBehind: [String: String] = [:]

    init(_ parts: SharedParts, _ store: any NodeStore, _ platform: any Platform) {
        nodes = parts.nodes
        events = parts.events
        handovers = Handovers(parts)
        self.store = store
        self.platform = platform
    }

    func finishRemoval(of node: Node) {
        platform.release(node)
        do throws(SystemCallError) {
            try handovers.begin(node)
            leftBehind[node.name] = node.keepsFolder ? nil : deleteFolder(of: node)?.problem
        } catch {
            leftBehind[node.name] = "\(node.folderPath): its transactions could not be saved elsewhere: \(error)"
            node.keepFolder()
        }
        if node.keepsFolder { DaemonLog.noting { try store.markAsKept(node.stored, isDone: node.isDone) } }
        // A later `up` takes the data back, so its jobs have to stay done through a `down`.
        for job in nodes.all where node.keepsFolder && node.isMarked && job.mayHaveFilled(node) { job.mark() }
        nodes.forget([node])
        events.record(.nodeRemoved, node: node.name, message: "\(node: node.name): removed")
    }

    /// Deletes the folders of all nodes. A node whose folder cannot be deleted stays recorded, so that the next `down`
    /// retries.
    ///
    /// - Returns: the paths that are not ours, and those that could not be deleted, each with the reason.
    func deleteAll(besides kept: Set<String>) -> (left: [String], failed: [String]) {
        var (left, failed) = ([String](), store.clearLeftovers())
        var gone: [Node] = []
        for node in nodes.all where !kept.contains(node.name) {
            let rest = deleteFolder(of: node, savingSetup: !kept.isEmpty)
            if let rest, !rest.isForeign {
                failed.append(rest.problem)
                continue
            }
            if let rest { left.append(rest.problem) }
            gone.append(node)
        }
        nodes.forget(gone)
        return (left + store.foreignFolders(besides: left + failed + nodes.all.map { "\($0.folderPath):" }), failed)
    }

    /// Deletes a node's folder. If it remains, warns and returns its path with the reason.
    private func deleteFolder(of node: Node, savingSetup: Bool = false) -> (problem: String, isForeign: Bool)? {
        let left: (problem: String, isForeign: Bool)
        do throws(SystemCallError) {
            if savingSetup { try store.saveSetup(of: node.stored) }
            if try store.delete(node.stored) == .deleted { return nil }
            let reason =
                "the supervisor cannot be sure that it created this folder, "
                + "because the file \(FolderIdentity.fileName) in it is missing or has changed"
            left = ("\(node.folderPath): \(reason). Delete the folder yourself if you do not need it", isForeign: true)
        } catch {
            left = ("\(node.folderPath): \(error)", isForeign: false)
        }
        events.record(.warning, node: node.name, message: "not deleted: \(left.problem)")
        return left
    }
}
