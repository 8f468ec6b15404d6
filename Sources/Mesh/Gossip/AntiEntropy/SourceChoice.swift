import Basics

/// Chooses the peer from which a node fetches its missing transactions.
///
/// A node fetches from one peer at a time, its *source*, so that it gets each transaction once. The first peer to offer
/// a comparison becomes the source. That may be a poor choice, and only trying shows how fast another link is. So if the
/// source is slow, the node lets a few other peers send too, for a short *race*. The peer that has delivered the most
/// becomes the source, and the others are told to stop.
struct SourceChoice: Sendable {
    private struct Source: Sendable {
        let link: LinkID
        var lastProgress: Instant
        /// The start of the current measurement of the link's speed, and what it has delivered since. Nil until
        /// the peer's first answer, because the time before that is latency.
        var measuredSince: Instant?
        var transactions = 0
        var bytes = 0

        init(_ link: LinkID, now: Instant) {
            self.link = link
            lastProgress = now
        }
    }

    private struct Race: Sendable {
        let end: Instant
        /// The bytes that each link has delivered. The source is first.
        var entrants: [(link: LinkID, bytes: Int)]
    }

    /// How long the node measures the speed of its source before it judges that speed.
    private static let speedMeasuringTime: Duration = .seconds(1)
    /// A source is slow if the rest of the catch-up would take longer than this, unless it delivers ``fastBytesPerSecond``.
    private static let tolerableCatchUpTime: Duration = .seconds(5)
    private static let fastBytesPerSecond = 4 << 20
    /// How many other peers race against a slow source at a time, and for how long.
    private static let challengersPerRace = 3
    private static let raceTime: Duration = .seconds(2)
    /// How long a peer that has lost a race waits for the next one.
    private static let pauseAfterRace: Duration = .seconds(20)

    private var source: Source?
    private var race: Race?
    /// The links that have lost a race, and when each may enter another one.
    private var losers: [LinkID: Instant] = [:]
    /// The links whose peers were told to stop, and have not begun another comparison since.
    private var stopped: Set<LinkID> = []

    /// When to call ``endRaceIfDue(now:)``.
    var nextDeadline: Instant { race?.end ?? .distantFuture }

    /// Returns whether the node may start a comparison over this link, as the source or in a race.
    ///
    /// - Parameters:
    ///   - lacking: how many more transactions the peer has than this node.
    ///   - timeout: how long the source may be silent before another peer replaces it.
    mutating func admit(_ link: LinkID, lacking: Int, timeout: Duration, now: Instant) -> Bool {
        if let current = source, current.link != link, now - current.lastProgress < timeout {
            guard enterRace(link, lacking: lacking, now: now) else { return false }
        } else if source?.link == link {
            source?.lastProgress = now
        } else {
            source = Source(link, now: now)
        }
        stopped.remove(link)
        return true
    }

    /// Records that the comparison over this link has made progress, so that the link stays the source.
    mutating func progressed(_ link: LinkID, now: Instant) {
        guard source?.link == link else { return }
        source?.lastProgress = now
        if source?.measuredSince == nil { source?.measuredSince = now }
    }

    /// Counts a transaction that a comparison has brought. A duplicate shows the link's speed just as well.
    mutating func delivered(on link: LinkID, bytes: Int) {
        if source?.link == link {
            source?.transactions += 1
            source?.bytes += bytes
        }
        if let index = race?.entrants.firstIndex(where: { $0.link == link }) { race?.entrants[index].bytes += bytes }
    }

    /// Records that the peer on this link has nothing more for the node.
    mutating func finished(_ link: LinkID) {
        if source?.link == link { source = nil }
    }

    mutating func closed(_ link: LinkID) {
        finished(link)
        race?.entrants.removeAll { $0.link == link }
        losers[link] = nil
        stopped.remove(link)
    }

    // MARK: Races

    private mutating func enterRace(_ link: LinkID, lacking: Int, now: Instant) -> Bool {
        if let next = losers[link], now < next { return false }
        if race == nil {
            guard let source, isSourceSlow(lacking: lacking, now: now) else { return false }
            race = Race(end: now + Self.raceTime, entrants: [(source.link, 0)])
        }
        guard let current = race, current.entrants.count <= Self.challengersPerRace,
            !current.entrants.contains(where: { $0.link == link })
        else { return false }
        // A peer that entered late would lose, however fast it is.
        guard current.end - now > Self.raceTime / 2 else { return false }
        race?.entrants.append((link, 0))
        return true
    }

    /// Returns whether a race is worth its duplicates, and begins the next measurement.
    private mutating func isSourceSlow(lacking: Int, now: Instant) -> Bool {
        guard let measured = source, let start = measured.measuredSince else { return false }
        guard now - start >= Self.speedMeasuringTime else { return false }
        source?.measuredSince = now
        source?.transactions = 0
        source?.bytes = 0
        let seconds = (now - start).seconds
        // At this speed the limit is probably the node's own processor, which a race would only load further.
        if Double(measured.bytes) / seconds >= Double(Self.fastBytesPerSecond) { return false }
        let transactionsInTime = Double(measured.transactions) / seconds * Self.tolerableCatchUpTime.seconds
        return Double(lacking) > transactionsInTime
    }

    /// Ends a race whose time is over, and returns the links whose peers have to stop sending.
    mutating func endRaceIfDue(now: Instant) -> [LinkID] {
        guard let ended = race, ended.end <= now else { return [] }
        race = nil
        // Of several links with the most bytes, this finds the first, so the source wins a tie.
        guard let winner = ended.entrants.max(by: { $0.bytes < $1.bytes }) else { return [] }
        // If nothing has arrived, the peers are far away and have not begun yet. Stopping them could go on for ever.
        guard winner.bytes > 0 else { return [] }
        let others = ended.entrants.map(\.link).filter { $0 != winner.link }
        for link in others {
            losers[link] = now + Self.pauseAfterRace
            stopped.insert(link)
        }
        if source != nil { source = Source(winner.link, now: now) }
        return others
    }

    /// Returns whether a message about a range belongs to a comparison that this node has stopped. An answer to it would
    /// make the peer send transactions again.
    mutating func isStopped(_ link: LinkID, range: IDPrefix) -> Bool {
        // A message about the whole pool begins a new comparison.
        if range == .all { stopped.remove(link) }
        return stopped.contains(link)
    }
}
