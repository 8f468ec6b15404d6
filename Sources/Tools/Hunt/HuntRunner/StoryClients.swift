import Basics
import EventLoop
import HuntModel
import HuntSearch
import HuntStories
import Posix
import Supervision
import Workload

/// Makes the requests of a story, as a ``ClientView`` directs them.
final class StoryClients {
    private let cluster: HuntedCluster
    private let start: Instant
    private let answered: (ClientRequest) -> Void
    private var view: ClientView
    private var transactions: TransactionGenerator
    /// The timers of the attempts that are still to come, by their numbers.
    private var retries: [Int: DeadlineTimer] = [:]
    private var retryCount = 0
    private var bursts: [BurstPlayer] = []
    private var readers: [RepeatedRead] = []
    /// The number of writes that the bursts have sent.
    private var burstWrites = 0
    /// The number of running bursts, without those that write all values at once.
    private var runningBursts = 0
    private var lastBurstEnd = Instant.origin

    var leader: NodeName { view.leader }
    var calls: [Call] { view.calls }
    var repeatedReads: [ToldStep] { readers.map(\.told) }
    private(set) var unanswered = 0

    /// - Parameter answered: called when a request has its last answer.
    init(
        of story: Story,
        in cluster: HuntedCluster,
        after warmUp: WarmUp.Start,
        since start: Instant,
        answered: @escaping (ClientRequest) -> Void
    ) {
        (self.cluster, self.start, self.answered) = (cluster, start, answered)
        view = ClientView(after: warmUp, cluster.plan.keep.needs)
        transactions = TransactionGenerator(for: story)
    }

    func ask(_ request: ClientRequest, _ roster: Roster) {
        unanswered += 1
        let attempt = view.firstAttempt(at: request, roster)
        if request.isBurst {
            beginBurst(request, at: attempt.order[0])
        } else if request.isRepeatedRead {
            let reader = RepeatedRead(request, at: attempt.order[0], in: cluster, since: start) { [unowned self] in
                unanswered -= 1
                answered(request)
            }
            readers.append(reader)
        } else {
            send(attempt, since: MonotonicClock.now())
        }
    }

    /// Lets the bursts and the repeated reads send nothing more.
    func stopBursts() {
        for burst in bursts { burst.stop() }
        for reader in readers { reader.stop() }
    }

    private func beginBurst(_ step: ClientRequest, at node: NodeName) {
        if !step.isAtOnce { runningBursts += 1 }
        let timeoutStart = step.isAtOnce ? timeoutStart(of: step) : nil
        let burst = BurstPlayer(of: step, at: node, in: cluster, since: start, timeoutStart: timeoutStart) {
            [unowned self] in
            burstWrites += 1
            return burstWrites
        } nextTransaction: { [unowned self] in
            step.transactions.map { transactions.next($0) }
        } answered: { [unowned self] in
            view.record($0, of: step)
        } done: { [unowned self] in
            if !step.isAtOnce {
                runningBursts -= 1
                lastBurstEnd = MonotonicClock.now()
            }
            unanswered -= 1
            answered(step)
        }
        bursts.append(burst)
    }

    /// Returns a function that gives the start of a step's timeout. For an unawaited request, the timeout starts when
    /// the burst ends, because a node that was cut off may answer only after it has caught up.
    private func timeoutStart(of step: ClientRequest) -> (() -> Instant)? {
        step.isAwaited ? nil : { [unowned self] in runningBursts == 0 ? lastBurstEnd : MonotonicClock.now() }
    }

    private func send(_ attempt: ClientView.Try, since began: Instant) {
        let manner = ClientManner(timeoutStart: timeoutStart(of: attempt.step))
        cluster.client.call(attempt.operation, key: attempt.step.key, trying: attempt.order, since: start, in: manner) {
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
