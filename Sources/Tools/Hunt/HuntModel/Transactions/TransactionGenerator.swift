import Basics
import HuntStories

/// Makes the transactions of a life. Their values are unique, and random ones use other keys than the story names.
package struct TransactionGenerator: Sendable {
    /// So few keys are in use at a time that transactions conflict.
    private static let keyCount = 4
    private static let lengths = 1...4
    /// Two transactions that append to the same keys in opposite orders deadlock, which takes PostgreSQL a second to
    /// notice. So only one in this many keeps its random order.
    private static let unorderedShare = 16

    private var keys: KeyPool
    private let firstKey: Int
    private var lastValue: Int
    private var generators: [Int: SeededGenerator] = [:]

    package init(for story: Story) {
        var options = WorkloadOptions()
        options.keyCount = Self.keyCount
        keys = KeyPool(options)
        firstKey = story.keys.map(Notation.number).reduce(0, max) + 1
        lastValue = story.highestValue
    }

    package mutating func next(_ shape: TransactionShape) -> ClientOperation {
        let accesses =
            switch shape {
            case .fixed(let accesses): accesses
            case .random(let seed): draw(from: seed)
            }
        return .transaction(
            accesses.map { TransactionStep(key: ClientRequest.key($0.key), value: $0.isRead ? nil : takeValue()) }
        )
    }

    private mutating func takeValue() -> String {
        lastValue += 1
        // Beyond the values of a story, those of the hunt's own writes are taken.
        return lastValue <= Story.maxValue ? "v\(lastValue)" : OwnWrite.transaction.value(lastValue)
    }

    private mutating func draw(from seed: Int) -> [TransactionShape.Access] {
        var random = generators[seed] ?? SeededGenerator(seed: UInt64(seed))
        defer { generators[seed] = random }
        let accesses = (0..<Int.random(in: Self.lengths, using: &random)).map { _ in
            let isRead = Bool.random(using: &random)
            let key = isRead ? keys.drawKey(using: &random) : keys.drawWrite(using: &random).key
            return TransactionShape.Access(isRead: isRead, key: firstKey + key)
        }
        if Int.random(in: 0..<Self.unorderedShare, using: &random) == 0 { return accesses }
        var appends = accesses.filter { !$0.isRead }.sorted(on: \.key)
        return accesses.map { $0.isRead ? $0 : appends.removeFirst() }
    }
}
