/// Draws single faults.
extension StoryDraw {
    /// Returns the same one-way cut from the other nodes, if nobody knows which of them would tell the receiver of a write.
    func otherSenders(of fault: Fault) -> [Fault] {
        guard profile.reads, !profile.hasLeader, fault.kind == .oneway, fault.trigger == nil, profile.nodes <= 5 else {
            return []
        }
        return profile.roles.filter { !fault.roles.contains($0) }.map { sender in
            var other = fault
            other.roles[0] = sender
            return other
        }
    }

    mutating func fault(within span: Milliseconds) -> Fault {
        let kind = pick(profile.kinds.flatMap { repeatElement($0, count: weight(of: $0)) })
        if kind == .race { return race(within: span) }
        var fault = Fault(kind: kind, at: number(in: 0...span / 3), length: number(in: 1 + span / 5...1 + span))
        var cast = profile.roles.shuffled(using: &random)
        if profile.hasLeader, pick([true, false]) { cast = [.leader] + cast.filter { $0 != .leader } }
        if kind.needsTrigger || profile.canTrigger && pick([true, false, false]) && profile.census.hasMessages {
            let sender: Role? = profile.hasLeader ? pick([.leader, nil]) : nil
            fault.trigger = Fault.Trigger(
                type: rare(among: profile.census.typesByRarity),
                nth: pick([1, 1, 1, 2, 3]),
                from: sender
            )
            if pick([true, false]) { fault.trigger?.timeout = 2 * span }
            cast = [.sender, .receiver].shuffled(using: &random)
        }
        let isGroup = kind == .cut || kind == .silence
        fault.roles = Array(
            cast.prefix(pick(kind.roleCounts(among: isGroup ? max(1, profile.nodes / 2) : profile.nodes)))
        )
        if kind == .power {
            fault.at += Self.minPowerCutTime
            // Half of the cuts hit all nodes, because a surviving node usually restores the data that the others lose.
            if fault.roles.count == profile.nodes || pick([true, false]) { fault.roles = [] }
        }
        fault.amount = amount(of: kind, within: span)
        return fault
    }

    private func weight(of kind: Fault.Kind) -> Int {
        switch kind {
        // In the field, crashes and partitions cause the most failures.
        case .kill, .cut: 2
        // The receiver of a one-way cut keeps serving reads, but misses new writes.
        case .oneway: profile.reads ? 3 : 1
        // A race needs messages with types.
        case .race: profile.census.contestedTypes.isEmpty && profile.kinds.contains { $0 != .race } ? 0 : 1
        default: 1
        }
    }

    private mutating func amount(of kind: Fault.Kind, within span: Milliseconds) -> Int {
        switch kind {
        case .kill, .pause, .cut, .silence, .oneway, .tear, .hold, .race: 0
        case .delay, .disk: min(5 + span / pick([2, 5, 20]), 1_000)
        case .loss, .drop, .duplicate, .reorder: pick([10, 30, 50])
        case .power: pick([0, 0, 30, 80])
        case .clock: pick([-3_600, -30, -2, 1, 4, 30].filter { .seconds($0) <= profile.maxClockLead })
        }
    }

    /// Returns a type of message, or nil for any. Rare types are preferred: the code behind them has run the least.
    ///
    /// - Parameter types: the rarest first.
    mutating func rare(among types: [String], orAny: Bool = true) -> String? {
        let place = min(number(in: 0...999), number(in: 0...999)) * (types.count + (orAny ? 1 : 0)) / 1_000
        return place < types.count ? types[place] : nil
    }
}
