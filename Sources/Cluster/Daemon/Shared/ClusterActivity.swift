import ControlAPI

/// What the cluster as a whole is doing, and which requests that rules out.
package final class ClusterActivity {
    package enum State {
        case running, resetting
        /// The daemon was started to finish an interrupted `down`, perhaps without a valid configuration.
        case onlyStopping
        case goingDown
    }

    package var current: State

    init(_ current: State) {
        self.current = current
    }

    package func check(_ operation: Route.Operation) throws(APIError) {
        switch (current, operation) {
        case (.resetting, .reset): throw APIError(.conflict, "another reset is in progress")
        case (.resetting, .cutPower), (.resetting, .writeBack), (.resetting, .undelete):
            throw APIError(.conflict, "a reset is in progress")
        case (.onlyStopping, _) where operation.startsNodes:
            throw APIError(
                .unavailable,
                "a `supervisor down` was interrupted; finish it with: supervisor down --keep\n"
                    + "If you leave out --keep, the nodes' data is deleted"
            )
        case (.goingDown, _) where operation.startsNodes || operation.changesNodesOrFaults: throw .goingDown
        default: break
        }
    }
}

extension Route.Operation {
    fileprivate var startsNodes: Bool {
        [.addNodes, .start, .restart, .reset, .join, .leave, .wipe, .setCommand, .undelete].contains(self)
    }

    fileprivate var changesNodesOrFaults: Bool {
        [.stop, .kill, .pause, .resume, .removeNode, .setFaults, .heal, .setTrap, .cutPower, .writeBack].contains(self)
    }
}

extension APIError {
    package static let goingDown = APIError(.unavailable, "the cluster is going down")
}
