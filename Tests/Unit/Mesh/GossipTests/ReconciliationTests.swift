import Basics
import Hashing
import TestSupport
import Testing

@testable import Gossip

@Suite("Reconciliation")
struct ReconciliationTests {
    /// Two native nodes with a link between them, whose messages are carried by hand.
    private struct Pair {
        var nodes: [GossipNode]
        var texts: [Digest256: String] = [:]
        var now = origin
        private(set) var messages = 0
        private(set) var copies = 0

        init(limits: GossipLimits = GossipLimits()) throws {
            nodes = try (1...2).map { number in
                GossipNode(
                    .init(
                        identity: identity(number),
                        address: try address(number),
                        knownPeers: number == 1 ? [try address(2)] : [],
                        limits: limits
                    ),
                    seed: UInt64(number)
                )
            }
        }

        mutating func restore(_ numbers: Range<Int>, to index: Int) throws {
            for number in numbers {
                let text = #"{"a":\#(number)}"#
                let (id, _) = try Array(text.utf8).withUnsafeBytes { bytes in
                    try nodes[index].restore(bytes, at: TextLocation(offset: 0, count: 1))
                }
                texts[id] = text
            }
        }

        /// Links the two up, carries all messages and lets timers run, for the given time.
        mutating func run(for duration: Duration) {
            let end = now + duration
            nodes[1].accepted(link(1))
            let dial = nodes[0].start(now: now).dials[0]
            _ = nodes[1].start(now: now)
            carry(nodes[0].opened(dial, as: link(1), now: now), from: 0)
            while let deadline = nodes.indices.map({ nodes[$0].nextDeadline }).min(), deadline <= end {
                now = deadline
                for index in 0..<2 { carry(nodes[index].tick(now: now), from: index) }
            }
        }

        private mutating func carry(_ actions: [GossipAction], from index: Int) {
            var pending = actions.map { (index, $0) }
            while !pending.isEmpty {
                let (sender, action) = pending.removeFirst()
                for message in self.messages(of: action, from: sender) {
                    messages += 1
                    pending += nodes[1 - sender].received(message, on: link(1), now: now).map { (1 - sender, $0) }
                }
                nodes[1 - sender].store(now: now)
                pending += nodes[1 - sender].takeTransfer(for: link(1)).map { (1 - sender, $0) }
            }
        }

        private mutating func messages(of action: GossipAction, from sender: Int) -> [String] {
            switch action {
            case .send(_, let bytes):
                return [String(decoding: bytes, as: UTF8.self)]
            case .sendTransactions(_, let positions):
                let ids = positions.map { nodes[sender].pool[$0].id }
                copies += ids.count
                return ids.compactMap { texts[$0] }.map { #"{"type":"TRANSACTION","data":\#($0)}"# }
            case .dial, .cancelDial, .close, .peersChanged, .notice, .subscribe, .openTunnel:
                return []
            }
        }
    }

    @Test func equalPoolsAreFoundEqualByTheirHandshakes() throws {
        var pair = try Pair()
        for index in 0..<2 { try pair.restore(0..<300, to: index) }
        pair.run(for: .milliseconds(50))
        #expect(pair.messages == 2)
        #expect(pair.copies == 0)
    }

    @Test(arguments: [
        (0..<40, 20..<60), (0..<400, 0..<0), (0..<0, 0..<400), (0..<1_000, 5..<1_005), (0..<300, 300..<600),
        (0..<1, 0..<0),
    ])
    func justTheDifferenceIsSent(first: Range<Int>, second: Range<Int>) throws {
        var pair = try Pair()
        try pair.restore(first, to: 0)
        try pair.restore(second, to: 1)
        pair.run(for: .milliseconds(90))
        #expect(pair.nodes[0].pool.summary == pair.nodes[1].pool.summary)
        #expect(pair.nodes[0].pool.count == Set(first).union(second).count)
        #expect(pair.copies == Set(first).symmetricDifference(second).count)
    }

    @Test func aSmallDifferenceOfLargePoolsTakesFewMessages() throws {
        var pair = try Pair()
        try pair.restore(0..<2_000, to: 0)
        try pair.restore(0..<1_999, to: 1)
        pair.run(for: .milliseconds(90))
        #expect(pair.nodes[1].pool.count == 2_000)
        #expect(pair.messages < 12, "\(pair.messages) messages")
    }

    @Test(arguments: [0, 300])
    func aNodeThatLacksNearlyEverythingAsksOnce(held: Int) throws {
        var pair = try Pair()
        try pair.restore(1_000..<1_000 + held, to: 0)
        try pair.restore(0..<5_000, to: 1)
        pair.run(for: .zero)
        #expect(pair.nodes[0].pool.count == 5_000)
        #expect(pair.copies == 5_000 - held)
        #expect(pair.messages - pair.copies == 3, "two HANDSHAKEs and one IDS")
    }

    @Test func aComparisonWaitsForTheEndOfATransfer() throws {
        var node = try node(holding: 5_000, links: [link(1)])
        let request = MessageEncoder.ids(.all, [])
        _ = node.received(request, on: link(1))
        var actions = node.takePiece(for: link(1))
        #expect(node.transfers[link(1)] != nil)
        for again in [request, MessageEncoder.digest(.empty)] { #expect(node.received(again, on: link(1)).isEmpty) }
        actions += node.takeTransfer(for: link(1))
        let sent = actions.flatMap { if case .sendTransactions(_, let positions) = $0 { positions } else { [Int]() } }
        #expect(sent == Array(0..<5_000))
        #expect(actions.last == .send(link(1), MessageEncoder.digest(node.pool.summary)))
    }

    @Test func repeatedQuestionsDoNotPileUp() throws {
        var node = try node(holding: 10, links: [link(1)])
        let other = Array(repeating: PoolSummary(count: 1, fingerprint: 1), count: 16)
        for _ in 0..<200 { _ = node.received(MessageEncoder.summaries(.all.child(0), other), on: link(1)) }
        let types = node.takeTransfer(for: link(1)).types(on: link(1))
        #expect(types == Array(repeating: "IDS", count: 20 + GossipLimits().spareVisits) + ["DIGEST"])
    }

    @Test func aNodeThatLacksMuchWaitsLongerForADistantPeer() throws {
        var node = try node(holding: 0, links: [link(1), link(2)])
        let full = MessageEncoder.digest(PoolSummary(count: 1_000_000, fingerprint: 1))
        #expect(node.received(full, on: link(1)).count == 1)
        #expect(node.received(full, on: link(2), now: origin + .seconds(1)).isEmpty)
        #expect(node.received(full, on: link(2), now: origin + GossipLimits().maxSessionTimeout).count == 1)
    }

    @Test(arguments: seeds(quick: 2, full: 20))
    func positionsComeOutInOrderAndOnce(seed: UInt64) {
        var random = SeededGenerator(seed: seed)
        var (set, model) = (PositionSet(), Set<Int>())
        for _ in 0..<100 {
            let start = Int.random(in: 0..<1_000, using: &random)
            let run = start..<start + .random(in: 0...130, using: &random)
            set.insert(run)
            set.insert(start / 2)
            model.formUnion(run + [start / 2])
            var taken: [Int] = []
            set.removeFirst { position in
                if taken.count == 70 { return false }
                taken.append(position)
                return true
            }
            #expect(taken == Array(model.sorted().prefix(70)))
            model.subtract(taken)
            #expect(set.isEmpty == model.isEmpty)
        }
    }

    @Test func aNodeThatCannotStoreAsksForNothing() throws {
        var node = try startedNode(1)
        node.accepted(link(1))
        let native = MessageEncoder.handshake(addresses: [], own: nil, identity: identity(2), pool: .empty)
        _ = node.received(native, on: link(1))
        node.batchFailed()
        let digest = MessageEncoder.digest(PoolSummary(count: 5, fingerprint: 1))
        #expect(node.received(digest, on: link(1)).isEmpty)
    }

    /// A node that has `count` transactions and native peers, as many as links, who have none.
    private func node(holding count: Int, links: [LinkID]) throws -> GossipNode {
        var node = try startedNode(1)
        for number in 0..<count {
            _ = try Array("{\"a\":\(number)}".utf8).withUnsafeBytes { bytes in
                try node.restore(bytes, at: TextLocation(offset: 0, count: 1))
            }
        }
        for (index, link) in links.enumerated() {
            node.accepted(link)
            let peer = identity(index + 2)
            _ = node.received(MessageEncoder.handshake(addresses: [], own: nil, identity: peer, pool: .empty), on: link)
        }
        return node
    }

    @Test func whoeverHasMoreLeavesTheLeadToTheOther() throws {
        var node = try node(holding: 3, links: [link(1)])
        let own = MessageEncoder.digest(node.pool.summary)
        let less = MessageEncoder.digest(PoolSummary(count: 2, fingerprint: 1))
        #expect(node.received(less, on: link(1)) == [.send(link(1), own)])
        let more = MessageEncoder.digest(PoolSummary(count: 4, fingerprint: 1))
        #expect(node.received(more, on: link(1)).sent(on: link(1)).allSatisfy { $0.hasPrefix(#"{"type":"IDS""#) })
    }

    @Test func oneComparisonAtATimeAndTheOtherIsTakenUpLater() throws {
        var node = try node(holding: 1, links: [link(1), link(2), link(3), link(4)])
        let more = MessageEncoder.digest(PoolSummary(count: 4, fingerprint: 1))
        #expect(node.received(more, on: link(4)).count == 1)
        for other in 1...3 as ClosedRange<UInt64> { #expect(node.received(more, on: link(other)).isEmpty) }
        let due = node.tick(now: origin + GossipLimits().digestDelay)
        for other in 1...3 as ClosedRange<UInt64> { #expect(due.sent(on: link(other)).count == 1) }
    }

    @Test func aComparisonThatGoesOnKeepsItsPlaceAndAStalledOneLosesIt() throws {
        var node = try node(holding: 1, links: [link(1), link(2)])
        // With this timeout, all steps are over before the node judges the speed of the peer.
        var limits = GossipLimits()
        limits.sessionTimeout = .milliseconds(100)
        node.antiEntropy = AntiEntropy(limits: limits)
        let more = MessageEncoder.digest(PoolSummary(count: 9, fingerprint: 1))
        let missed = Array(#"{"type":"TRANSACTION","missed":true,"data":{"b":1}}"#.utf8)
        let summaries = MessageEncoder.summaries(.all, Array(repeating: .empty, count: 16))
        var now = origin
        #expect(node.received(more, on: link(1), now: now).count == 1)
        for progress in [summaries, MessageEncoder.ids(.all, []), missed] {
            now = now + limits.sessionTimeout * 0.9
            _ = node.received(progress, on: link(1), now: now)
            node.store(now: now)
            now = now + limits.sessionTimeout * 0.9
            #expect(node.received(more, on: link(2), now: now).isEmpty)
            _ = node.received(progress, on: link(1), now: now)
        }
        now = now + limits.sessionTimeout * 1.1
        #expect(node.received(more, on: link(2), now: now).count == 1)
    }

    @Test func aPeerThatCaughtUpIsInvitedToCompare() throws {
        var node = try startedNode(1)
        node.accepted(link(1))
        _ = node.received(
            MessageEncoder.handshake(addresses: [], own: nil, identity: identity(2), pool: .empty),
            on: link(1)
        )
        #expect(node.drained(link(1)).isEmpty)
        node.payloadSkipped(on: link(1))
        #expect(node.drained(link(1)) == [.send(link(1), MessageEncoder.digest(.empty))])
        #expect(node.drained(link(1)).isEmpty)
    }

    /// Under load a comparison always finds what is on its way. If that counted as lost, the next one would follow soon, and
    /// so on for as long as the load lasts.
    @Test(arguments: [false, true], [false, true])
    func whatIsPushedAfterAllWasNotLost(isPushed: Bool, isInSameTurn: Bool) throws {
        var node = try node(holding: 0, links: [link(1)])
        _ = node.tick(now: origin + GossipLimits().digestDelay)
        let start = origin + .seconds(1)
        _ = node.received(#"{"type":"TRANSACTION","missed":true,"data":{"a":0}}"#, on: link(1), now: start)
        if !isInSameTurn { node.store(now: start) }
        if isPushed { _ = node.received(#"{"type":"TRANSACTION","data":{"a":0}}"#, on: link(1), now: start) }
        if isInSameTurn { node.store(now: start) }
        var now = start
        for number in 1...1_000 {
            now = now + .milliseconds(50)
            guard !node.tick(now: now).types(on: link(1)).contains("DIGEST") else { break }
            _ = node.received("{\"type\":\"TRANSACTION\",\"data\":{\"a\":\(number)}}", on: link(1), now: now)
            node.store(now: now)
        }
        let limits = GossipLimits()
        #expect(now - start == (isPushed ? limits.maxDigestInterval : limits.maxSuspectDigestInterval))
    }

    @Test func whatWasAskedForIsNotAskedForAgainAtOnce() {
        var antiEntropy = AntiEntropy(limits: GossipLimits())
        let ids = (0..<10).map { Digest256(UInt64($0), 0, 0, 0) }
        #expect(antiEntropy.newlyWanted(ids, on: link(1), now: origin) == ids)
        #expect(antiEntropy.newlyWanted(ids, on: link(1), now: origin + .milliseconds(999)) == [])
        antiEntropy.received(ids[0])
        #expect(antiEntropy.newlyWanted(ids, on: link(1), now: origin + .milliseconds(999)) == [ids[0]])
        #expect(antiEntropy.newlyWanted(ids, on: link(1), now: origin + .seconds(1)) == Array(ids[1...]))
    }

    /// A congested link takes a part of the answer. Once it has drained, its peer compares again.
    @Test func whatAPeerHasHeldBackIsAskedForAgainWhenItComparesAgain() {
        var antiEntropy = AntiEntropy(limits: GossipLimits())
        let ids = (0..<10).map { Digest256(UInt64($0), 0, 0, 0) }
        _ = antiEntropy.newlyWanted(Array(ids[..<5]), on: link(1), now: origin)
        _ = antiEntropy.newlyWanted(Array(ids[5...]), on: link(2), now: origin)
        antiEntropy.received(ids[0])
        antiEntropy.requestsHaveEnded(on: link(1))
        #expect(antiEntropy.newlyWanted(Array(ids[1...]), on: link(1), now: origin) == Array(ids[1..<5]))
    }

    @Test func whatIsAskedForIsBounded() {
        var limits = GossipLimits()
        limits.maxWanted = 4
        var antiEntropy = AntiEntropy(limits: limits)
        let ids = (0..<10).map { Digest256(UInt64($0), 0, 0, 0) }
        #expect(antiEntropy.newlyWanted(ids, on: link(1), now: origin) == Array(ids[..<4]))
        #expect(antiEntropy.newlyWanted(ids, on: link(1), now: origin + .seconds(1)) == Array(ids[..<4]))
    }

    @Test func inAPartialMeshWhatComparingHasFoundIsComparedWithAllNeighbours() throws {
        for isFound in [false, true] {
            var mesh = try PartialMesh(degree: 6)
            let links = try mesh.befriend(2...7)
            let missed = isFound ? #""missed":true,"# : ""
            _ = mesh.node.received(#"{"type":"TRANSACTION",\#(missed)"data":{"amount":1}}"#, on: links[0])
            mesh.node.store()
            let due = mesh.node.tick(now: origin + GossipLimits().digestDelay)
            let compared = links.filter { due.types(on: $0).contains("DIGEST") }
            #expect(isFound ? compared == links : (1...2).contains(compared.count))
        }
    }

    @Test func inAFullMeshPoolsAreAlwaysComparedWithTheNextNode() throws {
        var node = try node(holding: 0, links: (1...6).map(link))
        for round in 1...10 {
            let now = origin + .seconds(round)
            _ = node.received(#"{"type":"TRANSACTION","data":{"a":\#(round)}}"#, on: link(3), now: now)
            node.store(now: now)
            let due = node.tick(now: now + GossipLimits().digestDelay)
            #expect(due.types(on: link(1)).contains("DIGEST"), "node-2 follows node-1")
        }
    }
}
