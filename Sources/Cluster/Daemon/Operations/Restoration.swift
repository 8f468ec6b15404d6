import Basics
import ClusterConfig
import ClusterFiles
import ControlAPI
import Posix
import Supervision

/// Restores the nodes of an earlier daemon: their folders, and the processes that are still running.
struct Restoration {
    let record: ClusterRecord
    let plan: ClusterPlan
    /// Whether the cluster's directory has been moved or copied since.
    let hasMoved: Bool
    let mayStart: Bool
    let disposal: Disposal
    let faults: ClusterFaults

    /// Adds all nodes before restoring any of them, because each may report links to any other.
    func perform(at now: Instant) throws(SystemCallError) {
        let (store, events) = (disposal.store, disposal.events)
        var found: [(node: Node, recorded: NodeRecord)] = []
        var homeless: [String] = []
        for recorded in record.nodes {
            let stored = StoredNode(settings: plan.node(recorded), folder: recorded.folder)
            if try store.recover(stored) {
                try store.movePort(of: stored, from: recorded.port, to: stored.settings.port)
                found.append((add(stored, recorded, at: now), recorded))
                continue
            }
            homeless.append(recorded.name)
            let reason = "its folder is gone or has another id in \(FolderIdentity.fileName)"
            events.record(
                .warning,
                node: recorded.name,
                message: "\(recorded.name): removed from the cluster, because \(reason)"
            )
        }
        faults.restore(record.faults)
        if mayStart { store.recordInstalledFiles(among: disposal.nodes.planned) }
        for problem in store.clearLeftovers() { events.record(.warning, message: "not deleted: \(problem)") }
        try disposal.platform.killRemains(of: record, withoutFolder: homeless)
        let plans = earlierPlans(besides: found.first?.node.configuration)
        for (node, recorded) in found {
            try restore(node, recorded, startedWith: recorded.configuration.flatMap { plans[$0] }?.node(recorded))
        }
    }

    private func add(_ stored: StoredNode, _ recorded: NodeRecord, at now: Instant) -> Node {
        let past = LifecycleRecord(
            intent: recorded.intent,
            lastSpawn: recorded.lastSpawn,
            restarts: recorded.restarts,
            lastExit: recorded.lastExit.map { Exit(status: $0.status, at: Instant(of: $0.at, now: now)) }
        )
        let node = disposal.nodes.add(stored, isPrivateByRequest: recorded.isPrivateByRequest, past: past)
        node.history.exitedAt = recorded.lastExit?.at
        node.keepsFolder = recorded.keepsFolder
        node.membership = recorded.membership
        return node
    }

    /// Returns the plans with which the recorded processes were started, by their text.
    private func earlierPlans(besides present: String?) -> [String: ClusterPlan] {
        var plans: [String: ClusterPlan] = [:]
        for text in Set(record.nodes.compactMap(\.configuration)) where text != present {
            // A later release may have written keys that this one lacks. Today's file is the best guess then.
            DaemonLog.noting { plans[text] = try ClusterPlan.parse(text, file: "state.json", variables: [:]) }
            plans[text]?.hostBlock = plan.hostBlock
            if !mayStart { plans[text]?.lifecycle.health = nil }
        }
        return plans
    }

    private func restore(_ node: Node, _ recorded: NodeRecord, startedWith earlier: NodeSettings?)
        throws(SystemCallError)
    {
        if try node.adopt(recorded, in: record, startedWith: earlier) {
            // The paths in the environment of a moved process are wrong.
            if hasMoved, recorded.intent == .running, mayStart {
                node.handle { $0.restartRequested(at: node.loop.now) }
            }
        } else if recorded.intent == .removed {
            node.remove()
        } else if recorded.isMeantToRun, mayStart {
            node.start()
        }
    }
}

extension ClusterPlan {
    func node(_ recorded: NodeRecord) -> NodeSettings {
        node(recorded.number, createdWithPort: recorded.port, isPrivate: recorded.isPrivateByRequest)
    }
}
