import HuntModel
import Supervision

/// Decides from rounds of writes whether one node leads, and when the survey has written enough to know.
///
/// One round proves nothing: a young cluster may be busy or change its leader, and simultaneous writes may conflict over a
/// lock. So only the first round writes to all nodes at once. The later ones write to a few, one after the other.
package struct SurveyWrites: Sendable {
    /// A follower may let each write time out, so a round is short.
    private static let nodesInRound = 3
    /// How many rounds in a row have to show the same single writer, and how many have to show several.
    private static let minLedRounds = 3
    private static let minSharedRounds = 2

    private let nodes: [NodeName]
    private let waits: Waits
    /// The nodes that have acknowledged a write, for each round.
    private var writers: [Set<NodeName>] = []
    package private(set) var rounds: [[Call]] = []

    package init(among nodes: some Sequence<NodeName>, _ waits: Waits) {
        self.nodes = Array(nodes)
        self.waits = waits
    }

    private var isShared: Bool { writers.count { $0.count > 1 } >= Self.minSharedRounds }
    private var latestWriters: Set<NodeName> { writers.last { !$0.isEmpty } ?? [] }
    var hasLeader: Bool { nodes.count > 1 && !isShared && latestWriters.count == 1 }

    /// The nodes of the next round: the latest writer, and others in turn.
    package var nextNodes: [NodeName] {
        let known = latestWriters.sorted().prefix(1)
        let others = nodes.filter { !known.contains($0) }
        let count = min(Self.nodesInRound - known.count, others.count)
        return known + (0..<count).map { others[(rounds.count * count + $0) % others.count] }
    }

    package mutating func saw(_ round: [Call]) {
        rounds.append(round)
        writers.append(Set(round.filter(\.isAcknowledged).compactMap { NodeName(typed: $0.node) }))
    }

    private func refersToWriter(_ write: Call) -> Bool {
        let words = write.answer.text.split { !$0.isLetter && !$0.isNumber && $0 != "-" }
        return write.outcome == .refused && write.answer.isFromNode
            && latestWriters.contains { words.contains($0.text[...]) }
    }

    /// Returns whether the rounds so far are enough.
    ///
    /// - Parameter age: the time since the cluster took its first write.
    package func suffice(at age: Duration) throws(Flaw) -> Bool {
        if latestWriters.isEmpty {
            guard rounds.count >= Self.minLedRounds, age > waits.firstElection, let write = rounds.last?.first else {
                return false
            }
            throw Flaw(problem: "the nodes stop taking writes", call: write, wait: waits.firstElection)
        }
        if nodes.count == 1 || isShared { return true }
        guard rounds.count >= Self.minLedRounds else { return false }
        let isSteady = hasLeader && writers.suffix(Self.minLedRounds).allSatisfy { $0 == latestWriters }
        // A redirection names the leader, and so may a refusal. Other errors may only mean that a node is still starting.
        let isRedirected = rounds.last?.allSatisfy { $0.isAcknowledged || refersToWriter($0) } == true
        return isSteady ? isRedirected || age > Waits.refusalTime + waits.allowance : age > waits.recovery
    }
}
