import HuntModel
import HuntStories
import Supervision

/// Decides when the clients of a burst write, and where.
///
/// A burst has to load a program without drowning it, since requests that time out in a queue prove nothing. So it
/// begins with one client, adds another for each quick answer, and halves their number after a failure.
///
/// Transactions are meant to conflict, and some fail in any database. So all their clients begin at once, each attempt
/// counts, and only a series of failures makes them pause.
package struct Burst: Sendable {
    /// An answer within this time is quick, and so is one within three times the fastest. It is a quarter of the usual
    /// timeout.
    private static let quickAnswer: Duration = .milliseconds(500)
    /// The time limit of a burst. A handwritten story may ask for far more writes than its program can take.
    private static let maxTime: Duration = .seconds(180)
    private static let maxFailedTransactions = 10

    private let maxClients: Int
    private let timeout: Duration
    private let began: Duration
    private let isAtOnce: Bool
    private let spread: Duration
    /// The time between two writes of a burst that is spread, and when the next is due.
    private let interval: Duration
    private var due: Duration
    private let shape: TransactionShape?
    /// The transactions that have failed since the last commit.
    private var failures = 0
    private var clients: Int
    private var missing: Int
    /// When each unanswered write was sent, the oldest first.
    private var open: [(number: Int, sent: Duration, node: NodeName)] = []
    private var fastest: Duration?
    private var lastAcknowledgement: Duration
    /// The node that is asked first.
    private var node: NodeName
    /// No write is sent before this time.
    package private(set) var pauseEnd = Duration.zero

    /// - Parameter timeout: the burst gives up after this time without an acknowledged write.
    package init(of step: ClientRequest, at node: NodeName, maxClients: Int, timeout: Duration, since now: Duration) {
        missing = step.count
        isAtOnce = step.isAtOnce
        spread = .milliseconds(step.spread)
        interval = spread / step.count
        due = now
        shape = step.transactions
        clients = step.isAtOnce ? step.count : shape?.isRandom == true ? maxClients : 1
        self.node = node
        self.maxClients = maxClients
        self.timeout = timeout
        began = now
        lastAcknowledgement = now
    }

    package var isIdle: Bool { open.isEmpty }

    package func isOver(at now: Duration) -> Bool { isIdle && (missing <= 0 || hasGivenUp(at: now)) }

    package mutating func stop() { missing = 0 }

    package func wantsWrite(at now: Duration) -> Bool {
        open.count < min(clients, missing) && now >= pauseEnd && !hasGivenUp(at: now)
    }

    /// Notes that a write is sent, and returns the nodes to ask, one after the other while they refuse.
    ///
    /// - Parameter mayGoAnywhere: true if this request needs no leader. The burst then sends a random transaction to
    ///   the node with the fewest unanswered requests.
    package mutating func send(_ number: Int, among writers: [NodeName], mayGoAnywhere: Bool = false, at now: Duration)
        -> [NodeName]
    {
        var order = Array(writers.drop { $0 < node } + writers.prefix { $0 < node })
        node = order[0]
        if mayGoAnywhere, shape?.isRandom == true {
            order = order.sorted(
                on: { node in (open.count { $0.node == node }, (node.number + number) % writers.count) },
                by: <
            )
        }
        open.append((number, now, order[0]))
        due += interval
        if interval > .zero { pauseEnd = due }
        // A refused transaction is not repeated, or a read of its values could not be told from one of the repeat's.
        return shape == nil ? order : [order[0]]
    }

    /// - Parameter first: the node that was asked first.
    package mutating func answered(_ number: Int, with call: Call, firstAt first: NodeName) {
        let now = call.ended
        open.removeAll { $0.number == number }
        if isAtOnce { return missing -= 1 }
        if shape != nil { return answered(transaction: call, at: first) }
        guard call.isAcknowledged else {
            clients = max(1, clients / 2)
            pauseEnd = max(due, now + Waits.pause(afterWaiting: now - lastAcknowledgement))
            if first == node { node = NodeName(node.number + 1) }
            return
        }
        missing -= 1
        lastAcknowledgement = now
        node = NodeName(typed: call.node) ?? node
        let time = now - call.began
        fastest = min(fastest ?? time, time)
        let isQuick = max(time, now - (open.first?.sent ?? now)) <= max(Self.quickAnswer, (fastest ?? time) * 3)
        clients = min(max(1, clients + (isQuick ? 1 : -1)), maxClients)
    }

    private mutating func answered(transaction call: Call, at asked: NodeName) {
        missing -= 1
        if call.isAcknowledged {
            lastAcknowledgement = call.ended
            // A former leader still serves reads.
            if !call.isRead { failures = 0 }
            return
        }
        failures += 1
        guard failures >= Self.maxFailedTransactions else { return }
        pauseEnd = max(due, call.ended + Waits.pause(afterWaiting: call.ended - lastAcknowledgement))
        if asked == node, shape?.isRandom == true { node = NodeName(node.number + 1) }
    }

    private func hasGivenUp(at now: Duration) -> Bool {
        now - lastAcknowledgement > timeout + interval || now - began > Self.maxTime + spread
    }
}
