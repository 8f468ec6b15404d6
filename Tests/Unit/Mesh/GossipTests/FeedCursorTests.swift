import Basics
import Hashing
import Testing

@testable import Gossip

@Suite("Cursors of the feed")
struct FeedCursorTests {
    private func pool(_ numbers: some Sequence<UInt64>) -> PoolIndex {
        var pool = PoolIndex()
        for number in numbers {
            var random = SeededGenerator(seed: number)
            let id = Digest256(random.next(), random.next(), random.next(), random.next())
            _ = pool.insert(id, at: TextLocation(offset: 0, count: 1))
        }
        return pool
    }

    @Test func aCursorFromIdentitiesWithRoundedNumbersStaysValid() throws {
        var node = try startedNode(1)
        var former = PoolIndex()
        let location = TextLocation(offset: 0, count: 1)
        for (text, rounded) in [(#"{"a":1}"#, #"{"a":1}"#), (#"{"n":9007199254740993}"#, #"{"n":9007199254740992}"#)] {
            _ = try Array(text.utf8).withUnsafeBytes { try node.restore($0, at: location) }
            _ = former.insert(SHA256.hash(Array(rounded.utf8)), at: location)
        }
        #expect(node.formerIDs.current(for: former[1].id) == node.pool[1].id)
        #expect(cursor(at: 2, in: former) != cursor(at: 2, in: node.pool))
        var cursors = FeedCursors(of: "node-1")
        let saved = FeedStart.after(cursor(at: 2, in: former))
        #expect(try cursors.position(of: saved, in: node.pool, storedCount: 2, formerIDs: node.formerIDs) == 2)
    }

    /// Asks a node that has just started.
    private func position(of text: String, at node: String = "node-1", in pool: PoolIndex) throws(UnknownCursor) -> Int
    {
        var cursors = FeedCursors(of: node)
        return try cursors.position(of: .after(text), in: pool, storedCount: pool.count)
    }

    private func cursor(at position: Int, in pool: PoolIndex) -> String {
        var cursors = FeedCursors(of: "node-1")
        return cursors.cursor(at: position, in: pool).description
    }

    /// Readers keep cursors in their own files, so a later release has to compute the same ones.
    @Test func theTextOfACursorStaysTheSame() {
        var cursor = FeedCursor(startOf: "node-1")
        cursor.advance(over: Digest256(1, 2, 3, 4))
        cursor.advance(over: Digest256(5, 6, 7, 8))
        #expect(cursor.description == "86da123d00000002-f6598dc24abcc622")
        #expect(FeedCursor(cursor.description) == cursor)
    }

    @Test func checkpointsGiveTheSameCursorsInAnyOrder() {
        let pool = pool(0..<1_000)
        var cursors = FeedCursors(of: "node-1")
        for position in [700, 0, 255, 256, 257, 1_000, 512, 3] {
            var expected = FeedCursor(startOf: "node-1")
            for earlier in 0..<position { expected.advance(over: pool[earlier].id) }
            #expect(cursors.cursor(at: position, in: pool) == expected)
        }
    }

    @Test(arguments: [0, 1, 256, 300])
    func aCursorFitsAPoolThatHasOnlyGrown(_ place: Int) throws {
        #expect(try position(of: cursor(at: place, in: pool(0..<300)), in: pool(0..<600)) == place)
    }

    @Test(arguments: [[0, 1], [1, 0, 2, 3], [0, 2, 3, 4], [9, 1, 2, 3]] as [[UInt64]])
    func aCursorDoesNotFitOtherTransactions(_ numbers: [UInt64]) {
        #expect(throws: UnknownCursor.outdated) { try position(of: cursor(at: 3, in: pool(0..<4)), in: pool(numbers)) }
    }

    @Test func aCursorDoesNotFitAnotherNode() {
        let pool = pool(0..<4)
        #expect(throws: UnknownCursor.ofAnotherNode) {
            try position(of: cursor(at: 3, in: pool), at: "node-2", in: pool)
        }
    }

    @Test(arguments: ["3", "-", "0000000000000000", "000000000000000g-0000000000000000", "0-0"])
    func otherTextsAreNotCursors(_ text: String) {
        #expect(throws: UnknownCursor.malformed(text)) { try position(of: text, in: pool(0..<4)) }
    }
}
