import Basics
import ClusterConfig
import ClusterFiles
import NodeDisk
import Planning
import Posix
import Supervision

/// Adds the nodes that a state file describes to the cluster, without their processes.
struct RecordedNodes {
    let configuration: LoadedConfiguration
    /// False if the daemon only stops nodes.
    let mayStart: Bool
    let disposal: Disposal

    /// Returns the added nodes. A node whose folder is gone is left out.
    func add(_ records: [NodeRecord], at now: Instant) throws(SystemCallError) -> [(node: Node, recorded: NodeRecord)] {
        let earlier = earlierConfigurations(of: records)
        var found: [(node: Node, recorded: NodeRecord)] = []
        for recorded in records {
            let started = recorded.configuration.flatMap { earlier[$0] }
            // Only the earlier file describes a node whose role is gone.
            let isDescribed = configuration.plan.role(named: recorded.role?.name) != nil
            let source = isDescribed ? configuration : started ?? configuration
            let stored = StoredNode(settings: source.plan.node(recorded), folder: recorded.folder)
            guard try disposal.store.recover(stored) else { continue }
            let past = LifecycleRecord(
                intent: recorded.role != nil && recorded.isMeantToRun ? .stopped : recorded.intent,
                lastSpawn: recorded.lastSpawn,
                restarts: recorded.restarts,
                lastExit: recorded.lastExit.map { Exit(status: $0.status, at: Instant(of: $0.at, now: now)) }
            )
            let node = disposal.nodes.add(stored, from: source, past: past)
            node.recall(recorded, startedWith: started)
            found.append((node, recorded))
        }
        return found
    }

    /// Returns the configurations with which the recorded processes were started, by their text.
    private func earlierConfigurations(of records: [NodeRecord]) -> [String: LoadedConfiguration] {
        var found = mayStart ? [configuration.text: configuration] : [:]
        for text in Set(records.compactMap(\.configuration)) where found[text] == nil {
            // A later release may have written keys that this one lacks. Today's file is the best guess then.
            DaemonLog.noting {
                var earlier = try ClusterPlan.parse(text, file: "state.json", variables: [:])
                earlier.hostBlock = configuration.plan.hostBlock
                if !mayStart { earlier.prepareForStopping() }
                found[text] = LoadedConfiguration(earlier, environment: configuration.environment)
                found[text]?.text = text
            }
        }
        return found
    }
}

extension ClusterPlan {
    /// Disables restarts and health checks.
    package mutating func prepareForStopping() {
        changeLifecycles {
            $0.restart = .never
            $0.health = nil
        }
    }
}
