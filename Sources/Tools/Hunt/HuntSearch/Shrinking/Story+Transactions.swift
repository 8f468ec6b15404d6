import Basics
import HuntModel
import HuntStories
import Supervision

/// Shrinks hundreds of random transactions to the few that a breach needs.
extension Story {
    /// Whether two transactions overlap is up to chance, so a client repeats each of them so often.
    private static let repeats = [100, 400]

    var hasRandomTransactions: Bool { requests.contains { $0.transactions?.isRandom == true } }

    /// Returns guesses with a client for each transaction of an anomaly: first with only the steps that form its cycle,
    /// and first without faults.
    func transactionGuesses(from breach: Breach, hasLeader: Bool) -> [Story] {
        guard let anomaly = breach.anomaly, hasRandomTransactions else { return [] }
        let bursts = requests.filter { $0.transactions?.isRandom == true }
        let start = breach.witnesses.compactMap(\.step?.at).min() ?? bursts[0].at
        let stories = Self.repeats.flatMap { count in
            [anomaly.decisiveSteps, breach.witnesses.map(\.steps)].map { transactions in
                let keys = transactions.joined().map(\.key).distinct
                let requests = zip(breach.witnesses, transactions).map { call, steps in
                    let accesses = steps.map {
                        TransactionShape.Access(isRead: $0.isRead, key: (keys.firstIndex(of: $0.key) ?? 0) + 1)
                    }
                    let node = Title.node(min(NodeName(typed: call.node) ?? .first, NodeName(nodes)))
                    return ClientRequest(
                        at: 0,
                        running: count,
                        .fixed(accesses),
                        node: hasLeader && !call.isRead ? .leader : node
                    )
                }
                return Story(nodes: nodes, requests: requests)
            }
        }
        return stories + (isSeries ? [] : stories).map { $0.retimed { $0 + start }.changed { $0.faults = faults } }
    }

    /// The story without one step of one of its fixed transactions.
    var withShorterTransactions: [Story] {
        requests.indices.flatMap { index -> [Story] in
            guard let accesses = requests[index].transactions?.accesses, accesses.count > 1 else { return [] }
            return accesses.indices.map { place in
                changed {
                    $0.requests[index].transactions = .fixed(Array(accesses[..<place] + accesses[(place + 1)...]))
                }
            }
        }
    }
}
