import HuntStories

/// Decides how many lives run side by side.
///
/// Most programs spend a life waiting for their own timeouts, so a machine can carry many more clusters than it has
/// processors. Others, such as JVMs, need all of it to start. So a few lives always run, and more join them one by one for
/// as long as the processors are mostly idle.
///
/// A race is the exception. Its node must restart before the program's timeouts expire, so it gets a quiet machine, on
/// which no other cluster is starting. So does a finding that crashes a node under full load, because its clients must
/// not falter. A large burst can take a processor by itself, so fewer lives run beside it.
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

    package enum Phase: Sendable { case starting, awaitingQuiet, playing, settling }

    /// A running life.
    package struct Member: Sendable {
        package var phase = Phase.starting
        /// Whether the story begins only when ``Crowd/nextToPlay(among:)`` names it.
        package let needsQuiet: Bool
        private let restartsInRace: Bool
        private let hasLargeBurst: Bool

        init(_ story: Story, needsQuiet: Bool) {
            (self.needsQuiet, restartsInRace) = (needsQuiet, story.faults.contains { $0.race?.restarts == true })
            hasLargeBurst = story.volume >= Crowd.largeBurst
        }

        fileprivate var isHeavy: Bool { hasLargeBurst && phase != .settling }

        /// Whether the life is loading the machine with new processes, or with a burst that must run alone.
        fileprivate var isNoisy: Bool {
            phase == .starting || phase == .playing && (restartsInRace || needsQuiet && hasLargeBurst)
        }
    }

    package static let maxLives = 24
    /// How often to look at the machine. By then a new cluster's load is visible.
    package static let interval: Duration = .milliseconds(100)
    private static let minIdleShare = 0.4
    private static let minFreeShare = 0.5
    private static let quietElections = 4
    private static let largeBurst = 1_000
    /// The load of a burst shows only after so many looks, when its cluster has started and its clients have joined in.
    private static let looksUntilBurstShows = 40
    /// A start can fail by chance, for example if another process has taken a port.
    private static let maxFailedStarts = 3

    /// So many lives run whatever the load.
    package private(set) var width: Int
    /// Whether further lives may join.
    package private(set) var grows: Bool
    private var hasRoom = false
    private var looksToSkip = 0
    private var elections = 0
    private var allowedFailures = 0

    package init(width: Int, grows: Bool) {
        (self.width, self.grows) = (width, grows)
    }

    package mutating func saw(_ room: Room) {
        looksToSkip = max(0, looksToSkip - 1)
        hasRoom = room.idleShare >= Self.minIdleShare && room.freeShare >= Self.minFreeShare
    }

    /// Returns whether another life may begin.
    package func admits(beside lives: [Member], areSlow: Bool = false) -> Bool {
        if lives.contains(where: { $0.needsQuiet && ($0.phase == .awaitingQuiet || $0.phase == .playing) }) {
            return false
        }
        let starting = lives.count { $0.phase == .starting }
        let isHeavy = grows && lives.contains(where: \.isHeavy)
        if isHeavy, lives.count(where: { $0.phase != .settling }) >= max(1, width / 2), !hasRoom || looksToSkip > 0 {
            return false
        }
        // Slow starts that compete for the processors all end late, but those that only wait can be many.
        let isSlow = grows && areSlow
        if lives.count < width, !isSlow || starting < max(1, width / 2) { return true }
        return grows && hasRoom && lives.count < Self.maxLives && starting < (isSlow ? 4 : 2) * width
    }

    /// Notes that a life begins.
    package mutating func admit(_ story: Story, isSearch: Bool) -> Member {
        hasRoom = false
        if story.volume >= Self.largeBurst { looksToSkip = Self.looksUntilBurstShows }
        let needsSteadyClients = story.crashesUnderLoad && story.requests.allSatisfy { $0.spread == 0 }
        return Member(
            story,
            needsQuiet: isSearch
                ? countElections(in: story) : needsSteadyClients || story.faults.contains { $0.kind == .race }
        )
    }

    /// Counts a series of elections in a search, and returns whether it gets a quiet machine. Waiting delays the other
    /// lives, so only the first few series wait, and then every few.
    private mutating func countElections(in story: Story) -> Bool {
        guard story.faults.count > 1, story.faults.allSatisfy({ $0.kind == .race }) else { return false }
        elections += 1
        return elections <= Self.quietElections || elections.isMultiple(of: Self.quietElections)
    }

    /// Returns the place of a waiting life whose story may begin now.
    package static func nextToPlay(among lives: [Member]) -> Int? {
        lives.contains(where: \.isNoisy) ? nil : lives.firstIndex { $0.phase == .awaitingQuiet }
    }

    package mutating func started() { allowedFailures = Self.maxFailedStarts }

    /// Records a failed start, and returns whether the hunt should continue. If other clusters were running, they may have
    /// overloaded the machine, so the crowd admits fewer from now on.
    package mutating func startFailed(beside others: Int) -> Bool {
        guard allowedFailures > 0 else { return false }
        if others == 0 {
            allowedFailures -= 1
        } else {
            width = min(width, others)
            grows = false
        }
        return true
    }
}
