import HuntModel
import HuntStories

/// Draws changes of the members and of their versions.
extension StoryDraw {
    /// Returns a story that begins with the old version and upgrades the nodes one by one, with an episode after each.
    ///
    /// Half of the rollouts stop early, because the last upgrade may repair what the mixed versions have broken.
    mutating func rollout(maxFaults: Int) -> Story {
        let versioned = profile.titles(in: profile.oldVersion?.roles)
        let count = pick([versioned.count, number(in: 1...versioned.count)])
        let titles = versioned.shuffled(using: &random).prefix(count)
        var steps = titles.map { (kind: Fault.Kind.upgrade, title: $0) }
        if allowsDowngrades, pick([true, false]) {
            steps += titles.reversed().prefix(number(in: 1...count)).map { (.downgrade, $0) }
        }
        let span = max(minSpan, min(profile.tempo, Self.minSeriesTempo))
        var story = Story(nodes: profile.size)
        story.oldCommand = profile.oldVersion?.typed
        addEpisode(to: &story, at: 0, span: span, faults: 0, requests: 3...6)
        // A large cluster gets fewer episodes, so that the story stays within its limit of steps.
        let stride = 1 + steps.count / 12
        // Only one episode may be long enough to trigger the program's timeouts. More would slow the search.
        let long = number(in: 0...steps.count - 1)
        for (index, step) in steps.enumerated() {
            let start = story.end + Fault.moment
            let fault = Fault(kind: step.kind, at: 0, length: pick([Fault.moment, span / 2]), titles: [step.title])
            add(requests(around: fault), [fault], to: &story, at: start)
            guard index == long || (steps.count - 1 - index).isMultiple(of: stride) else { continue }
            let faults = profile.kinds.isEmpty ? 0 : number(in: 0...maxFaults)
            addEpisode(
                to: &story,
                at: pick([start, story.end]),
                span: index == long ? episodeSpan() : span,
                faults: faults,
                requests: 3...6
            )
        }
        return story
    }

    /// Returns requests that test a lasting fault: writes while it happens, then requests at the changed node.
    mutating func requests(around fault: Fault) -> [ClientRequest] {
        guard fault.kind.isLasting, fault.trigger == nil else { return [] }
        let end = fault.at + fault.length
        let changed = fault.titles.first ?? .newcomer
        // A newcomer copies the data at some moment of its start.
        let count = fault.kind == .join ? 8 : 1
        let during = (1...count).map { request(at: fault.at + fault.length * $0 / (count + 1)) }
        let after = (profile.reads ? [nil, "v"] : ["v"]).map {
            ClientRequest(at: end + 1, value: $0, node: changed, isAwaited: true)
        }
        return during + after
    }

    /// Directs half of the faults that follow a join at its newcomer.
    mutating func involveNewcomer(in faults: inout [Fault]) {
        guard let join = faults.first(where: { $0.kind == .join }) else { return }
        for (index, fault) in faults.enumerated()
        where fault.at > join.at && !fault.titles.isEmpty && fault.race == nil && profile.cast.chosen[fault.kind] == nil
            && ![.wipe, .rebind, .join].contains(fault.kind)
            && pick([true, false])
        {
            faults[index].titles[0] = .newcomer
        }
    }
}
