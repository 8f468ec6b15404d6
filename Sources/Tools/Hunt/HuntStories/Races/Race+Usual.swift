extension Race {
    /// Returns the races that put a quorum to the test.
    ///
    /// A protocol with quorums is safe because any two of them share a node. So each race gives two rivals a camp each, and
    /// varies what the camps share: a node, a node that restarts in between, one of the rivals, or nothing.
    ///
    /// - Parameter audience: the parties besides the rivals.
    package static func usual(of type: String?, among nodes: Int, _ audience: [Party], mayRestart: Bool) -> [Race] {
        func passes(from sender: Party, to receivers: some Sequence<Party>) -> [Move] {
            receivers.map { .pass(from: sender, to: $0) }
        }
        // With its rival, a camp of this size is the smallest majority.
        let size = min(nodes / 2, audience.count)
        let camp = audience.prefix(size)
        let rest = audience.dropFirst(size).prefix(max(0, size - 1))
        let shared = camp.suffix(size - rest.count)
        let first = passes(from: .first, to: camp)
        let second = passes(from: .second, to: rest + shared)
        let sharingRival =
            passes(from: .first, to: camp.dropLast() + [.second])
            + passes(from: .second, to: [.first] + audience.dropFirst(max(0, size - 1)))
        let half = audience.count / 2
        let apart = passes(from: .first, to: audience.prefix(half)) + passes(from: .second, to: audience.suffix(half))
        let restarting = mayRestart ? first + shared.map(Move.restart) + second : []
        // A count of 2 also delivers a retry. A candidate must not count the second answer as another vote.
        return [(restarting, 1), (first + second, 1), (sharingRival, 1), (apart, 1), (apart, 2), (first + second, 2)]
            .filter { !$0.0.isEmpty }.map { Race(type: type, count: $1, moves: $0) }
    }
}
