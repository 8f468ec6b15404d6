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
    /// The bytes that ``from`` has sent, and those that were delivered to ``to``.
    package var bytes = ByteCounts()
    /// Nil if the network takes no time. The arrivals that this type returns leave that time out.
    package var path: NetworkPath?
    /// Nil without faults.
    package private(set) var conditions: LinkConditions?
    /// The faults that the latest ``apply(_:seed:)`` has replaced.
    private var replaced = LinkImpairment.none
    /// A bit for each effect that faults have had since ``takeContacts()``.
    private var effects: UInt8 = 0

    package init(from: String, to: String) {
        self.from = from
        self.to = to
    }

    /// Replaces the faults.
    package func apply(_ impairment: LinkImpairment, seed: UInt64) {
        replaced = conditions?.impairment ?? .none
        let isOver = impairment == .none
        conditions = isOver ? nil : LinkConditions(impairment, seed: seed, from: from, to: to, replacing: conditions)
    }

    /// Notes that a fault has had an effect on traffic.
    package func note(_ effect: FaultContact.Effect) { effects |= effect.bit }

    /// Returns and forgets what the faults have affected.
    package func takeContacts() -> [FaultContact] {
        let noted = exchange(&effects, with: 0)
        if noted == 0 { return [] }
        return FaultContact.Effect.allCases.filter { noted & $0.bit != 0 }.map {
            FaultContact(from: from, to: to, effect: $0)
        }
    }

    /// Notes the effect if the fault has hit, and returns whether it has.
    private func noting(_ effect: FaultContact.Effect, if hasHit: Bool) -> Bool {
        if hasHit { note(effect) }
        return hasHit
    }

    var isImpaired: Bool { conditions != nil }
    var losesMessages: Bool { conditions?.impairment.losesMessages ?? false }

    /// Decides whether a message is lost.
    func loses(_ message: MessageText) -> Bool {
        noting(.loss, if: message.bytes.withUnsafeBytes { conditions?.loses(type: $0.messageType) ?? false })
    }

    /// Decides whether a datagram is lost. Nothing sends it again, whatever ``LinkImpairment/retransmits`` says.
    func losesDatagram(type: UnsafeRawBufferPointer) -> Bool {
        noting(.loss, if: conditions?.drops(type: type) == true || conditions?.drawLoss() == true)
    }

    /// Decides whether a fault with a probability hits the next datagram.
    func draw(_ effect: FaultContact.Effect, _ probability: (LinkImpairment) -> Double) -> Bool {
        guard let impairment = conditions?.impairment else { return false }
        return noting(effect, if: conditions?.draw(probability(impairment)) == true)
    }

    var dropsByType: Bool { conditions?.impairment.drops.isEmpty == false }

    /// Decides whether a message is lost because of its type.
    func drops(_ message: MessageText) -> Bool {
        noting(.loss, if: message.bytes.withUnsafeBytes { conditions?.drops(type: $0.messageType) ?? false })
    }

    /// Returns when a part of a WebSocket frame arrives.
    func frameArrival(ofBytes count: Int, now: Instant) -> Instant {
        let stalls = conditions?.impairment.retransmits == true
        return stalls ? streamArrival(ofBytes: count, now: now) : arrival(ofBytes: count, now: now)
    }

    /// Returns when bytes that are sent now arrive.
    func arrival(ofBytes count: Int, now: Instant) -> Instant {
        guard let arrival = conditions?.arrival(ofBytes: count, now: now) else { return now }
        if arrival > now { note(.delay) }
        return arrival
    }

    /// Returns when everything that is on its way has arrived at the latest, if no more is sent; by now if the link has
    /// no faults.
    package func latestArrival(now: Instant) -> Instant {
        guard var conditions else { return now }
        if conditions.impairment.loss == 1 { return .distantFuture }
        return conditions.arrival(ofBytes: 0, now: now)
    }

    /// Returns when a waiting part of a byte stream arrives, now that the faults were replaced.
    ///
    /// A stall for a retransmission lasts as long as the loss does, whatever else has changed on this link or on others.
    package func hastened(_ arrival: Instant, now: Instant) -> Instant {
        guard let present = conditions?.impairment, present.loss > 0, present.loss >= replaced.loss,
            present.retransmits == replaced.retransmits, present.bytesPerSecond == replaced.bytesPerSecond,
            arrival != .distantFuture
        else { return min(arrival, latestArrival(now: now)) }
        let saved = Duration.milliseconds(max(0, replaced.delayMilliseconds - present.delayMilliseconds))
        return min(arrival, max(now + (arrival - now - saved), latestArrival(now: now)))
    }

    /// Returns when a part of a byte stream arrives. Programs never see such a part missing: TCP sends it again, and
    /// everything behind it waits.
    func streamArrival(ofBytes count: Int, now: Instant) -> Instant {
        var arrival = arrival(ofBytes: count, now: now)
        if noting(.loss, if: conditions?.impairment.loss == 1) { return .distantFuture }
        var wait = Self.retransmission
        for _ in 0..<Self.maxRetransmissions {
            guard noting(.loss, if: conditions?.drawLoss() == true) else { break }
            arrival = arrival + wait
            wait *= 2
        }
        return arrival
    }
}

extension FaultContact.Effect {
    fileprivate var bit: UInt8 {
        switch self {
        case .cut: 1
        case .delay: 2
        case .loss: 4
        case .duplicate: 8
        case .reorder: 16
        }
    }
}
