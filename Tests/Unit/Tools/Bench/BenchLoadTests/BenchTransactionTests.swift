import Basics
import Gossip
import JSON
import Posix
import Testing

@testable import BenchLoad

@Suite struct BenchTransactionTests {
    private func make(size: Int, run: UInt32 = 0xAB) -> BenchTransactions {
        BenchTransactions(run: run, size: size, at: Timestamp(milliseconds: 1_700_000_000_123))
    }

    @Test(arguments: [BenchTransactions.smallest, 200, 1_000, 65_536])
    func areValidAndAsLargeAsAskedFor(_ size: Int) throws {
        var transactions = make(size: size)
        for number in [0, 7, 4_999_999] {
            let message = transactions.message(number)
            let data = try #require(try JSONValue(parsing: message)["data"])
            #expect(data.bytes(.compact).count == size)
            let identity = NodeIdentity(id: "node-1", incarnation: 1)
            var node = GossipNode(GossipNode.Settings(identity: identity, address: nil, knownPeers: []), seed: 1)
            message.withUnsafeBytes { node.submitted($0, by: 1) }
            _ = node.identifyArrivals(now: .origin)
            #expect(node.batch.newCount == 1, "the node finds it valid")
        }
    }

    @Test func areRecognisedHoweverTheyAreWritten() throws {
        var transactions = make(size: 200)
        let message = transactions.message(4_711)
        #expect(message.withUnsafeBytes(transactions.number) == 4_711)
        let pretty = try JSONValue(parsing: message).bytes(.pretty)
        #expect(pretty.withUnsafeBytes(transactions.number) == 4_711)
        let pool = Array("[\n".utf8) + message + Array(",\n".utf8) + transactions.message(12) + Array("\n]".utf8)
        #expect(transactions.numbers(in: pool) == [4_711, 12])
    }

    @Test func otherTransactionsAreNotRecognised() {
        var other = make(size: 200, run: 0xAC)
        let transactions = make(size: 200)
        #expect(other.message(1).withUnsafeBytes(transactions.number) == nil)
        for text in ["", "b", "bench-", "bench-000000ab-", "bench-000000ab-12", "bench-000000ab-00000000x0"] {
            #expect(Array(text.utf8).withUnsafeBytes(transactions.number) == nil, "\(text)")
        }
        #expect(transactions.numbers(in: []).isEmpty)
    }
}
