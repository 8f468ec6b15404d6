import ClusterConfig
import HuntModel
import HuntStories

/// Decides when the clients of a burst write, and where.
///
/// A burst has to load a program without drowning it, since requests that time out in a queue prove nothing. So it
/// begins with one client, adds another for each quick answer, and halves their number after a failure.
package struct Burst: Sendable {
    /// An answer within this time is quick, and so is one within three times the fastest. It is a quarter of the usual
    /// timeout.
    private static let quickAnswer: Duration = .milliseconds(500)
    /// The time limit of a burst. A handwritten story may ask for far more writes than its program can take.
    private static let maxTime: Duration = .seconds(180)

    private let maxClients: Int
    private let timeout: Duration
    private let began: Duration
    private let isAtOnce: Bool
    private var clients: Int
    private var missing: Int
    /// When each unanswered write was sent, the oldest first.
    private var open: [(number: Int, sent: Duration)] = []
    private var fastest: Duration?
    private var lastAcknowledgement: Duration
    /// The node that is asked first.
    private var node: Int
    /// No write is sent before this time.
    package private(set) var pauseEnd = Duration.zero

    /// - Parameter timeout: the burst gives up after this time without an acknowledged write.
    package init(of step: ClientRequest, at node: Int, maxClients: Int, timeout: Duration, since now: Duration) {
        missing = step.count
        isAtOnce = step.isAtOnce
        clients = step.isAtOnce ? step.count : 1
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
    package mutating func send(_ number: Int, among writers: [Int], at now: Duration) -> [Int] {
        open.append((number, now))
        let order = Array(writers.drop { $0 < node } + writers.prefix { $0 < node })
        node = order[0]
        return order
    }

    /// - Parameter first: the node that was asked first.
    package mutating func answered(_ number: Int, with call: Call, firstAt first: Int) {
        let now = call.ended
        open.removeAll { $0.number == number }
        if isAtOnce { return missing -= 1 }
        guard call.isAcknowledged else {
            clients = max(1, clients / 2)
            pauseEnd = now + Waits.pause(afterWaiting: now - lastAcknowledgement)
            if first == node { node += 1 }
            return
        }
        missing -= 1
        lastAcknowledgement = now
        node = NodeName.number(in: call.node) ?? node
        let time = now - call.began
        fastest = min(fastest ?? time, time)
        let isQuick = max(time, now - (open.first?.sent ?? now)) <= max(Self.quickAnswer, (fastest ?? time) * 3)
        clients = min(max(1, clients + (isQuick ? 1 : -1)), maxClients)
    }

    private func hasGivenUp(at now: Duration) -> Bool {
        now - lastAcknowledgement > timeout || now - began > Self.maxTime
    }
}
