import Basics
import EventLoop
import HuntModel
import HuntStories
import Posix
import Supervision
import Workload

/// Reads the nodes before and after each leave and wipe of a story, so that a ``Removal`` excuses as little as possible.
final class RemovalReader {
    private let cluster: HuntedCluster
    private let keys: () -> [String]
    private let start: Instant
    /// The reads before each fault, by its number.
    private var preludes: [Int: Removal.Prelude] = [:]
    private var retry: DeadlineTimer?
    private var elapsed: Duration { MonotonicClock.now() - start }

    private(set) var removals: [Removal] = []

    init(in cluster: HuntedCluster, since start: Instant, keys: @escaping () -> [String]) {
        self.cluster = cluster
        self.keys = keys
        self.start = start
    }

    func hasRead(before number: Int) -> Bool { preludes[number] != nil }

    /// Reads the nodes before a fault.
    ///
    /// - Parameter calm: the life so far, if no fault can keep a write from showing. While no node shows one of its
    ///   acknowledged writes, the reads go on for the time to settle: only that tells a lost write from a slow one.
    func read(
        _ nodes: [NodeName],
        before number: Int,
        calm: History?,
        since began: Duration,
        done: @escaping () -> Void
    ) {
        let waited = elapsed - began
        read(nodes) { [unowned self] reads in
            let overdue = Removal.Prelude(reads, due: began)
            let isLacking = calm.map { !overdue.lostValues(in: $0, cluster.plan.keep.needs.writes).isEmpty } ?? false
            guard isLacking, waited <= cluster.profile.waits.settle else {
                preludes[number] = isLacking ? overdue : Removal.Prelude(reads)
                return done()
            }
            retry = DeadlineTimer(cluster.loop) { [unowned self] in
                read(nodes, before: number, calm: calm, since: began, done: done)
            }
            retry?.set(after: Waits.pause(afterWaiting: waited))
        }
    }

    /// Reads the other nodes once one has lost its data, and adds to the ``removals``.
    func read(_ others: [NodeName], after loss: FaultLedger.Loss, done: @escaping () -> Void) {
        let end = elapsed
        read(others) { [unowned self] reads in
            let removal = Removal(
                loss,
                until: end,
                preludes[loss.number] ?? Removal.Prelude(),
                after: reads,
                at: others.count,
                areReadsLocal: cluster.profile.readsLocally
            )
            removals.append(removal)
            done()
        }
    }

    private func read(_ nodes: [NodeName], done: @escaping ([Call]) -> Void) {
        cluster.client.readEverywhere(keys(), among: cluster.plan.traits.canRead ? nodes : [], since: start, done: done)
    }
}
