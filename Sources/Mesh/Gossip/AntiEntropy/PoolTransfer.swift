import Basics

/// What a node still has to send to one peer: answers about ranges, and transactions that the peer lacks.
///
/// One small message can ask for the whole pool. So the node only notes here what it owes, and the shell takes piece
/// after piece as fast as the link carries them. The peer gets a stream, and no text waits in memory.
package struct PoolTransfer: Sendable {
    /// The ranges in which the pools differ, each with the peer's summary.
    var ranges = FIFOQueue<(range: IDPrefix, theirs: PoolSummary)>()
    var transactions = PositionSet()
    /// The number of ranges and transactions that the peer's messages have made the node visit.
    var visited = 0

    var isEmpty: Bool { ranges.isEmpty && transactions.isEmpty }
}

/// A sparse bitmap of positions in a ``PoolIndex``. It yields them in ascending order, so that neighbours in the pool
/// file share one read.
struct PositionSet: Sendable {
    /// The words that have a bit set, by their index.
    private var words: [Int: UInt64] = [:]
    private var indices = Heap<Int>()

    var isEmpty: Bool { words.isEmpty }

    mutating func insert(_ position: Int) { set(1 << (position % 64), inWord: position / 64) }

    mutating func insert(_ positions: Range<Int>) {
        var rest = positions
        while let first = rest.first {
            let count = min(rest.count, 64 - first % 64)
            set((UInt64.max >> (64 - count)) << (first % 64), inWord: first / 64)
            rest.removeFirst(count)
        }
    }

    /// Removes positions in ascending order, until `take` returns false for one, which stays.
    mutating func removeFirst(while take: (Int) -> Bool) {
        while let index = indices.first, var word = words.removeValue(forKey: index) {
            while word != 0, take(64 * index + word.trailingZeroBitCount) { word &= word - 1 }
            guard word == 0 else {
                words[index] = word
                return
            }
            indices.popFirst()
        }
    }

    private mutating func set(_ bits: UInt64, inWord index: Int) {
        let before = words.count
        words[index, default: 0] |= bits
        if words.count > before { indices.insert(index) }
    }
}
