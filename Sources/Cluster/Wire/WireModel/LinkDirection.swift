import Basics
import ControlAPI

/// One direction between two nodes. All connections between them share it, so that a limited rate holds for them
/// together, and the first messages of a type are counted over reconnects.
package final class LinkDirection {
    /// How long TCP waits before it sends a lost segment again. Each further loss doubles it.
    private static let retransmission = Duration.milliseconds(200)
    /// How often TCP sends a segment again before it gives up (tcp_retries2).
    private static let maxRetransmissions = 15

    package let from: String
    package let to: String
    /// Nil without faults.
    package private(set) var conditions: LinkConditions?

    package init(from: String, to: String) {
        self.from = from
        self.to = to
    }

    /// Replaces the faults.
    package func apply(_ impairment: LinkImpairment, seed: UInt64) {
        let isOver = impairment == .none
        conditions = isOver ? nil : LinkConditions(impairment, seed: seed, from: from, to: to, replacing: conditions)
    }

    var losesMessages: Bool { conditions?.impairment.losesMessages ?? false }

    /// Decides whether a message is lost.
    func loses(_ message: MessageText) -> Bool {
        message.bytes.withUnsafeBytes { conditions?.loses(type: $0.messageType) ?? false }
    }

    /// Decides whether a datagram is lost. Nothing sends it again, whatever ``LinkImpairment/retransmits`` says.
    func losesDatagram(type: UnsafeRawBufferPointer) -> Bool {
        conditions?.drops(type: type) == true || conditions?.drawLoss() == true
    }

    /// Decides whether a fault with a probability hits the next datagram.
    func draw(_ probability: (LinkImpairment) -> Double) -> Bool {
        guard let impairment = conditions?.impairment else { return false }
        return conditions?.draw(probability(impairment)) == true
    }

    var dropsByType: Bool { conditions?.impairment.drops.isEmpty == false }

    /// Decides whether a message is lost because of its type.
    func drops(_ message: MessageText) -> Bool {
        message.bytes.withUnsafeBytes { conditions?.drops(type: $0.messageType) ?? false }
    }

    /// Returns when a part of a WebSocket frame arrives.
    func frameArrival(ofBytes count: Int, now: Instant) -> Instant {
        let stalls = conditions?.impairment.retransmits == true
        return stalls ? streamArrival(ofBytes: count, now: now) : arrival(ofBytes: count, now: now)
    }

    /// Returns when bytes that are sent now arrive.
    func arrival(ofBytes count: Int, now: Instant) -> Instant {
        conditions?.arrival(ofBytes: count, now: now) ?? now
    }

    /// Returns when everything that is on its way has arrived at the latest, if no more is sent; by now if the link has
    /// no faults.
    package func latestArrival(now: Instant) -> Instant {
        guard var conditions else { return now }
        if conditions.impairment.loss == 1 { return .distantFuture }
        return conditions.arrival(ofBytes: 0, now: now)
    }

    /// Returns when a part of a byte stream arrives. Programs never see such a part missing: TCP sends it again, and
    /// everything behind it waits.
    func streamArrival(ofBytes count: Int, now: Instant) -> Instant {
        var arrival = arrival(ofBytes: count, now: now)
        if conditions?.impairment.loss == 1 { return .distantFuture }
        var wait = Self.retransmission
        for _ in 0..<Self.maxRetransmissions {
            guard conditions?.drawLoss() == true else { break }
            arrival = arrival + wait
            wait *= 2
        }
        return arrival
    }
}
