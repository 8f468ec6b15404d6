import HuntModel
import HuntStories

/// Draws races.
extension StoryDraw {
    /// Whether silencing the leader is known to cause an election whose messages can race.
    var canRaceElections: Bool {
        profile.kinds.contains(.race) && profile.nodes > 2 && profile.failoverTimeout != nil
            && !profile.census.contestedTypes.isEmpty
    }

    /// A story for each of the usual races in an election; none if no election is known.
    var elections: [Story] { canRaceElections ? elections(of: racingTypes.first) : [] }

    /// Returns a story of several elections, one after the other, with a race in each.
    ///
    /// Nothing else happens meanwhile. A write would leave the logs uneven, and then only one rival can win.
    mutating func seriesOfElections() -> Story {
        let type = pick([racingTypes.first, racingTypes.first, rare(among: racingTypes, orAny: false)])
        var unusual = elections(of: type)[0]
        unusual.faults[0].race?.moves = anyMoves(among: audience(without: .leader))
        var story = Story(nodes: profile.size)
        for election in (elections(of: type) + [unusual]).shuffled(using: &random) {
            guard story.faults.isEmpty || .milliseconds(story.end + election.end) <= Self.maxSeriesTime else {
                break
            }
            story = story.followed(by: election, within: profile.failoverTimeout ?? profile.tempo)
        }
        return story
    }

    /// Returns a race for an episode with writes and other faults.
    mutating func race(within span: Milliseconds) -> Fault {
        let silenced = profile.nodes > 2 ? pick([nil, nil, pick(profile.titles)]) : nil
        let type = rare(among: pick([racingTypes, profile.census.contestedTypes]), orAny: false)
        var race = pick(
            Race.usual(
                of: type,
                among: profile.nodes,
                audience(without: silenced),
                mayRestart: profile.kinds.contains(.kill)
            )
        )
        if pick([true, false, false]) { race.moves = anyMoves(among: audience(without: silenced)) }
        return Fault(
            kind: .race,
            at: number(in: 0...span / 3),
            length: span,
            titles: silenced.map { [$0] } ?? [],
            race: race
        )
    }

    private func elections(of type: String?) -> [Story] {
        Race.usual(
            of: type,
            among: profile.nodes,
            audience(without: .leader),
            mayRestart: profile.kinds.contains(.kill)
        ).map { race in
            let length = (profile.failoverTimeout ?? profile.tempo) / 2
            return Story(
                nodes: profile.size,
                faults: [Fault(kind: .race, at: 0, length: length, titles: [.leader], race: race)]
            )
        }
    }

    /// The types with which a node may ask for votes, the rarest first.
    private var racingTypes: [String] {
        let broadcasts = profile.census.contestedTypes.filter(profile.census.isBroadcast)
        return broadcasts.isEmpty ? profile.census.contestedTypes : broadcasts
    }

    /// Returns the parties besides the rivals. A silenced leader comes last: it never stands for election, so it can wait.
    private func audience(without silenced: Title?) -> [Race.Party] {
        (0..<max(0, profile.nodes - (silenced == nil ? 2 : 3))).map { .other($0 + 1) }
            + (silenced == .leader ? [.leader] : [])
    }

    private mutating func anyMoves(among audience: [Race.Party]) -> [Race.Move] {
        let parties = [.first, .second] + audience
        return (0..<number(in: 0...2 * profile.nodes - 2)).map { _ in
            if profile.kinds.contains(.kill), number(in: 1...6) == 1 { return .restart(pick(parties)) }
            let sender = pick([Race.Party.first, .second])
            return .pass(from: sender, to: pick(parties.filter { $0 != sender }))
        }
    }
}
