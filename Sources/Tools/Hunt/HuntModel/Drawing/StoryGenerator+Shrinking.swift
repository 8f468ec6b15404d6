/// Proposes the stories with which shrinking begins, from what the search has learnt about the program.
extension StoryGenerator {
    private static let newStoriesInRound = 16
    private static let maxShortSteps = 4

    /// Returns the first rounds of candidates. The guesses run before the original story, which would otherwise win and
    /// leave them untried. A series takes long to shrink, so some new stories run before it too.
    package mutating func openingRounds(for story: Story, _ breach: Breach) -> [[Story]] {
        var guesses = story.guesses(from: breach)
        if breach.property == .safety, !hasLeader { guesses = guesses.map { $0.inTurn(tempo: tempo) } + guesses }
        let widest = guesses.first { $0.faults.count == guesses.map(\.faults.count).max() }
        let widened = [guesses.first, widest].compactMap(\.self).flatMap(steadier)
        let rounds = [
            shortest(of: guesses, for: story, breach), guesses.filter { $0.stepCount > Self.maxShortSteps } + widened,
            story.cautiousGuesses(from: breach).filter { !$0.isSeries },
        ]
        return rounds + (story.isSeries ? [story.periods, newRound(), [story]] : [[story] + steadier(story)])
    }

    /// Returns new stories that are easy to shrink.
    package mutating func newRound() -> [Story] {
        (0..<Self.newStoriesInRound).map { _ in next(allowingSeries: false) }
    }

    package func steadier(_ story: Story) -> [Story] { story.steadier(using: kinds, tempo: tempo) }

    /// Returns the first round: the short guesses, and the usual causes of this kind of breach.
    private func shortest(of guesses: [Story], for story: Story, _ breach: Breach) -> [Story] {
        let short = guesses.filter { $0.stepCount <= Self.maxShortSteps }
        let ordered =
            canTrigger
            ? story.orderedGuesses(
                from: breach,
                types: census.typesByRarity,
                mayHold: kinds.contains(.hold),
                timeout: 1_000 + 2 * tempo
            )
            : []
        // A fault that has begun at a message is likely to need the order.
        let needsOrder = guesses.first?.faults.first?.trigger != nil
        let isStaleRead = breach.property == .safety && breach.witnesses.last?.isRead == true
        // Where messages show the breach, an election is the likeliest cause, whatever has started it.
        return (isStaleRead ? staleReadStories : []) + (needsOrder ? ordered + short : short + ordered)
            + (breach.messages.isEmpty ? [] : elections)
    }

    /// The simplest stories of a stale read: they cut a node off, write to another, and read from the first. The
    /// original life may have hit the short lag of normal replication, which rarely happens twice.
    ///
    /// A program may have a leader that its clients cannot see, and that stops serving when it is cut off. It is usually
    /// the first or the last node, so both are tried as the reader.
    var staleReadStories: [Story] {
        guard reads, nodes > 1, let first = roles.first, let last = roles.last else { return [] }
        return ([(first, last)] + (hasLeader ? [] : [(last, first)])).flatMap { writer, reader in
            let requests = [
                ClientRequest(at: 1, value: "v1", node: writer), ClientRequest(at: 2, value: nil, node: reader),
            ]
            let deaf = (hasLeader ? [writer] : roles.filter { $0 != reader }).map {
                Fault(kind: .oneway, at: 0, length: Fault.moment, roles: [$0, reader])
            }
            return [[Fault(kind: .cut, at: 0, length: Fault.moment, roles: [reader])], deaf]
                .filter { kinds.contains($0[0].kind) }
                .map { Story(nodes: nodes, requests: requests, faults: $0).inTurn(tempo: tempo) }
        }
    }
}
