import Basics

/// What the transactions of a story's step do. The hunt chooses the values to append.
package enum TransactionShape: Hashable, Sendable {
    /// A read of a list, or an append to it.
    package struct Access: Hashable, Sendable {
        package let isRead: Bool
        package let key: Int

        package init(isRead: Bool, key: Int) {
            self.isRead = isRead
            self.key = key
        }

        fileprivate var text: String { "\(isRead ? "read" : "append") \(ClientRequest.key(key))" }
    }

    /// Several clients send random transactions.
    case random(seed: Int)
    /// One client repeats this transaction.
    case fixed([Access])

    package static let seeds = 0...999_999
    private static let maxAccesses = 100

    /// The steps of a fixed transaction; none of random ones.
    package var accesses: [Access] { if case .fixed(let accesses) = self { accesses } else { [] } }
    package var isRandom: Bool { accesses.isEmpty }
    package var text: String { accesses.map(\.text).joined(separator: ", ") }

    /// Returns what the clients do, as the rest of a sentence.
    package func deed(count: Int) -> String {
        "run " + ReadableText.count(count, isRandom ? "random transaction" : "transaction")
            + (isRandom ? "" : " (\(text))")
    }

    var words: [String] { if case .random(let seed) = self { ["random", "\(seed)"] } else { accesses.map(\.text) } }

    init(_ line: inout StoryLine) throws(StoryError) {
        if line.skip("random") {
            self = .random(seed: try line.number(in: Self.seeds))
            return
        }
        var accesses: [Access] = []
        while let word = ["read", "append"].first(where: { line.skip($0) }) {
            accesses.append(Access(isRead: word == "read", key: try line.number(in: 1...Story.maxValue, prefix: "k")))
        }
        if accesses.isEmpty { throw line.expected("steps such as \"read k1 append k2\", or \"random\" and a seed") }
        if accesses.count > Self.maxAccesses {
            throw line.mistake("a transaction has at most \(Self.maxAccesses) steps")
        }
        self = .fixed(accesses)
    }
}
