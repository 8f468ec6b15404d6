import ClusterConfig
import Supervision

// Every request that stops or starts nodes is planned as a list of steps, which follow the order of `after`.
//
//     NodeStep      says what happens to one node, and which nodes that waits for; `plan` makes the steps of a request
//     PendingSteps  holds the steps of all requests until they are due
//     StepExecutor  carries them out, in the daemon

/// What a request does to one node. Nodes are named by their numbers.
package struct NodeStep: Equatable {
    package enum Action: Equatable {
        case start, restart, remove
        case stop(StopPurpose)

        package var startsProcess: Bool { self == .start || self == .restart }
    }

    package let node: NodeName
    package var action: Action
    /// The nodes that depend on this one. Its stop signal waits while any of them is stopping or about to stop, because
    /// they may still save data to it.
    package var awaitedExits: Set<NodeName> = []
    /// The nodes that this one depends on. Its stop signal also waits while any of them is restarting, because it may
    /// need to save data to them.
    var awaitedReturns: Set<NodeName> = []
    /// Its next process starts when these nodes are ready.
    var awaitedStarts: Set<NodeName> = []
    /// Its stop signal waits while any of these jobs runs: the node itself, or a job that works on it.
    package var awaitedJobs: Set<NodeName> = []
}

package enum StopPurpose {
    case request, reset, shutdown
}

extension NodeStep {
    /// What a plan needs to know of a node.
    package struct Subject {
        package enum Activity {
            /// It has no process.
            case idle
            case running
            /// An earlier request is stopping it.
            case stopping
            /// An earlier request is stopping it, and will start it again.
            case restarting
        }

        /// The settings that the node's current process was started with.
        let present: NodeSettings
        /// The settings for the node's next process. The role differs from that in ``present`` after a rename.
        let next: NodeSettings
        let activity: Activity
        /// Whether an earlier request has restarted it, and it is not ready yet.
        let isReturning: Bool

        package init(present: NodeSettings, next: NodeSettings, activity: Activity, isReturning: Bool = false) {
            self.present = present
            self.next = next
            self.activity = activity
            self.isReturning = isReturning
        }

        var name: NodeName { next.name }

        /// Returns whether later roles have to wait for this node: it gets a new process, or it is a job at work.
        fileprivate func isNotReadyYet(after action: Action?) -> Bool {
            if action == .restart { return true }
            return activity == .running ? present.isJob : action == .start
        }
    }

    /// Returns the steps of a request that names its nodes. A single node waits for no other.
    package static func plan(named requested: [NodeName: Action], among nodes: [Subject]) -> [NodeStep] {
        plan(requested, among: requested.count == 1 ? nodes.filter { requested[$0.name] != nil } : nodes)
    }

    /// Returns the steps of a request, with the earlier roles first. Nodes stop before the roles that they come after, and
    /// start after them.
    ///
    /// - Parameters:
    ///   - nodes: those with an action, and any others that are to be considered. A database then also waits for an app that
    ///     an earlier request is still stopping.
    ///   - sparingJobs: whether running jobs finish first. Only a request that names its nodes cuts one short.
    static func plan(_ requested: [NodeName: Action], among nodes: [Subject], sparingJobs: Bool = false) -> [NodeStep] {
        let jobs = Set(nodes.filter { $0.present.isJob && $0.activity != .idle }.map(\.name))
        var actions = requested
        var users: [String: Set<NodeName>] = [:]
        var members: [String: Set<NodeName>] = [:]
        var startingMembers: [String: Set<NodeName>] = [:]
        for node in nodes {
            if node.activity == .restarting, actions[node.name] == nil { actions[node.name] = .start }
            for role in node.present.prerequisites where node.activity != .idle {
                users[role, default: []].insert(node.name)
            }
            guard let role = node.next.role?.name else { continue }
            members[role, default: []].insert(node.name)
            if node.isNotReadyYet(after: actions[node.name]) {
                startingMembers[role, default: []].insert(node.name)
            }
        }
        return nodes.sorted(on: \.next.prerequisites.count).compactMap { node in
            guard let action = actions[node.name] else { return nil }
            var step = NodeStep(node: node.name, action: action)
            if node.activity == .running, action == .start { return step }
            // A database in the middle of a restart has to come back for its users, so its stop waits too.
            let isStoppedOnItsWayBack = node.isReturning && !action.startsProcess
            if let role = (node.present.role ?? node.next.role)?.name,
                node.activity == .running || isStoppedOnItsWayBack
            {
                step.awaitedExits = users[role] ?? []
            }
            if sparingJobs, action == .restart {
                step.awaitedJobs = jobs.intersection(step.awaitedExits + [node.name])
            }
            for earlier in node.present.prerequisites where node.activity == .running {
                step.awaitedReturns.formUnion(members[earlier] ?? [])
            }
            for role in node.next.prerequisites where action.startsProcess {
                step.awaitedStarts.formUnion(startingMembers[role] ?? [])
            }
            return requested[node.name] == nil && step.awaitedStarts.isEmpty ? nil : step
        }
    }
}
