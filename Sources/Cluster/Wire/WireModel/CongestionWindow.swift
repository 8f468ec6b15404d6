import Basics

/// Decides how many bytes a TCP sender may have under way, as CUBIC does, the default of Linux.
///
/// | when | the window | source |
/// |---|---|---|
/// | at first | has ten segments | RFC 6928 |
/// | below the threshold | doubles with each round trip | RFC 5681, section 3.1 |
/// | after a loss | falls to 70 %, once in a round trip | RFC 9438, section 4.6 |
/// | from there | follows a cubic curve, or Reno's line where that is higher | RFC 9438, sections 4.2 and 4.3 |
/// | after a timeout | has one segment | RFC 9438, section 4.8 |
/// | while idle | halves with each timeout, down to ten segments | RFC 2861, section 3 |
struct CongestionWindow {
    /// The payload of a segment on Ethernet, with timestamps.
    static let segmentBytes = 1_448
    private static let initialSegments = 10.0
    /// The payload that fits into the largest send buffer of Linux, which has 4 MiB (tcp_wmem).
    private static let maxSegments = 2_200.0
    /// The constants C, β and α of RFC 9438.
    private static let scale = 0.4
    private static let decrease = 0.7
    private static let renoIncrease = 3 * (1 - decrease) / (1 + decrease)

    /// The growth since a loss. The curve is flat around the plateau, where the loss has happened.
    private struct Curve {
        var plateauAt: Instant
        var renoSegments: Double
    }

    private var segments = Self.initialSegments
    private var threshold = Double.infinity
    private var plateau = 0.0
    private var curve: Curve?
    private var reducedAt = Instant.origin
    /// The most segments that were under way. The window grows only while the sender uses half of it (RFC 7661).
    private var usedSegments = 0.0

    var bytes: Int { Int(segments) * Self.segmentBytes }

    mutating func used(bytes: Int) { usedSegments = max(usedSegments, Double(bytes) / Double(Self.segmentBytes)) }

    mutating func acknowledged(bytes: Int, sentAt: Instant, now: Instant) {
        // The window rests until the sender has recovered from a loss.
        guard sentAt >= reducedAt else { return }
        let count = Double(bytes) / Double(Self.segmentBytes)
        let grown = segments < threshold ? min(segments + count, threshold) : advanceCurve(by: count, sentAt, now)
        segments = max(segments, min(grown, 2 * usedSegments, Self.maxSegments))
    }

    /// - Parameter byTimeout: whether no acknowledgement of a later segment has revealed the loss.
    mutating func lost(sentAt: Instant, byTimeout: Bool, now: Instant) {
        if sentAt >= reducedAt {
            // A window that has not regained its plateau aims lower (RFC 9438, section 4.7).
            plateau = segments < plateau ? segments * (1 + Self.decrease) / 2 : segments
            threshold = max(2, segments * Self.decrease)
            segments = threshold
            reducedAt = now
            curve = nil
        }
        if byTimeout { segments = 1 }
    }

    mutating func resumed(afterIdle idle: Duration, timeout: Duration) {
        // Idle time does not count on the curve (RFC 9438, section 5.8).
        if let plateauAt = curve?.plateauAt { curve?.plateauAt = plateauAt + idle }
        guard idle > timeout, segments > Self.initialSegments else { return }
        threshold = max(threshold, segments * 3 / 4)
        segments = max(Self.initialSegments, Double(Int(segments) >> Int(idle / timeout)))
        usedSegments = 0
    }

    /// Returns the window after so many segments were acknowledged. It approaches the curve's value of one round trip later.
    private mutating func advanceCurve(by count: Double, _ sentAt: Instant, _ now: Instant) -> Double {
        var curve = curve ?? Curve(plateauAt: now + timeToPlateau, renoSegments: segments)
        curve.renoSegments += Self.renoIncrease * count / segments
        self.curve = curve
        let seconds = (now - curve.plateauAt + (now - sentAt)).seconds
        let target = min(plateau + Self.scale * seconds * seconds * seconds, 1.5 * segments)
        return max(curve.renoSegments, segments + (target - segments) * count / segments)
    }

    /// K in RFC 9438. Newton's method finds the cube root, which the standard library lacks.
    private var timeToPlateau: Duration {
        let cube = max(0, plateau - segments) / Self.scale
        return .seconds((0..<12).reduce(1 + cube.squareRoot()) { root, _ in (2 * root + cube / (root * root)) / 3 })
    }
}
