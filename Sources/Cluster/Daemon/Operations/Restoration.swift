import Basics
import ClusterConfig
import ClusterFiles
import ControlAPI
import Posix
import Supervision

/// Restores the nodes of an earlier daemon: their folders, and the processes that are still running.
struct Restoration {
    let record: ClusterRecord
    let configuration: LoadedConfiguration
    /// Whether the cluster's directory has been moved or copied since.
    let hasMoved: Bool
    let mayStart: Bool
    let disposal: Disposal
    let executor: StepExecutor
    let faults: ClusterFaults
    let onceJobs: OnceJobs

    private var plan: ClusterPlan { configuration.plan }

    /// Adds all nodes before restoring any of them, because each may report links to any other.
    func perform(at now: Instant) throws(SystemCallError) {
        let (store, events) = (disposal.store, disposal.events)
        var found: [(node: Node, recorded: NodeRecord)] = []
        var homeless: [String] = []
        let earlier = earlierConfigurations()
        disposal.nodes.isSetUp = record.isSetUp
        disposal.nodes.readyHooks = readyHooks(in: earlier)
        for recorded in record.nodes {
            // Only the earlier file describes a node whose role is gone.
            let isDescribed = plan.role(named: recorded.role?.name) != nil
            let source = isDescribed ? configuration : recorded.configuration.flatMap { earlier[$0] } ?? configuration
            let stored = StoredNode(settings: source.plan.node(recorded), folder: recorded.folder)
            if try store.recover(stored) {
                let node = add(stored, recorded, from: source, at: now)
                node.recall(recorded, startedWith: recorded.configuration.flatMap { earlier[$0] })
                found.append((node, recorded))
                continue
            }
            homeless.append(recorded.name)
            let reason = "its folder is gone, or the file \(FolderIdentity.fileName) in it has changed"
            events.record(
                .warning,
                node: recorded.name,
                message: "\(node: recorded.name): removed from the cluster, because \(reason)"
            )
        }
        faults.restore(record.faults)
        if mayStart { store.recordInstalledFiles(of: disposal.nodes.all.map(\.stored)) }
        for problem in store.clearLeftovers() { events.record(.warning, message: "not deleted: \(problem)") }
        try disposal.platform.killRemains(of: record, withoutFolder: homeless)
        for (node, recorded) in found { try restore(node, recorded) }
        for (node, recorded) in found where node.jobKind == .once && !node.hasProcess {
            if recorded.isMeantToRun, recorded.process != nil { try onceJobs.noteLostResult(of: node) }
        }
        // The paths in the environment of a moved process are wrong.
        guard hasMoved, mayStart else { return }
        let adopted = found.filter {
            $0.recorded.intent == .running && $0.node.process?.pid == $0.recorded.process?.pid
        }
        executor.begin(.restart, for: adopted.map(\.node).filter { $0.hasProcess && !$0.isJob })
    }

    private func add(
        _ stored: StoredNode,
        _ recorded: NodeRecord,
        from configuration: LoadedConfiguration,
        at now: Instant
    )
        -> Node
    {
        let past = LifecycleRecord(
            intent: recorded.role != nil && recorded.isMeantToRun ? .stopped : recorded.intent,
            lastSpawn: recorded.lastSpawn,
            restarts: recorded.restarts,
            lastExit: recorded.lastExit.map { Exit(status: $0.status, at: Instant(of: $0.at, now: now)) }
        )
        return disposal.nodes.add(stored, from: configuration, past: past)
    }

    /// Returns the hooks that have run. Earlier releases have not recorded them, and neither does `up --recover`.
    private func readyHooks(in earlier: [String: LoadedConfiguration]) -> ReadyHooks {
        if let commands = record.readyHooks { return ReadyHooks(commands: commands) }
        return ReadyHooks(
            assumingSuccessIn: Set(record.nodes.map(\.configuration)).map { $0.flatMap { earlier[$0]?.plan } ?? plan }
        )
    }

    /// Returns the configurations with which the recorded processes were started, by their text.
    private func earlierConfigurations() -> [String: LoadedConfiguration] {
        var found = mayStart ? [configuration.text: configuration] : [:]
        for text in Set(record.nodes.compactMap(\.configuration)) where found[text] == nil {
            // A later release may have written keys that this one lacks. Today's file is the best guess then.
            DaemonLog.noting {
                var earlier = try ClusterPlan.parse(text, file: "state.json", variables: [:])
                earlier.hostBlock = plan.hostBlock
                if !mayStart { earlier.prepareForStopping() }
                found[text] = LoadedConfiguration(earlier, environment: configuration.environment)
                found[text]?.text = text
            }
        }
        return found
    }

    private func restore(_ node: Node, _ recorded: NodeRecord) throws(SystemCallError) {
        // The dead nodes of roles are left to the `up` that has started this daemon. It follows `after`, and knows which
        // jobs have to run first.
        let restarts = recorded.role == nil
        if try node.adopt(recorded, in: record, restartsLost: restarts) {
            // A `port` in `overrides` affects only this node, so its next process uses that port without an update.
            if mayStart, node.hasProcess, plan.overrides[node.number]?.port != nil {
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
    func node(_ recorded: NodeRecord) -> NodeSettings {
        node(recorded.number, as: recorded.role, isPrivate: recorded.isPrivateByRequest, port: recorded.port)
    }
}

extension ClusterRecord {
    /// Marks the nodes whose processes have exited as stopped, if any node has another port now. `up` starts them, and
    /// knows which ports are about to be given up.
    mutating func holdBackNodes(movedBy plan: ClusterPlan, in layout: Layout) {
        guard
            nodes.contains(where: {
                plan.node($0.number, as: $0.role).port != $0.port && plan.role(named: $0.role?.name) != nil
            })
        else { return }
        for (index, node) in nodes.enumerated() where node.isMeantToRun && !isAlive(node, in: layout) {
            nodes[index].intent = .stopped
        }
    }
}
