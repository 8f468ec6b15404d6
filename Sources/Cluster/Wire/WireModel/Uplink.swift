import Basics

/// The line that all links of a node share for sending.
///
/// A single queue would keep a heartbeat behind all the bytes of a download. So each connection, and the datagrams to each
/// peer, keep their own bytes, and these senders take short turns, as in a router with fair queueing (RFC 970).
package final class Uplink {
    /// Sends about so many bytes through a ``NetworkPath``, and returns whether more are waiting.
    package typealias Sender = (_ maxBytes: Int) -> Bool

    static let turnsPerSecond = 200
    /// How many turns one call serves, so that a fast line cannot keep the caller from other work.
    private static let maxTurnsAtOnce = 16
    /// How much time the line makes up for after the machine was busy. More would be a burst that no real line sends.
    private static let maxCatchUp = Duration.milliseconds(100)
    /// The least room for datagrams: two of the largest.
    private static let minQueueBytes = 128 << 10

    package let bytesPerSecond: Int
    private var waiting = FIFOQueue<Sender>()
    /// The sender that has the line and wants it again. It queues behind those that come during its turn.
    private var current: Sender?
    private var freeAt = Instant.origin

    package init(bytesPerSecond: Int) {
        self.bytesPerSecond = bytesPerSecond
    }

    /// How many bytes of datagrams may wait for each peer: what the line sends in a second.
    package var queueBytes: Int { min(max(bytesPerSecond, Self.minQueueBytes), DatagramQueue.maxBytes) }

    /// Only a very slow line has turns of less than a segment.
    private var turnBytes: Int {
        max(bytesPerSecond / Self.turnsPerSecond, min(CongestionWindow.segmentBytes, bytesPerSecond / 10))
    }

    /// When ``serve(now:)`` has something to do; nil if no sender waits.
    package var nextTurn: Instant? { waiting.isEmpty && current == nil ? nil : freeAt }

    package func enqueue(now: Instant, _ sender: @escaping Sender) {
        // An idle line saves nothing up.
        if nextTurn == nil { freeAt = max(freeAt, now) }
        waiting.append(sender)
    }

    /// Calls the senders whose turn has come.
    package func serve(now: Instant) {
        freeAt = max(freeAt, now + (.zero - Self.maxCatchUp))
        for _ in 0..<Self.maxTurnsAtOnce {
            guard freeAt <= now else { return }
            if let previous = current.take() { waiting.append(previous) }
            guard let sender = waiting.popFirst() else { return }
            if sender(turnBytes) { current = sender }
        }
    }

    /// Occupies the line, and returns when the last byte has left.
    package func transmit(_ count: Int) -> Instant {
        freeAt = freeAt + .transmission(ofBytes: count, perSecond: bytesPerSecond)
        return freeAt
    }
}
