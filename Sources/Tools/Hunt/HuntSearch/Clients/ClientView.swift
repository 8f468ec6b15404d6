import HuntModel
import HuntStories
import Supervision

/// What the clients of a story have learnt from their answers. It decides which nodes they ask, and when they retry.
package struct ClientView: Sendable {
    /// One attempt at a story's request.
    package struct Try: Sendable {
        package let step: ClientRequest
        package let operation: ClientOperation
        /// The nodes to ask, one after the other while they refuse.
        package let order: [NodeName]
    }

    private let needs: CheckerNeeds
    private var formerLeader: NodeName?
    /// The latest value of each key that a client has written or read.
    private var latest: [String: String] = [:]
    private var retries = 0
    package private(set) var leader: NodeName
    package private(set) var calls: [Call] = []

    package init(after start: FirstWrite.Start, _ needs: CheckerNeeds) {
        self.needs = needs
        leader = start.leader
        latest[ClientRequest.key(1)] = start.history.initial
    }

    /// A request for a node that has left, or has not yet joined, goes to the newest member. One for a node of
    /// another role goes to any member that takes it.
    package func firstAttempt(at step: ClientRequest, _ roster: Roster) -> Try {
        let nodes = step.value == nil ? roster.readers : roster.writers
        let named = step.node.node(leader: leader, before: formerLeader, in: roster)
        let roles = step.value == nil ? roster.cast.ofReads : roster.cast.ofWrites
        let hasOtherRole = roster.cast.nodes(in: roles, among: [named]).isEmpty
        let node = nodes.contains(named) ? named : nodes[(hasOtherRole ? named.number : nodes.count - 1) % nodes.count]
        var order = step.value == nil ? [node] : [node, leader].filter(nodes.contains) + nodes
        if let search = step.leaderSearch {
            let others = nodes.filter { $0 != leader || !search.wantsNew }
            order = Array(others.drop { $0 != node } + others.prefix { $0 != node })
        }
        return Try(step: step, operation: step.operation(latest: latest[step.key]), order: order)
    }

    /// Records a write of a burst.
    package mutating func record(_ call: Call, of step: ClientRequest) {
        var call = call
        call.step = step
        calls.append(call)
        learn(from: call, writing: call.operation.value)
    }

    private mutating func learn(from call: Call, writing written: String?) {
        guard call.isAcknowledged else { return }
        if !call.isRead, let node = NodeName(typed: call.node), node != leader {
            (formerLeader, leader) = (leader, node)
        }
        // Only values of the hunt may go into a request.
        if let value = written ?? call.found, ClientRequest.isValue(value) { latest[call.key] = value }
    }

    /// Records a call. Returns the next attempt if the request goes on seeking a leader.
    ///
    /// - Parameter waited: the time since the first attempt.
    package mutating func answered(_ attempt: Try, with call: Call, waited: Duration) -> Try? {
        var call = call
        call.step = attempt.step
        learn(from: call, writing: attempt.operation.value)
        let isOverdue = waited >= .milliseconds(attempt.step.leaderSearch?.timeout ?? 0)
        let isLast = isOverdue || call.isAcknowledged && attempt.order.contains(leader)
        if isLast || call.outcome != .refused { calls.append(call) }
        if isLast { return nil }
        retries += 1
        var retry = attempt.step
        retry.value = isValueSpent(by: call) ? OwnWrite.leaderSearch.value(retries) : attempt.operation.value
        // Each attempt starts at the next node. Otherwise a node that always times out would keep the client from
        // trying the others.
        let order = Array(attempt.order.dropFirst() + attempt.order.prefix(1))
        return Try(step: attempt.step, operation: retry.operation(latest: latest[retry.key]), order: order)
    }

    /// Returns whether the attempt after this one needs a new value.
    ///
    /// If the old leader has acknowledged a redirected write, the program may ignore the same value as a duplicate. If a
    /// write has timed out, both it and the retry may take effect, and a correct log would hold the value twice.
    private func isValueSpent(by attempt: Call) -> Bool {
        attempt.isAcknowledged || attempt.outcome == .unknown && needs.distinctValues
    }
}
