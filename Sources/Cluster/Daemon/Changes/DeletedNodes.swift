import ClusterFiles
import ControlAPI
import NodeDisk
import Planning

/// Removes the nodes whose folders the user has deleted, and remembers them so that the next `up` makes them again.
package final class DeletedNodes {
    private let nodes: NodeRegistry
    private let store: any NodeStore
    private let events: EventLog
    /// The number and the role of each such node.
    private(set) var seats: [ClusterFacts.Seat] = []

    init(_ parts: SharedParts, _ store: any NodeStore) {
        nodes = parts.nodes
        events = parts.events
        self.store = store
    }

    var haveAllExited: Bool { !nodes.all.contains(where: isDeleted) }

    /// Removes the nodes whose folders are gone, so that no process keeps a port without a folder.
    package func removeIfFolderIsLost(_ candidates: [Node]) {
        DaemonLog.noting {
            for node in candidates where !isDeleted(node) {
                guard try store.isLost(node.stored, inUseBy: node.process?.pid) else { continue }
                seats.append((node.name, node.wanted.role))
                let message: Sentence = "\(node: node.name): its folder was deleted; `supervisor up` makes it again"
                events.record(.nodeState, code: .folderDeleted, node: node.name, message: message)
                // The removal must not delete a new folder that has taken the name meanwhile.
                node.keepFolder()
                node.remove()
            }
        }
    }

    /// Forgets the nodes that have been made again.
    func forget(_ new: [Node]) {
        seats.removeAll { seat in new.contains { $0.name == seat.name } }
    }

    private func isDeleted(_ node: Node) -> Bool { seats.contains { $0.name == node.name } }
}
