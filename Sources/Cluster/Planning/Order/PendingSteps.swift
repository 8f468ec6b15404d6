import Supervision

/// Holds the steps that are not due yet, and what the nodes' next processes wait for. Nodes are named by their numbers.
package struct PendingSteps {
    private var steps: [NodeName: NodeStep] = [:]
    /// The keys of `steps`, in the order in which they were planned.
    private var order: [NodeName] = []
    private var awaitedStarts: [NodeName: Set<NodeName>] = [:]

    package init() {}

    package var hasSteps: Bool { !steps.isEmpty }

    /// Returns the action that a node is waiting for; nil if there is none.
    package func action(for node: NodeName) -> NodeStep.Action? { steps[node]?.action }

    /// Returns the nodes that have to be ready before a node gets its next process.
    package func starts(awaitedBy node: NodeName) -> Set<NodeName> { awaitedStarts[node] ?? [] }

    /// Adds the steps of a request. If a node is still waiting to be stopped, it goes on waiting, and the latest request
    /// decides what follows. Only a removal is final.
    package mutating func add(_ new: [NodeStep]) {
        for var step in new {
            if let earlier = steps[step.node] {
                if earlier.action == .remove { continue }
                if step.action == .start {
                    step.action = .restart
                    step.awaitedJobs = earlier.awaitedJobs
                }
                step.awaitedExits.formUnion(earlier.awaitedExits)
                step.awaitedReturns.formUnion(earlier.awaitedReturns)
            } else {
                order.append(step.node)
            }
            steps[step.node] = step
        }
    }

    /// Removes and returns the steps that wait for nothing any more.
    ///
    /// - Parameters:
    ///   - ending: the nodes that have been told to stop, and still have processes.
    ///   - returning: the nodes that have just been restarted, and are not ready yet.
    ///   - jobs: the jobs that are running.
    package mutating func takeDueSteps(ending: Set<NodeName>, returning: Set<NodeName> = [], jobs: Set<NodeName> = [])
        -> [NodeStep]
    {
        let waiting = order.compactMap { steps[$0] }
        var due = waiting.filter { step in
            step.awaitedReturns.isDisjoint(with: returning) && step.awaitedJobs.isDisjoint(with: jobs)
                && !step.awaitedExits.contains { steps[$0] != nil || ending.contains($0) }
        }
        // Nodes that were started with different versions of cluster.yaml may come after each other.
        if due.isEmpty, ending.isEmpty, returning.isEmpty, jobs.isEmpty { due = waiting }
        for step in due {
            steps[step.node] = nil
            awaitedStarts[step.node] = step.awaitedStarts.isEmpty ? nil : step.awaitedStarts
        }
        order.removeAll { steps[$0] == nil }
        return due
    }

    /// Notes that a node has got its process. A restart after a crash then waits for nobody.
    package mutating func launched(_ node: NodeName) { awaitedStarts[node] = nil }

    /// Drops a removed node, whose number may go to another.
    package mutating func forget(_ node: NodeName) {
        steps[node] = nil
        order.removeAll { $0 == node }
        awaitedStarts[node] = nil
    }
}
