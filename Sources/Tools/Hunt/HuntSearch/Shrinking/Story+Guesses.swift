import Basics
import HuntModel
import HuntStories

/// The boldest stories that a ``Shrinker`` tries: only the witnesses of a breach, and the faults next to them.
extension Story {
    /// How many types of message are tried as the moment that matters.
    private static let maxGuessedTypes = 3
    /// How long a guess delays a message. The delay must be long enough for a client's request to finish.
    private static let holdTime: Milliseconds = 100

    /// Returns the guesses, beginning with those that have a single fault.
    func guesses(from breach: Breach) -> [Story] {
        if rounds > 1 { return [] }
        let witnesses = witnesses(of: breach)
        guard let last = witnesses.last else { return breach.precedingFault.map { guesses(from: $0) } ?? [] }
        let suspects = suspects(near: witnesses)
        let alone = suspects.map { Story(nodes: nodes, requests: witnesses, faults: [$0]) }
        let together = suspects.indices.map { Story(nodes: nodes, requests: witnesses, faults: Array(suspects[...$0])) }
        // A write often matters only because another has gone before it.
        let writes = requests.filter { $0.at <= last.at && $0.value != nil && !witnesses.contains($0) }
        let afterOthers = [1, 3, 8].map {
            Story(nodes: nodes, requests: writes.suffix($0) + witnesses, faults: suspects)
        }
        // The first of many lost writes often lies at the very edge of the fault, so it is also tried well inside.
        let inside = (witnesses.count == 1 ? suspects.prefix(2) : []).filter { $0.trigger == nil }.map { fault in
            Story(nodes: nodes, requests: witnesses).retimed { _ in fault.at + 1 }.changed { $0.faults = [fault] }
        }
        let nearest = alone.prefix(1).flatMap { [$0] + $0.changingEachFault { $0.trigger?.nth = 1 } }
        let bold = nearest + inside + alone + together
        return (bold + [Story(nodes: nodes, requests: witnesses, faults: suspects)] + afterOthers).map(\.hurried)
    }

    /// Returns one story for each fault that is a likely cause of the breach. Each story has only that fault, and keeps
    /// the requests up to the breach.
    func withSingleFaults(for breach: Breach) -> [Story] {
        guard faults.count > 1 else { return [] }
        let witnesses = witnesses(of: breach)
        let past = breach.lastStep.map(until) ?? self
        let suspects = witnesses.isEmpty ? past.faults.suffix(Self.maxSuspects).reversed() : suspects(near: witnesses)
        // A crash may have done its damage long before anybody noticed.
        let crashes = past.faults.filter(\.kind.kills).prefix(Self.maxSuspects)
        return (suspects + crashes).distinct.map { fault in past.changed { $0.faults = [fault] } }
    }

    /// Returns guesses that keep the bursts, and the faults that make nodes recover. These matter however long before the
    /// breach they have happened.
    func recoveryGuesses(from breach: Breach) -> [Story] {
        let bursts = requests.filter(\.isBurst)
        let crashes = faults.filter { $0.fileCall != nil || $0.kind.kills && $0.titles.count != 1 }
        if rounds > 1 || bursts.isEmpty && crashes.isEmpty { return [] }
        let witnesses = witnesses(of: breach).filter { !$0.isBurst }
        let others = changed { $0.faults.removeAll(where: crashes.contains) }.suspects(near: bursts + witnesses)
        let commands = faults.filter { $0.kind == .command }
        let groups: [[Fault]] =
            (bursts.isEmpty ? [] : [[]]) + crashes.map { [$0] } + [crashes] + (others + commands).map { crashes + [$0] }
        // Without a burst, a call on a file needs the single writes that cause it.
        let writes = bursts.isEmpty ? [requests.filter { $0.value != nil }] : []
        return ([bursts + witnesses] + writes).flatMap { kept in
            groups.map { Story(nodes: nodes, requests: kept, faults: $0) }
        }
    }

    /// Returns a guess with only the crashes of this story. Each follows a write, once the nodes have had time to start.
    func restartGuesses(_ profile: Profile) -> [Story] {
        let crashes = faults.filter(\.kind.kills)
        guard volume == 0, crashes.count > 1 else { return [] }
        let period = Fault.moment + Int(profile.startTime * 1.5 / .milliseconds(1))
        var story = Story(nodes: nodes)
        for (index, var crash) in crashes.enumerated() {
            crash.at = 1
            crash.length = Fault.moment
            let write = ClientRequest(at: 0, value: "v", node: profile.titles[0], isAwaited: true)
            StoryDraw(profile, seed: "").add([write], [crash], to: &story, at: index * period)
        }
        return [story]
    }

    /// Returns guesses that keep the lasting faults, which matter however long before the breach they have happened.
    func lastingGuesses(from breach: Breach) -> [Story] {
        let lasting = faults.filter(\.kind.isLasting)
        if lasting.isEmpty { return [] }
        let witnesses = witnesses(of: breach)
        let others = changed { $0.faults.removeAll(where: \.kind.isLasting) }.suspects(near: witnesses)
        let singles = lasting.suffix(Self.maxSuspects).map { [$0] }
        let roundTrips = lasting.filter { $0.kind == .downgrade }.map { back in
            lasting.filter { $0.titles == back.titles }
        }
        let groups = singles + roundTrips + [lasting] + others.map { lasting + [$0] }
        // The first of many lost writes lies at the edge of a join, so it is also tried halfway to the end.
        let later = witnesses.map { witness in
            var moved = witness
            let change = lasting.first { $0.kind.changesMembers && ($0.at...$0.at + $0.length).contains(witness.at) }
            if let change { moved.at = (witness.at + change.at + change.length) / 2 }
            return moved
        }
        return [later, witnesses, requests.filter(\.isAwaited), requests].flatMap { kept in
            groups.map { Story(nodes: nodes, requests: kept, faults: $0).hurried }
        }
    }

    /// Returns guesses that name an order where this story has hit a moment by luck. Either a fault begins at the message
    /// that the first witness causes, or the witness comes while the next message is held.
    func orderedGuesses(from breach: Breach, _ profile: Profile) -> [Story] {
        guard profile.canTrigger, case let witnesses = witnesses(of: breach), let first = witnesses.first else {
            return []
        }
        let types = profile.census.typesByRarity
        let triggers = (types.isEmpty ? [nil] : types.prefix(Self.maxGuessedTypes).map(Optional.some)).map {
            Fault.Trigger(type: $0, timeout: 1_000 + 2 * profile.tempo)
        }
        let suspects = suspects(near: witnesses).filter { $0.kind != .race && $0.fileCall == nil }.prefix(2)
        let interrupted = suspects.flatMap { fault in
            triggers.map { trigger in
                var fault = fault
                (fault.at, fault.trigger) = (first.at, trigger)
                return Story(nodes: nodes, requests: witnesses, faults: [fault])
            }
        }
        let earlier = suspects.filter { $0.at < first.at && $0.kind != .hold }
        let overtaking = (profile.kinds.contains(.hold) ? earlier : []).flatMap { fault in
            triggers.map { trigger in
                var fault = fault
                fault.length = max(1, min(fault.length, first.at - 1 - fault.at))
                let hold = Fault(kind: .hold, at: fault.at + fault.length, length: Self.holdTime, trigger: trigger)
                let later = Story(nodes: nodes, requests: witnesses).retimed { $0 - first.at + hold.at + 1 }
                // The nodes often notice a fault only by a write that fails.
                let during = requests.filter { $0.value != nil && (fault.at..<hold.at).contains($0.at) }.prefix(1)
                return Story(nodes: nodes, requests: during + later.requests, faults: [fault, hold])
            }
        }
        // Link faults reorder datagrams only by chance. Holding one datagram during the write forces that order.
        let mayBeReordered =
            profile.traffic.hasSingleMessages && first.node != .formerLeader && suspects.contains { !$0.kind.isOfNode }
        let reordered = (mayBeReordered && profile.kinds.contains(.hold) ? triggers : []).map { trigger in
            var hold = Fault(kind: .hold, at: 0, length: Self.holdTime, trigger: trigger)
            hold.trigger?.from = first.node
            return Story(nodes: nodes, requests: [first]).retimed { _ in 1 }.changed { $0.faults = [hold] }
        }
        return (reordered + interrupted + overtaking).map(\.hurried)
    }

    /// Returns the simplest stories of a stale read: they cut a node off, write to another, and read from the first. The
    /// original life may have hit the short lag of normal replication, which rarely happens twice.
    ///
    /// A program may have a leader that its clients cannot see, and that stops serving when it is cut off. It is usually
    /// the first or the last node, so both are tried as the reader.
    static func staleReads(_ profile: Profile) -> [Story] {
        guard profile.reads, let first = profile.titles(in: profile.cast.ofWrites).first,
            let last = profile.titles(in: profile.cast.ofReads).last, first != last
        else {
            return []
        }
        return ([(first, last)] + (profile.hasLeader ? [] : [(last, first)])).flatMap { writer, reader in
            let requests = [
                ClientRequest(at: 1, value: "v1", node: writer), ClientRequest(at: 2, value: nil, node: reader),
            ]
            let deaf = (profile.hasLeader ? [writer] : profile.titles.filter { $0 != reader }).map {
                Fault(kind: .oneway, at: 0, length: Fault.moment, titles: [$0, reader])
            }
            return [[Fault(kind: .cut, at: 0, length: Fault.moment, titles: [reader])], deaf]
                .filter { profile.kinds.contains($0[0].kind) }
                .map { Story(nodes: profile.size, requests: requests, faults: $0).inTurn(tempo: profile.tempo) }
        }
    }

    /// Returns the fault of this story that had begun last at a time of a life.
    package func latestFault(before time: Duration, in history: History) -> Fault? {
        history.faults.filter { $0.time.lowerBound <= time }.sorted(on: \.time.lowerBound)
            .map(\.active.fault).last(where: unrolled.faults.contains)
    }

    /// Returns the time in this story of the last step that had begun at a time of a life; nil if none had.
    package func lastStep(before time: Duration, in history: History) -> Milliseconds? {
        let start = history.until(time)
        return rounds > 1 ? nil : (start.calls.compactMap(\.step?.at) + start.faults.map(\.active.fault.at)).max()
    }

    /// Returns the guesses for a breach that messages or logs show: the fault before them, alone and with its neighbours.
    private func guesses(from fault: Fault) -> [Story] {
        let suspects = Array(faults.filter { $0.at <= fault.at + fault.length }.suffix(Self.maxSuspects))
        let period = (suspects.first ?? fault).at...fault.at + fault.length
        let alone = ([fault] + suspects.reversed().prefix(2)).map { Story(nodes: nodes, faults: [$0]) }
        return (alone + [Story(nodes: nodes, requests: requests.filter { period.contains($0.at) }, faults: suspects)])
            .map(\.hurried)
    }

    private func witnesses(of breach: Breach) -> [ClientRequest] {
        let steps = Set(breach.witnesses.compactMap(\.step))
        guard let first = steps.map(\.at).min() else { return [] }
        // A wait for a new leader decides how long the faults around it last.
        let search = requests.first { $0.leaderSearch?.wantsNew == true && abs($0.at - first) <= Fault.moment }
        return requests.filter { steps.contains($0) || $0 == search }
    }

    /// Returns the faults next to the latest witnesses, the nearest first.
    private func suspects(near witnesses: [ClientRequest]) -> [Fault] {
        func rank(_ fault: Fault) -> (Milliseconds, Milliseconds) {
            let distances = witnesses.suffix(2).map { max(0, fault.at - $0.at, $0.at - fault.at - fault.length) }
            return (distances.min() ?? 0, distances.last ?? 0)
        }
        return Array(faults.sorted(on: rank, by: <).prefix(Self.maxSuspects))
    }
}
