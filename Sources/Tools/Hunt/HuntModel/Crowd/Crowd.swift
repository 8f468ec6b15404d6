import Basics

/// Decides how many lives run side by side.
///
/// Most programs spend a life waiting for their own timeouts, so a machine can carry many more clusters than it has
/// processors. Others, such as JVMs, need all of it to start. So a few lives always run, and more join them one by one for
/// as long as the processors are mostly idle.
package struct Crowd: Sendable {
    /// One look at the machine.
    package struct Room: Sendable {
        /// The share of the processors' time that was idle since the previous look.
        package var idleShare: Double
        /// The free memory and the free disk space, as shares of what they were when the hunt began.
        package var freeShare: Double

        package init(idleShare: Double, freeShare: Double) {
            (self.idleShare, self.freeShare) = (idleShare, freeShare)
        }
    }

    package static let maxLives = 24
    /// How often to look at the machine. By then a new cluster's load is visible.
    package static let interval: Duration = .milliseconds(100)
    private static let minIdleShare = 0.4
    private static let minFreeShare = 0.5

    /// So many lives run whatever the load.
    package private(set) var width: Int
    /// Whether further lives may join.
    package private(set) var grows: Bool
    private var hasRoom = false

    package init(width: Int, grows: Bool) {
        (self.width, self.grows) = (width, grows)
    }

    package mutating func saw(_ room: Room) {
        hasRoom = room.idleShare >= Self.minIdleShare && room.freeShare >= Self.minFreeShare
    }

    /// Returns whether another life may begin.
    ///
    /// - Parameter starting: the number of running lives whose clusters are not ready yet.
    package func admits(beside running: Int, starting: Int) -> Bool {
        running < width || grows && hasRoom && running < Self.maxLives && starting < 2 * width
    }

    package mutating func lifeBegan() { hasRoom = false }

    /// Notes that a cluster has failed to start beside so many others, although it has started alone.
    package mutating func startFailed(beside others: Int) { (width, grows) = (min(width, others), false) }
}
