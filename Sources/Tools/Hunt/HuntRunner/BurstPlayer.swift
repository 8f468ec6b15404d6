import Basics
import EventLoop
import HuntModel
import HuntSearch
import HuntStories
import Posix
import Supervision
import Workload

/// Makes the writes of a burst, as a ``Burst`` directs them.
final class BurstPlayer {
    /// Each write of a `command` starts a process.
    private static let maxProcesses = 4
    /// Clients that connect together must fit into the usual backlog of 128, or some would wait a second.
    private static let maxConnections = 120
    /// The clients of random transactions at each node, unless hunt.yaml has a number. More would mostly abort each other.
    private static let usualSessions = 5

    private let cluster: HuntedCluster
    private let start: Instant
    private let hasOwnKeys: Bool
    private let nextNumber: () -> Int
    private let nextTransaction: () -> ClientOperation?
    private let answered: (Call) -> Void
    private var done: (() -> Void)?
    private var burst: Burst
    private var manner: ClientManner
    private lazy var timer = DeadlineTimer(cluster.loop) { [unowned self] in advance() }

    /// - Parameters:
    ///   - timeoutStart: as in ``ClientManner``.
    ///   - nextNumber: returns a number that no other write of the life has.
    ///   - nextTransaction: returns nil for a burst of plain writes.
    init(
        of step: ClientRequest,
        at node: NodeName,
        in cluster: HuntedCluster,
        since start: Instant,
        timeoutStart: (() -> Instant)?,
        nextNumber: @escaping () -> Int,
        nextTransaction: @escaping () -> ClientOperation?,
        answered: @escaping (Call) -> Void,
        done: @escaping () -> Void
    ) {
        self.cluster = cluster
        self.start = start
        manner = ClientManner(connections: KeptConnections(), timeoutStart: timeoutStart)
        self.nextNumber = nextNumber
        self.nextTransaction = nextTransaction
        self.answered = answered
        self.done = done
        let (plan, isRegister) = (cluster.plan, cluster.plan.keep.needs.writes == .replace)
        hasOwnKeys = cluster.profile.hasKeyForEachWrite || isRegister && plan.traits.writesKeys
        // No checker can order hundreds of writes that overlap in one register.
        let clients = isRegister && !hasOwnKeys ? 1 : Self.maxClients(of: step, in: cluster)
        let timeout = cluster.profile.recoveryTime + .milliseconds(cluster.profile.failoverTimeout ?? 0)
        burst = Burst(of: step, at: node, maxClients: clients, timeout: timeout, since: MonotonicClock.now() - start)
        timer.set(after: .zero)
    }

    private static func maxClients(of step: ClientRequest, in cluster: HuntedCluster) -> Int {
        let traits = cluster.plan.traits
        guard step.transactions != nil else {
            return traits.processesPerNode ?? (traits.writesByCommand ? maxProcesses : maxConnections)
        }
        return (traits.processesPerNode ?? usualSessions)
            * (cluster.profile.hasLeader ? 1 : cluster.client.writers.count)
    }

    func stop() { burst.stop() }

    private func advance() {
        let now = MonotonicClock.now() - start
        while burst.wantsWrite(at: now) {
            let number = nextNumber()
            let transaction = nextTransaction()
            let mayGoAnywhere =
                transaction.map {
                    $0.isRead ? !cluster.profile.habits.contains(.readsAtLeaderOnly) : !cluster.profile.hasLeader
                }
            let order = burst.send(number, among: cluster.client.writers, mayGoAnywhere: mayGoAnywhere == true, at: now)
            let key = hasOwnKeys ? OwnWrite.burst.key(number) : ClientRequest.key(1)
            cluster.client.call(
                transaction ?? .write(OwnWrite.burst.value(number)),
                key: transaction?.steps(at: key)[0].key ?? key,
                trying: order,
                since: start,
                in: manner
            ) {
                [unowned self] call in
                burst.answered(number, with: call, firstAt: order[0])
                answered(call)
                advance()
            }
        }
        guard burst.isOver(at: now) else {
            if burst.pauseEnd > now { timer.set(to: start + burst.pauseEnd) }
            return
        }
        timer.cancel()
        // This closes the idle connections.
        manner = ClientManner()
        done.take()?()
    }
}
