import HuntModel
import HuntStories

/// Draws stories that test recovery. Nodes have to catch up from a snapshot, or restart together.
extension StoryDraw {
    /// How many of the usual faults come during one burst.
    private static let maxFaultsInBurst = 3
    /// The numbers of writes before each kill of ``crashRounds(within:)``. The largest lets all clients join in.
    private static let writesInRound = 20...250
    /// With fewer rounds, such a story would add little to those with one burst.
    private static let minCrashRounds = 8

    /// Whether a kill may take several nodes.
    var canReboot: Bool { profile.kinds.contains(.kill) && min(profile.maxDown, profile.nodes) > 1 }

    var canDeposeLeader: Bool { profile.nodes > 2 && !cuts.isEmpty }
    private var cuts: [Fault.Kind] { [.cut, .silence].filter(profile.kinds.contains) }

    // MARK: Reboots

    /// Returns a story in which a majority or all nodes are killed, perhaps after another fault.
    mutating func reboot() -> Story {
        var story = Story(nodes: profile.size)
        addEpisode(to: &story, at: 0, span: minSpan, faults: pick([0, 0, 1]), requests: 2...6)
        addReboot(to: &story, at: pick([story.end + 1, number(in: 0...story.end)]))
        return story
    }

    /// Adds a write, and then a kill of several nodes. A third of these come again while the nodes recover.
    mutating func addReboot(to story: inout Story, at start: Milliseconds) {
        var kills = [Fault(kind: .kill, at: 1, length: Fault.moment, titles: group())]
        if pick([true, false, false]) {
            let recovery = max(1, Int(profile.startTime / .milliseconds(1)))
            kills.append(
                Fault(
                    kind: .kill,
                    at: 1 + Fault.moment + number(in: 1...recovery),
                    length: Fault.moment,
                    titles: group()
                )
            )
        }
        add([ClientRequest(at: 0, value: "v", node: profile.titles[0], isAwaited: true)], kills, to: &story, at: start)
    }

    /// Returns the titles of a majority, or none for all nodes.
    private mutating func group() -> [Title] {
        let count = min(profile.maxDown, pick([profile.nodes, profile.nodes, profile.nodes / 2 + 1]))
        return count >= profile.nodes ? [] : Array(profile.titles.shuffled(using: &random).prefix(count))
    }

    // MARK: Bursts

    /// Returns a story that is only a burst.
    func burst(of count: Int) -> Story {
        var story = Story(nodes: profile.size)
        add([ClientRequest(at: 0, burstOf: count, node: profile.titles[0], isAwaited: true)], [], to: &story, at: 0)
        return story
    }

    /// Returns a number of writes that is known to be possible, most often just enough for a snapshot.
    mutating func burstSize() -> Int? {
        let tested = profile.volume.testedSizes
        guard let largest = tested.max() else { return nil }
        let aimed = profile.points.thresholds.map { min(largest, Volume.enough(for: $0)) }
        return aimed.isEmpty || number(in: 1...6) == 1 ? pick(tested) : pick(aimed)
    }

    /// Returns a story with faults during or after a burst.
    mutating func story(aroundBurstOf count: Int) -> Story {
        let absences = [.cut, .cut, .silence, .pause, .kill].filter(profile.kinds.contains)
        guard profile.nodes > 1, !absences.isEmpty, pick([true, false]) else {
            return pick([true, false]) ? faults(duringBurstOf: count) : faults(afterBurstOf: count)
        }
        return fallingBehind(byBurstOf: count, pick(absences))
    }

    /// Returns a story that loads the nodes and kills them, again and again; nil if too few rounds fit into the time.
    ///
    /// Under load, a race between a program's threads can leave its files inconsistent for a moment. No file call marks
    /// that moment, so only many crashes hit it.
    mutating func crashRounds(within time: Duration) -> Story? {
        let count = min(Self.writesInRound.upperBound, (profile.volume.testedSizes.max() ?? 0) / Story.maxRounds)
        guard profile.kinds.contains(.kill), Self.writesInRound.contains(count) else { return nil }
        let titles = profile.maxDown >= profile.nodes ? [] : Array(profile.titles.prefix(profile.maxDown))
        var story = burst(of: count)
        story.faults = [Fault(kind: .kill, at: 1, length: Fault.moment, titles: titles)]
        story.rounds = Story.maxRounds
        story.rounds = min(story.rounds, Int(time * story.rounds / profile.duration(of: story)))
        return story.rounds >= Self.minCrashRounds && use(.crashRounds) ? story : nil
    }

    /// Returns a story that isolates the leader and writes to it, while the others take a snapshot. Returns nil if the
    /// cluster is too small, or the hunt may not cut links.
    mutating func deposedLeader(duringBurstOf count: Int) -> Story? {
        guard canDeposeLeader else { return nil }
        let withBacklog = allowsBacklog(beside: count) && pick([true, false])
        return absence(pick(cuts), of: leader, whileBurstOf: count, at: pick(followers), withBacklog: withBacklog)
    }

    /// A story in which the leader is cut off with a backlog, while the others get a few writes; none if the program or
    /// hunt.yaml does not allow that.
    var deposedLeaders: [Story] {
        let count = Volume.enough(for: 1)
        guard profile.nodes > 2, profile.kinds.contains(.cut), profile.volume.allowsBursts, allowsBacklog(beside: count)
        else { return [] }
        return [absence(.cut, of: leader, whileBurstOf: count, at: followers[0], withBacklog: true)]
    }

    /// The titles of the leader and of the others. If clients see no leader, we assume that the busiest node leads.
    private var leader: Title { profile.hasLeader ? .leader : .busiest }
    private var followers: [Title] { profile.hasLeader ? profile.titles.filter { $0 != .leader } : [.quietest] }

    /// Returns a story in which a node misses a burst, and has to catch up.
    private mutating func fallingBehind(byBurstOf count: Int, _ kind: Fault.Kind) -> Story {
        let follower = pick(followers)
        let (absent, writer) = pick([true, false]) ? (leader, follower) : (follower, leader)
        let withBacklog = allowsBacklog(beside: count) && pick([true, false])
        var story = absence(kind, of: absent, whileBurstOf: count, at: writer, withBacklog: withBacklog)
        if pick([true, false, false]) {
            addEpisode(to: &story, at: story.end + 1, span: episodeSpan(), faults: 1, requests: 1...3)
        }
        return story
    }

    /// Returns whether a backlog of twice this size is possible. A register's checker could not order so many open
    /// writes, and slow clients would overload the machine.
    private func allowsBacklog(beside count: Int) -> Bool {
        2 * count <= ClientRequest.maxAtOnce && !profile.reads && profile.requestTime < .milliseconds(100)
    }

    /// Returns a story in which a node is absent during a burst. That node gets a write that the others never get, or
    /// a backlog that reaches beyond their snapshot.
    private func absence(
        _ kind: Fault.Kind,
        of absent: Title,
        whileBurstOf count: Int,
        at writer: Title,
        withBacklog: Bool
    ) -> Story {
        var own = ClientRequest(at: 1, value: "v", node: absent)
        if withBacklog {
            own = ClientRequest(at: 1, burstOf: 2 * count, node: absent, isAwaited: false)
            own.isAtOnce = true
        }
        var story = Story(nodes: profile.size)
        let burst = ClientRequest(at: 2, burstOf: count, node: writer, isAwaited: true)
        add([own, burst], [Fault(kind: kind, at: 0, length: Fault.moment, titles: [absent])], to: &story, at: 0)
        return story
    }

    private mutating func faults(duringBurstOf count: Int) -> Story {
        var story = burst(of: count).changed { $0.requests[0].isAwaited = false }
        let length = max(1, Int(profile.volume.duration(ofBurst: count) / .milliseconds(1)))
        let times = (0..<number(in: 1...Self.maxFaultsInBurst)).map { _ in number(in: 0...length) }
        for time in times.sorted() {
            if canReboot, pick([true, false, false]) {
                addReboot(to: &story, at: time)
            } else {
                add([], [fault(within: max(minSpan, profile.tempo))], to: &story, at: time)
            }
        }
        return story
    }

    private mutating func faults(afterBurstOf count: Int) -> Story {
        var story = burst(of: count)
        if canReboot, pick([true, false]) {
            addReboot(to: &story, at: 1)
        } else {
            addEpisode(to: &story, at: 1, span: episodeSpan(), faults: pick([1, 2]), requests: 2...4)
        }
        return story
    }
}
