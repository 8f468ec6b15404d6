import Basics
import EventLoop
import HuntModel
import HuntSearch
import HuntStories
import Posix
import Workload

/// Makes the requests of a story, as a ``ClientView`` directs them.
final class StoryClients {
    private let cluster: HuntedCluster
    private let start: Instant
    private let answered: (ClientRequest) -> Void
    private var view: ClientView
    /// The timers of the attempts that are still to come, by their numbers.
    private var retries: [Int: DeadlineTimer] = [:]
    private var retryCount = 0

    var leader: Int { view.leader }
    var calls: [Call] { view.calls }
    private(set) var unanswered = 0

    /// - Parameter answered: called when a request has its last answer.
    init(
        in cluster: HuntedCluster,
        after warmUp: WarmUp.Start,
        since start: Instant,
        answered: @escaping (ClientRequest) -> Void
    ) {
        (self.cluster, self.start, self.answered) = (cluster, start, answered)
        view = ClientView(after: warmUp, cluster.plan.keep.needs)
    }

    func ask(_ request: ClientRequest, _ roster: Roster) {
        unanswered += 1
        send(view.firstAttempt(at: request, roster), since: MonotonicClock.now())
    }

    private func send(_ attempt: ClientView.Try, since began: Instant) {
        cluster.client.call(attempt.operation, key: attempt.step.key, trying: attempt.order, since: start) {
            [unowned self] call in
            let waited = MonotonicClock.now() - began
            guard let next = view.answered(attempt, with: call, waited: waited) else {
                unanswered -= 1
                return answered(attempt.step)
            }
            retryCount += 1
            retries[retryCount] = DeadlineTimer(cluster.loop) { [unowned self, number = retryCount] in
                retries[number] = nil
                send(next, since: began)
            }
            retries[retryCount]?.set(after: Waits.pause(afterWaiting: waited))
        }
    }
}
