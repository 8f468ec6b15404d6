import Basics
import ClusterConfig
import ClusterFiles
import ControlAPI
import Planning
import Posix

/// Restores the nodes of an earlier daemon: their folders, and the processes that are still running.
struct Restoration {
    let record: ClusterRecord
    let configuration: LoadedConfiguration
    /// Whether the cluster's directory has been moved or copied since.
    let hasMoved: Bool
    let mayStart: Bool
    let disposal: Disposal
    let executor: StepExecutor
    let copier: TemplateCopier
    let faults: ClusterFaults

    private var plan: ClusterPlan { configuration.plan }

    /// Adds all nodes before restoring any of them, because each may report links to any other.
    func perform(at now: Instant) throws(SystemCallError) {
        let (store, events) = (disposal.store, disposal.events)
        disposal.nodes.isSetUp = record.isSetUp
        let found = try RecordedNodes(configuration: configuration, mayStart: mayStart, disposal: disposal)
            .add(record.nodes, at: now)
        let homeless = record.nodes.map(\.name).filter { disposal.nodes[$0] == nil }
        for name in homeless {
            let reason = "its folder is gone, or the file \(FolderIdentity.fileName) in it has changed"
            events.record(.warning, node: name, message: "\(node: name): removed from the cluster, because \(reason)")
        }
        disposal.nodes.isCreated = record.isCreated || found.contains(where: \.node.runsUsersCode)
        faults.restore(record.faults)
        let halfCopied = mayStart ? store.repairRecords(of: disposal.nodes.all.map(\.stored)) : []
        for (node, recorded) in found where halfCopied.contains(node.name) {
            if !record.isAlive(recorded, in: node.services.layout) { copier.finishInterruptedCopy(to: node) }
        }
        for problem in store.clearLeftovers() { events.record(.warning, message: "not deleted: \(problem)") }
        try disposal.platform.killRemains(of: record, withoutFolder: homeless)
        for (node, recorded) in found { try restore(node, recorded) }
        // The paths in the environment of a moved process are wrong.
        guard hasMoved, mayStart else { return }
        let adopted = found.filter {
            $0.recorded.intent == .running && $0.node.process?.pid == $0.recorded.process?.pid
        }
        executor.begin(.restart, for: adopted.map(\.node).filter { $0.hasProcess && !$0.isJob })
    }

    private func restore(_ node: Node, _ recorded: NodeRecord) throws(SystemCallError) {
        // The dead nodes of roles are left to the `up` that has started this daemon. It follows `after`, and knows which
        // jobs have to run first.
        let restarts = recorded.role == nil
        if try node.adopt(recorded, in: record, restartsLost: restarts) {
            // A `port` in `overrides` affects only this node, so its next process uses that port without an update.
            if mayStart, node.hasProcess, plan.overrides[node.name]?.port != nil {
                node.setWanted(configuration.settings(for: node), from: configuration)
            }
        } else if recorded.intent == .removed {
            node.remove()
        } else if recorded.isMeantToRun, mayStart, restarts {
            node.start()
        }
    }
}

extension ClusterPlan {
    /// Returns a recorded node's settings. It keeps its port until `up` moves all nodes together.
    package func node(_ recorded: NodeRecord) -> NodeSettings {
        node(recorded.name, as: recorded.role, isPrivate: recorded.isPrivateByRequest, port: recorded.port)
    }
}

extension ClusterRecord {
    /// Marks the nodes whose processes have exited as stopped, if any node has another port now. `up` starts them, and
    /// knows which ports are about to be given up.
    package mutating func holdBackNodes(movedBy plan: ClusterPlan, in layout: Layout) {
        guard
            nodes.contains(where: {
                plan.node($0.name, as: $0.role).port != $0.port && plan.role(named: $0.role?.name) != nil
            })
        else { return }
        for (index, node) in nodes.enumerated() where node.isMeantToRun && !isAlive(node, in: layout) {
            nodes[index].intent = .stopped
        }
    }
}
