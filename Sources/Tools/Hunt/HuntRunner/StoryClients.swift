import Basics
import ClusterConfig
import EventLoop
import HuntModel
import Posix
import Workload

/// Makes the requests of a story, and learns from the answers which node leads.
final class StoryClients {
    private let cluster: HuntedCluster
    private let start: Instant
    private let answered: (ClientRequest) -> Void
    private var formerLeader: Int?
    /// The latest value of each key that a client has written or read.
    private var latest: [String: String] = [:]
    /// The timers of the attempts that are still to come, by their numbers.
    private var retries: [Int: DeadlineTimer] = [:]
    private var retryCount = 0

    private(set) var leader: Int
    private(set) var calls: [Call] = []
    private(set) var unanswered = 0

    /// - Parameter answered: called when a request has its last answer.
    init(
        in cluster: HuntedCluster,
        after warmUp: WarmUp.Start,
        since start: Instant,
        answered: @escaping (ClientRequest) -> Void
    ) {
        (self.cluster, self.start, self.answered, leader) = (cluster, start, answered, warmUp.leader)
        latest[ClientRequest.key(1)] = warmUp.history.initial
    }

    func ask(_ request: ClientRequest) {
        let node = request.node.number(leader: leader, before: formerLeader)
        unanswered += 1
        if let search = request.leaderSearch {
            let others = cluster.nodes.filter { $0 != leader || !search.wantsNew }
            let order = Array(others.drop { $0 != node } + others.prefix { $0 != node })
            return seekLeader(for: request, sending: request, among: order, since: MonotonicClock.now())
        }
        send(request, trying: request.value == nil ? [node] : [node, leader] + cluster.nodes) { [unowned self] in
            calls.append($0)
            finish(request)
        }
    }

    /// Sends a write again and again, until one of these nodes acknowledges it or the time is up.
    private func seekLeader(
        for step: ClientRequest,
        sending write: ClientRequest,
        among nodes: [Int],
        since began: Instant
    ) {
        send(write, trying: nodes) { [unowned self] call in
            var (call, write) = (call, write)
            call.step = step
            let waited = MonotonicClock.now() - began
            let isLast =
                call.isAcknowledged && nodes.contains(leader)
                || waited >= .milliseconds(step.leaderSearch?.timeout ?? 0)
            if isLast || call.outcome != .refused { calls.append(call) }
            if isLast { return finish(step) }
            retryCount += 1
            if isValueSpent(by: call) { write.value = OwnWrite.leaderSearch.value(retryCount) }
            // Each attempt starts at the next node. Otherwise a node that always times out would keep the client from
            // trying the others.
            let timer = DeadlineTimer(cluster.loop) { [unowned self, write, number = retryCount] in
                retries[number] = nil
                seekLeader(for: step, sending: write, among: Array(nodes[1...]) + [nodes[0]], since: began)
            }
            timer.set(after: Waits.pause(afterWaiting: waited))
            retries[retryCount] = timer
        }
    }

    /// Returns whether the attempt after this one needs a new value.
    ///
    /// After a redirection to the old leader, the program may ignore the value that it has acknowledged. After a timeout
    /// both attempts may take effect, and a correct log would then hold the value twice.
    private func isValueSpent(by attempt: Call) -> Bool {
        attempt.isAcknowledged || attempt.outcome == .unknown && cluster.plan.keep.needs.distinctValues
    }

    private func send(_ request: ClientRequest, trying order: [Int], done: @escaping (Call) -> Void) {
        let operation = request.operation(latest: latest[request.key])
        cluster.client.call(operation, key: request.key, trying: order, since: start) { [unowned self] call in
            var call = call
            call.step = request
            if call.isAcknowledged {
                if !call.isRead, let node = NodeName.number(in: call.node), node != leader {
                    (formerLeader, leader) = (leader, node)
                }
                // Only values of the hunt may go into a request.
                if let value = operation.value ?? call.found, ClientRequest.isValue(value) { latest[call.key] = value }
            }
            done(call)
        }
    }

    private func finish(_ request: ClientRequest) {
        unanswered -= 1
        answered(request)
    }
}
