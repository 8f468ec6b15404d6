import Basics

/// The line that all links of a node share for receiving.
///
/// Bytes join its queue when they leave their sender, so that their arrival is known at once. A ``TCPSender`` keeps only
/// a few of them there.
package final class Downlink {
    /// Datagrams that would wait longer are dropped.
    private static let maxQueueTime = Duration.seconds(1)

    package let bytesPerSecond: Int
    private(set) var freeAt = Instant.origin

    package init(bytesPerSecond: Int) {
        self.bytesPerSecond = bytesPerSecond
    }

    package func isFull(now: Instant) -> Bool { freeAt > now + Self.maxQueueTime }

    /// Occupies the line, and returns when the last byte has passed.
    func transmit(_ count: Int, now: Instant) -> Instant {
        freeAt = max(freeAt, now) + .transmission(ofBytes: count, perSecond: bytesPerSecond)
        return freeAt
    }
}
