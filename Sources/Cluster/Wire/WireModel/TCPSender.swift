import Basics

/// Decides when the wire may read a program's next bytes, so that a connection over a slow link keeps the pace of TCP.
///
/// The loopback acknowledges everything at once, so the kernel's own window never closes. But the wire knows at each read
/// when a real link would acknowledge the bytes, and which of them it would lose. No packet has to be simulated: the unread
/// bytes stay in the socket, and slow the program down.
package struct TCPSender {
    /// The effect of packet loss on the bytes of one read.
    private struct Repair {
        /// How much later the bytes arrive.
        let stall: Duration
        let needsTimeout: Bool
        /// The bytes before the first lost segment.
        let intactBytes: Int
    }

    /// The bytes of one read, until they are acknowledged.
    private struct Flight {
        let bytes: Int
        let sentAt: Instant
        var acknowledgedAt: Instant
        let repair: Repair?
    }

    /// Linux waits this much longer than a round trip before it sends a segment again. Each further loss doubles the wait.
    private static let minTimeout = Duration.milliseconds(200)
    private static let maxTimeout = Duration.seconds(120)
    /// How often TCP sends a segment again before it gives up (tcp_retries2).
    private static let maxRetransmissions = 15
    /// A connection keeps only so much in the queue of a limited rate. The connections there then take turns.
    private static let maxQueueTime = Duration.milliseconds(10)

    private var window = CongestionWindow()
    private var flights = FIFOQueue<Flight>()
    private var bytesInFlight = 0
    private var idleSince: Instant?
    private var pausedUntil: Instant

    /// - Parameter opening: the end of the handshake.
    package init(opening: Instant = .origin) {
        pausedUntil = opening
    }

    /// Takes the acknowledgements that have arrived. Returns when to ask again, or nil if the program may send now.
    package mutating func advance(on link: LinkDirection, now: Instant) -> Instant? {
        while let flight = flights.first, flight.acknowledgedAt <= now {
            _ = flights.popFirst()
            bytesInFlight -= flight.bytes
            window.acknowledged(
                bytes: flight.repair?.intactBytes ?? flight.bytes,
                sentAt: flight.sentAt,
                now: flight.acknowledgedAt
            )
            if let repair = flight.repair {
                window.lost(sentAt: flight.sentAt, byTimeout: repair.needsTimeout, now: flight.acknowledgedAt)
            }
            if flights.isEmpty { idleSince = flight.acknowledgedAt }
        }
        if flights.isEmpty, let since = idleSince.take() {
            window.resumed(afterIdle: now - since, timeout: link.roundTrip + Self.minTimeout)
        }
        if pausedUntil > now { return pausedUntil }
        return bytesInFlight + CongestionWindow.segmentBytes <= window.bytes ? nil : flights.first?.acknowledgedAt
    }

    /// Returns how many bytes to read at most, in whole segments if the limit allows.
    package func allowance(on link: LinkDirection, upTo limit: Int) -> Int {
        let bytes = min(limit, window.bytes - bytesInFlight, link.queueRate.map { $0 / Uplink.turnsPerSecond } ?? .max)
        return min(limit, max(1, bytes / CongestionWindow.segmentBytes) * CongestionWindow.segmentBytes)
    }

    /// Decides which segments of a read are lost, and how often; nil if none is.
    private func drawRepair(ofBytes count: Int, on link: LinkDirection) -> Repair? {
        var losses = 0
        var intactBytes = 0
        for start in stride(from: 0, to: count, by: CongestionWindow.segmentBytes) {
            if losses == 0 { intactBytes = start }
            losses = max(losses, link.drawLosses(upTo: Self.maxRetransmissions))
        }
        if losses == 0 { return nil }
        // The acknowledgements of other segments reveal a loss within a round trip and a quarter (RFC 8985). A small
        // window has none left to reveal a second loss.
        let isAlone = flights.isEmpty && count <= CongestionWindow.segmentBytes
        let revealed = min(losses, isAlone ? 0 : window.bytes < 4 * CongestionWindow.segmentBytes ? 1 : 2)
        let timeouts = (0..<losses - revealed).map {
            min((link.roundTrip + Self.minTimeout) * (1 << $0), Self.maxTimeout)
        }
        let stall = timeouts.reduce(link.roundTrip * 1.25 * revealed, +)
        return Repair(stall: stall, needsTimeout: !timeouts.isEmpty, intactBytes: intactBytes)
    }

    /// Sends the bytes of one read.
    ///
    /// - Parameters:
    ///   - form: the protocol of the bytes. Under message loss, WebSocket loses whole messages instead of packets.
    ///   - pass: gives the bytes to their ``MessageStream``, with a context that knows of their loss.
    package mutating func send(
        bytes: Int,
        of form: StreamProtocol?,
        _ context: StreamContext,
        pass: (StreamContext) -> Void
    ) {
        let (link, now) = (context.link, context.now)
        guard link.isSlow else { return pass(context) }
        let losesPackets = link.retransmits || form != .webSocket
        let isBlocked = link.isDead(for: form)
        let repair = losesPackets && !isBlocked ? drawRepair(ofBytes: bytes, on: link) : nil
        var context = context
        context.stall = isBlocked ? nil : repair?.stall ?? .zero
        if context.stall != .zero { link.note(.loss) }
        pass(context)
        var arrival = isBlocked ? .distantFuture : link.arrivalOfQueue(now: now) + (context.transit?.latency ?? .zero)
        if let repair, repair.needsTimeout { arrival = arrival + repair.stall }
        flights.append(Flight(bytes: bytes, sentAt: now, acknowledgedAt: arrival + link.returnTime, repair: repair))
        bytesInFlight += bytes
        window.used(bytes: bytesInFlight)
        pausedUntil = link.queuesEmptyAt + (.zero - Self.maxQueueTime)
    }

    /// Shortens the waits that were due to faults which have just been replaced.
    package mutating func hasten(_ link: LinkDirection, now: Instant) {
        guard link.isSlow else { return self = TCPSender() }
        let rest = link.returnTime + (link.path?.distance ?? .zero)
        flights.modifyAll {
            $0.acknowledgedAt = min($0.acknowledgedAt, link.hastened($0.acknowledgedAt, now: now) + rest)
        }
        pausedUntil = min(pausedUntil, max(link.queuesEmptyAt, now + link.returnTime))
    }
}
