import Basics
import ControlAPI
import Supervision

/// One direction between two nodes. All connections between them share it, so that a limited rate holds for them
/// together, and the first messages of a type are counted over reconnects.
package final class LinkDirection {
    /// The payload of an IPv4 fragment on Ethernet, and the part of it that UDP's header takes in the first.
    private static let fragmentBytes = 1_480
    private static let udpHeaderBytes = 8

    package let from: NodeName
    package let to: NodeName
    /// The names of the sender and the receiver in reported messages.
    let texts: (from: String, to: String)
    /// The bytes that ``from`` has sent, and those that were delivered to ``to``.
    package var bytes = ByteCounts()
    /// Nil if the network takes no time. The arrivals that this type returns leave that time out.
    package var path: NetworkPath? {
        didSet { if path != nil { isSlow = true } }
    }
    /// Nil without faults.
    package private(set) var conditions: LinkConditions?
    /// Whether connections need a ``TCPSender``, because of a distance, a rate or loss.
    package private(set) var isSlow = false
    /// The delay that a fault gives the opposite direction.
    private var returnDelay = Duration.zero
    /// The faults that the latest ``apply(_:back:seed:)`` has replaced.
    private var replaced = LinkImpairment.none
    /// A bit for each effect that faults have had since ``takeContacts()``.
    private var effects: UInt8 = 0

    package init(from: NodeName, to: NodeName) {
        self.from = from
        self.to = to
        texts = (from.text, to.text)
    }

    /// Creates a direction that is used only to report a datagram that a node's NAT gateway has dropped. The sender or the
    /// receiver may be an address outside the cluster.
    package init(atGatewayOf node: NodeName, from sender: String, to receiver: String) {
        from = node
        to = node
        texts = (sender, receiver)
    }

    /// Replaces the faults.
    ///
    /// - Parameter back: those of the opposite direction.
    package func apply(_ impairment: LinkImpairment, back: LinkImpairment = .none, seed: UInt64) {
        returnDelay = .milliseconds(back.delayMilliseconds)
        isSlow = path != nil || impairment.takesTime || impairment.loss > 0 || returnDelay > .zero
        replaced = conditions?.impairment ?? .none
        let isOver = impairment == .none
        conditions =
            isOver ? nil : LinkConditions(impairment, seed: seed, from: texts.from, to: texts.to, replacing: conditions)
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
    /// Packet loss takes a datagram with any of its fragments (RFC 8085, section 3.2).
    func losesDatagram(type: UnsafeRawBufferPointer, ofBytes count: Int) -> Bool {
        let packets = retransmits ? (count + Self.udpHeaderBytes - 1) / Self.fragmentBytes + 1 : 1
        let isDropped = conditions?.drops(type: type) == true
        return noting(.loss, if: isDropped || (0..<packets).contains { _ in conditions?.drawLoss() == true })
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

    /// Returns when bytes that are sent now arrive.
    func arrival(ofBytes count: Int, now: Instant) -> Instant {
        guard let arrival = conditions?.arrival(ofBytes: count, now: now) else { return now }
        if arrival > now { note(.delay) }
        return arrival
    }

    /// Returns when everything that is on its way has arrived at the latest, if no more is sent; by now if the link has
    /// no faults.
    package func latestArrival(now: Instant) -> Instant {
        losesEverything ? .distantFuture : arrivalOfQueue(now: now)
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

    // MARK: TCP

    /// The time that an acknowledgement takes back to the sender.
    package var returnTime: Duration { returnDelay + (path?.distance ?? .zero) }

    var roundTrip: Duration {
        .milliseconds(conditions?.impairment.delayMilliseconds ?? 0) + (path?.distance ?? .zero) + returnTime
    }

    /// The lower rate of a fault and the downlink. Bytes queue for these two after they were read.
    var queueRate: Int? {
        let downlink = path?.downlink?.bytesPerSecond
        return conditions?.impairment.bytesPerSecond.map { min($0, downlink ?? .max) } ?? downlink
    }

    var queuesEmptyAt: Instant { max(conditions?.freeAt ?? .origin, path?.downlink?.freeAt ?? .origin) }

    /// Returns when the faults' rate and delay let the last byte arrive.
    func arrivalOfQueue(now: Instant) -> Instant {
        conditions.map { max(now, $0.freeAt) + .milliseconds($0.impairment.delayMilliseconds) } ?? now
    }

    /// Returns whether no packet of a connection passes. Under message loss, WebSocket loses whole messages instead.
    package func isDead(for form: StreamProtocol?) -> Bool { losesEverything && (retransmits || form != .webSocket) }

    /// Returns when a packet without payload, such as a FIN or a reset, arrives if it is sent now.
    package func arrivalOfEmptyPacket(for form: StreamProtocol?, now: Instant) -> Instant {
        if noting(.loss, if: isDead(for: form)) { return .distantFuture }
        return arrival(ofBytes: 0, now: now)
    }

    var losesEverything: Bool { conditions?.impairment.loss == 1 }
    var retransmits: Bool { conditions?.impairment.retransmits == true }

    /// Decides how many times in a row a segment is lost.
    func drawLosses(upTo limit: Int) -> Int { (0..<limit).first { _ in conditions?.drawLoss() != true } ?? limit }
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
