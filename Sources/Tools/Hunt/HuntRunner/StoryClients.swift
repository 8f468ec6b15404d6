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
    private var retries: [ClientRequest: DeadlineTimer] = [:]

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
            let order = others.drop { $0 != node } + others.prefix { $0 != node }
            return seekLeader(
                with: request,
                among: Array(order),
                since: MonotonicClock.now(),
                for: .milliseconds(search.timeout)
            )
        }
        send(request, trying: request.value == nil ? [node] : [node, leader] + cluster.nodes) { [unowned self] in
            calls.append($0)
            finish(request)
        }
    }

    /// Sends a write again and again, until one of these nodes acknowledges it or the time is up.
    private func seekLeader(with request: ClientRequest, among nodes: [Int], since began: Instant, for time: Duration) {
        send(request, trying: nodes) { [unowned self] call in
            let waited = MonotonicClock.now() - began
            let isLast = call.isAcknowledged && nodes.contains(leader) || waited >= time
            if isLast || call.outcome != .refused { calls.append(call) }
            if isLast { return finish(request) }
            // Each attempt begins at another node, because one that neither accepts nor refuses would hide the others.
            retries[request] = DeadlineTimer(cluster.loop) { [unowned self] in
                seekLeader(with: request, among: Array(nodes[1...]) + [nodes[0]], since: began, for: time)
            }
            retries[request]?.set(after: Waits.pause(afterWaiting: waited))
        }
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
