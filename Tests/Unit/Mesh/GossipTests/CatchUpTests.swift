import Basics
import Testing

@testable import Gossip

@Suite("Knowing that a node is catching up")
struct CatchUpTests {
    private func behind(by count: Int) -> CatchUp {
        var catchUp = CatchUp()
        catchUp.met(identity(2), holding: count, poolCount: 0, now: origin)
        return catchUp
    }

    @Test func itEndsWithTheLastTransactionOfTheNeighbour() {
        var catchUp = behind(by: 3)
        for count in 1...3 {
            #expect(catchUp.goal(poolCount: count - 1, now: origin) == 3)
            catchUp.fetched(poolCount: count, now: origin)
        }
        #expect(catchUp.goal(poolCount: 3, now: origin) == nil)
    }

    @Test(arguments: [(transfer: 20, pause: 20), (transfer: 60_000, pause: 1_000)])
    func newWritesEndItOnlyAfterAPauseInTheTransfer(transfer: Int, pause: Int) {
        var catchUp = behind(by: 10)
        let lastFetch = origin + .milliseconds(transfer)
        catchUp.fetched(poolCount: 1, now: lastFetch)
        #expect(catchUp.goal(poolCount: 21, now: lastFetch + .milliseconds(pause - 1)) == 30)
        #expect(catchUp.goal(poolCount: 21, now: lastFetch + .milliseconds(pause + 1)) == nil)
    }

    @Test func itEndsIfTheDifferenceHasArrivedAsPushes() {
        #expect(behind(by: 10).goal(poolCount: 10, now: origin) == nil)
    }

    @Test func itEndsWhenTheOnlyNeighbourWithMoreHasLeft() {
        var catchUp = behind(by: 10)
        catchUp.lost(identity(2))
        #expect(catchUp.goal(poolCount: 0, now: origin) == nil)
    }

    @Test func aNewNodeWaitsForItsFirstPeerButNotForEver() throws {
        let node = try startedNode(1, knownPeers: [2])
        #expect(node.awaitsFirstPeer(now: origin))
        #expect(!node.awaitsFirstPeer(now: origin + CatchUp.firstPeerTimeout))
        #expect(try !startedNode(1).awaitsFirstPeer(now: origin))
    }
}
