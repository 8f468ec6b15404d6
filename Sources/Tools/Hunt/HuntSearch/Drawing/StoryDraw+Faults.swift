import HuntModel
import HuntStories

/// Draws single faults.
extension StoryDraw {
    /// The maximum number of attempts to draw a fault or trigger that is likely to work.
    private static let maxDraws = 6

    /// Returns the same one-way cut from the other nodes, if nobody knows which of them would tell the receiver of a write.
    func otherSenders(of fault: Fault) -> [Fault] {
        guard profile.reads, !profile.hasLeader, fault.kind.blocksDirection, fault.trigger == nil, profile.nodes <= 5
        else {
            return []
        }
        return profile.titles.filter { !fault.titles.contains($0) }.map { sender in
            var other = fault
            other.titles[0] = sender
            return other
        }
    }

    /// Returns a fault that is likely to have an effect.
    mutating func fault(within span: Milliseconds) -> Fault {
        let kind = usefulKind()
        var fault = anyFault(kind, within: span)
        for _ in 1..<Self.maxDraws {
            if takes(chance: profile.aims.chance(ofEffectOf: fault)) { break }
            if case let aimed = aimedAtTraffic(fault, within: span), aimed != fault {
                fault = aimed
                break
            }
            let other = anyFault(kind, within: span)
            if profile.aims.chance(ofEffectOf: other) >= profile.aims.chance(ofEffectOf: fault) { fault = other }
        }
        // A series has so few requests that a fault which acts on single messages rarely meets one by chance.
        if isSeries, [.direction, .directionOrAll].contains(kind.targets), use(.aims) {
            fault = aimedAtTraffic(fault, within: span)
        }
        profile.aims.doubt(fault)
        return fault
    }

    /// Returns a variant of a link fault that is more likely to affect a message.
    ///
    /// A random link is often silent, like the one between two followers. So the variant waits for the next message, and
    /// acts on its link. A fault with a percentage gets the highest one, and a race holds messages of every type.
    private func aimedAtTraffic(_ fault: Fault, within span: Milliseconds) -> Fault {
        guard !fault.kind.isOfNode, profile.canTrigger, profile.census.hasMessages else { return fault }
        var aimed = fault
        aimed.race?.type = nil
        if let amount = fault.kind.amount, amount.isShare {
            aimed.amount = amount.choices(span, profile).reduce(0, max)
        }
        // Keep the nodes if the episode will read from one of them. Its write before that read causes traffic anyway.
        guard fault.trigger == nil, fault.race == nil, !allowsStaleRead(during: fault) else { return aimed }
        aimed.trigger = Fault.Trigger(from: fault.titles.first == .leader ? .leader : nil, timeout: 2 * span)
        aimed.titles = Array([.sender, .receiver].prefix(fault.titles.count))
        return aimed
    }

    /// Decides whether to keep a fault or trigger that works with this chance.
    private mutating func takes(chance: Double) -> Bool { keeps(withProbability: profile.aims.acceptance(of: chance)) }

    private mutating func keeps(withProbability probability: Double) -> Bool {
        probability == 1 || Double.random(in: 0..<1, using: &random) < probability || !use(.aims)
    }

    private mutating func usefulKind() -> Fault.Kind {
        let weighted = profile.kinds.flatMap { repeatElement($0, count: $0.weight(profile)) }
        let kinds = weighted.isEmpty ? profile.kinds : weighted
        for _ in 1..<Self.maxDraws {
            let kind = pick(kinds)
            if keeps(withProbability: profile.aims.acceptance(of: kind)) { return kind }
        }
        return pick(kinds)
    }

    private mutating func anyFault(_ kind: Fault.Kind, within span: Milliseconds) -> Fault {
        if kind.targets == .race { return race(within: span) }
        // Kills of several nodes have stories of their own, which give them time to start.
        let targets = kind == .kill ? .node : kind.targets
        var fault = Fault(kind: kind, at: number(in: 0...span / 3), length: number(in: 1 + span / 5...1 + span))
        if kind == .command { fault.command = pick(profile.commands.keys.sorted()) }
        let roles = fault.command.map { profile.commands[$0]??.sorted() } ?? profile.cast.roles(for: kind)
        var titles = profile.titles(in: roles.map(Set.init)).shuffled(using: &random)
        if titles.contains(.leader), pick([true, false]) { titles = [.leader] + titles.filter { $0 != .leader } }
        if kind.needsTrigger || profile.canTrigger && pick([true, false, false]) && profile.census.hasMessages {
            fault.trigger = likelyTrigger() ?? (kind.needsTrigger ? Fault.Trigger() : nil)
        }
        if fault.trigger != nil {
            if pick([true, false]) { fault.trigger?.timeout = 2 * span }
            // The ends of a message may have any role.
            if roles == nil { titles = [.sender, .receiver].shuffled(using: &random) }
        }
        if kind.needs.contains(.nat) { titles = [.node(pick(profile.nodesBehindNAT))] }
        if kind.isInstant { fault.length = 1 }
        let maxNodes = kind.targets == .group ? max(1, profile.nodes / 2) : profile.nodes
        fault.titles = Array(titles.prefix(pick(targets.counts(among: maxNodes))))
        // Half of these faults hit all nodes, because a surviving node usually restores the data that the others lose.
        if targets == .nodesOrAll, fault.titles.count == profile.nodes || pick([true, false]) {
            fault.titles = []
        }
        if kind == .join {
            fault.length = max(fault.length, profile.tempo)
            if let roles { fault.titles = [.role(pick(roles))] }
        }
        if kind.losesWrites { fault.at += Self.minPowerCutTime }
        if let amount = kind.amount { fault.amount = pick(amount.choices(span, profile)) }
        return fault
    }

    /// Returns a message to wait for; nil if those that were drawn have rarely come.
    private mutating func likelyTrigger() -> Fault.Trigger? {
        for _ in 0..<Self.maxDraws {
            let sender: Title? = profile.hasLeader ? pick([.leader, nil]) : nil
            let trigger = Fault.Trigger(
                type: isNearEnd && use(.aims) ? nil : rare(among: profile.census.typesByRarity),
                nth: pick([1, 1, 1, 2, 3]),
                from: sender
            )
            if takes(chance: profile.aims.chance(of: trigger)) { return trigger }
        }
        return nil
    }

    /// Returns a type of message, or nil for any. Rare types are preferred: the code behind them has run the least.
    ///
    /// - Parameter types: the rarest first.
    mutating func rare(among types: [String], orAny: Bool = true) -> String? {
        let place = min(number(in: 0...999), number(in: 0...999)) * (types.count + (orAny ? 1 : 0)) / 1_000
        return place < types.count ? types[place] : nil
    }
}
