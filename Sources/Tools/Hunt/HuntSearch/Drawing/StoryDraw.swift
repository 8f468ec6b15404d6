import Basics
import HuntModel
import HuntStories

/// Draws random stories that fit a program.
struct StoryDraw {
    /// Most episodes take the program's tempo, and some a multiple.
    private static let stretches = [1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 2, 2, 2, 2, 4, 4, 4, 10]
    private static let maxStretch: Milliseconds = 8_000
    /// A program with this tempo counts as slow to start. A series lasts `seriesLength` times the tempo.
    static let minSeriesTempo: Milliseconds = 400
    private static let seriesLength = 6
    private static let spansInSeries: [Milliseconds] = [60, 60, 150, 150, 150, 400, 400, 1_000]
    /// A series may take so long to play and to check, so none begins closer to the end of a search.
    static let maxSeriesTime: Duration = .seconds(20)

    /// The profile without the faults that only a rollout has, and with doubts about the aims of this story.
    var profile: Profile
    let allowsDowngrades: Bool
    var random: SeededGenerator
    private(set) var used: Set<Strategy> = []
    private(set) var isSeries = false
    /// Whether the story ends so soon that a fault should not wait for a message of a certain type.
    private(set) var isNearEnd = false

    init(_ profile: Profile, seed: String) {
        self.profile = profile
        self.profile.wantedKinds.removeAll(where: \.changesVersion)
        allowsDowngrades = profile.kinds.contains(.downgrade)
        random = SeededGenerator(seed: seed.stableHash)
    }

    /// Notes that the story uses a strategy. Returns false if that is switched off.
    mutating func use(_ strategy: Strategy) -> Bool {
        if profile.strategies.contains(strategy) { used.insert(strategy) }
        return used.contains(strategy)
    }

    /// Returns a story of one episode, which is easy to shrink.
    mutating func episode(maxFaults: Int) -> Story {
        let span = episodeSpan()
        let drawn = maxFaults == 1 ? 1 : number(in: 1...maxFaults)
        let count = drawn > 1 && use(.mixtures) ? drawn : 1
        var story = Story(nodes: profile.size)
        addEpisode(
            to: &story,
            at: 0,
            span: span,
            faults: profile.kinds.isEmpty ? 0 : count,
            requests: profile.reads ? 12...30 : 4...16
        )
        return story
    }

    /// Returns the program's tempo, or sometimes a multiple.
    mutating func episodeSpan() -> Milliseconds {
        let usual = max(profile.life == nil ? minSpan : 0, profile.tempo)
        let stretched = min(profile.tempo * pick(Self.stretches), Self.maxStretch)
        return stretched > usual && use(.stretches) ? stretched : usual
    }

    /// Returns a story of many short episodes.
    mutating func series() -> Story {
        var story = Story(nodes: profile.size)
        var time = 0
        isSeries = true
        let length = min(Self.maxStretch, Self.seriesLength * max(profile.tempo, Self.minSeriesTempo))
        while time < length {
            isNearEnd = time > length * 2 / 3
            let span = max(minSpan, min(profile.tempo, pick(Self.spansInSeries)))
            let before = story.faults.count
            addEpisode(to: &story, at: time, span: span, faults: pick([1, 1, 2]), requests: 0...1)
            // A killed node needs time to start. Until then the cluster may serve nobody, and faults would be wasted.
            time = story.end + (story.faults[before...].contains(where: \.kind.kills) ? profile.tempo / 2 : 0)
        }
        return story
    }

    /// Returns a story that keeps the leader away until another takes over; nil if no allowed fault can do that.
    func absence(within limit: Milliseconds) -> Story? {
        guard let kind = profile.kindOfAbsence else { return nil }
        var story = Story(nodes: profile.size)
        let fault = Fault(kind: kind, at: 0, length: Fault.moment, titles: [.leader])
        add(failover(at: 1, within: limit), [fault], to: &story, at: 0)
        return story
    }

    /// Returns a story that keeps a node away for longer than an election, in case it is a leader that clients cannot see.
    /// Returns nil unless the program seems to have such a leader.
    ///
    /// - Parameter place: which of the founders, from 1.
    func absence(ofMember place: Int) -> Story? {
        guard let kind = profile.kindOfAbsence, let election = profile.electionTime, !profile.hasLeader,
            place <= profile.nodes
        else { return nil }
        let number = profile.founders[place - 1]
        let fault = Fault(kind: kind, at: 0, length: Int(election * 1.5 / .milliseconds(1)), titles: [.node(number)])
        let writes = [
            ClientRequest(at: 1, value: "v", node: .node(number)),
            ClientRequest(
                at: fault.length - 2,
                value: "v",
                node: .node(profile.founders[place % profile.nodes]),
                isAwaited: true
            ),
        ]
        let read = ClientRequest(at: fault.length - 1, value: nil, node: .node(number))
        var story = Story(nodes: profile.size)
        add(writes + (profile.reads ? [read] : []), [fault], to: &story, at: 0)
        return story
    }

    /// The shortest episode that leaves its requests enough time. A client may start a JVM for each.
    var minSpan: Milliseconds { min(Profile.tempo(within: profile.requestTime * 10), 2_500) }

    mutating func number(in range: ClosedRange<Int>) -> Int { Int.random(in: range, using: &random) }
    mutating func pick<Value>(_ values: [Value]) -> Value { values[number(in: 0...values.count - 1)] }
}
