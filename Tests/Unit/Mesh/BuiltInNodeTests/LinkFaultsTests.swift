import Basics
import ControlAPI
import Testing

@testable import BuiltInNode
@testable import Gossip

/// What is wrong with links, without links: a node that has dialled a peer, and messages to it.
@Suite struct LinkFaultsTests {
    private let link = LinkID(number: 1)

    /// A link that was dialled to an address and has said nothing yet.
    private func dialled(_ address: String = "ws://localhost:4002") throws -> LinkTable.Link {
        let settings = GossipNode.Settings(
            identity: NodeIdentity(id: "node-1", incarnation: 1),
            address: nil,
            knownPeers: [try NodeAddress(address)]
        )
        var node = GossipNode(settings, seed: 1)
        guard case .dial(let dial, _) = node.start(now: .origin).first else { throw Missing() }
        _ = node.opened(dial, as: link, now: .origin)
        return try #require(node.links[link])
    }

    private struct Missing: Error {}

    private func faults(
        cut: LinkCut? = nil,
        delay: Int = 0,
        loss: Double = 0,
        rate: Int? = nil,
        drops: [MessageDrop] = [],
        seed: UInt64 = 0,
        replacing before: LinkFaults? = nil
    ) -> LinkFaults {
        let impairment = LinkImpairment(delayMilliseconds: delay, loss: loss, bytesPerSecond: rate, drops: drops)
        let peer = WorkerFaults.Peer(name: "node-2", address: "ws://localhost:4002", cut: cut, impairment: impairment)
        let ordered = WorkerFaults(seed: seed, peers: cut != nil || impairment != .none ? [peer] : [])
        return LinkFaults(ordered, of: "node-1", replacing: before)
    }

    private func at(_ milliseconds: Int) -> Instant { .origin + .milliseconds(milliseconds) }

    private func message(_ text: String) -> [UInt8] { Array(text.utf8) }

    // MARK: Peers

    @Test func aPeerIsKnownByItsAddressHoweverItIsWritten() throws {
        let cut = faults(cut: .refused)
        #expect(cut.cut(try NodeAddress("WS://LOCALHOST:4002/")) == .refused)
        #expect(cut.cut(try NodeAddress("ws://localhost:4003")) == nil)
        #expect(cut.isCut(try dialled()))
        #expect(!faults(delay: 1).isCut(try dialled()))
    }

    @Test func whoeverSendsAHandshakeIsRecognised() {
        let cut = faults(cut: .refused)
        func isCut(_ addresses: [String], from name: String? = nil) -> Bool {
            let node = name.map { name in
                Handshake.NativeNode(identity: NodeIdentity(id: name, incarnation: 1), address: nil, pool: .empty)
            }
            return cut.isCut(Handshake(addresses: addresses, node: node))
        }
        #expect(isCut(["ws://localhost:9"], from: "node-2"))
        #expect(!isCut(["ws://localhost:4002"], from: "node-3"))
        #expect(isCut(["ws://localhost:9", "ws://localhost:4002"]))
        #expect(!isCut(["ws://localhost:4002", "ws://localhost:9"]))
        #expect(!isCut([]))
    }

    // MARK: Silent cuts

    private let dial = DialID(number: 1)

    @Test func aDialToASilentPeerHangsUntilItTimesOut() throws {
        var silent = faults(cut: .silent)
        silent.hang(dial, to: try NodeAddress("ws://localhost:4002"), until: at(50))
        #expect(silent.takeFailedDials(now: at(49)).isEmpty && silent.nextDeadline == at(50))
        #expect(silent.takeFailedDials(now: at(50)) == [dial])
        #expect(silent.takeFailedDials(now: at(50)).isEmpty && silent.nextDeadline == .distantFuture)
    }

    @Test(arguments: [nil, LinkCut.refused]) func aDialHangsOnlyWhileTheCutIsSilent(cut: LinkCut?) throws {
        var silent = faults(cut: .silent)
        silent.hang(dial, to: try NodeAddress("ws://localhost:4002"), until: at(50))
        var still = faults(cut: .silent, replacing: silent)
        #expect(still.takeFailedDials(now: at(1)).isEmpty)
        var over = faults(cut: cut, replacing: still)
        #expect(!over.isOver, "somebody waits for the end of the dial")
        #expect(over.takeFailedDials(now: at(1)) == [dial])
        #expect(over.isOver == (cut == nil))
    }

    @Test func aCancelledDialIsForgotten() throws {
        var silent = faults(cut: .silent)
        silent.hang(dial, to: try NodeAddress("ws://localhost:4002"), until: at(50))
        silent.cancelled(dial)
        #expect(silent.takeFailedDials(now: at(50)).isEmpty)
    }

    // MARK: Delay and rate

    @Test func delayedMessagesLeaveInOrderWhenTheyAreDue() throws {
        var faults = faults(delay: 50)
        let link = try dialled()
        #expect(faults.send(message("a"), on: link, now: at(0)) == .waits(until: at(50)))
        #expect(faults.send(message("b"), on: link, now: at(10)) == .waits(until: at(60)))
        #expect(faults.nextDeadline == at(50))
        #expect(faults.takeDue(now: at(49)).isEmpty)
        #expect(faults.takeDue(now: at(50)).map(\.messages) == [[message("a")]])
        #expect(faults.nextDeadline == at(60))
        #expect(faults.takeDue(now: at(100)).map(\.messages) == [[message("b")]])
        #expect(faults.nextDeadline == .distantFuture)
    }

    @Test func aShorterDelayOvertakesNothing() throws {
        var long = faults(delay: 50)
        let link = try dialled()
        _ = long.send(message("a"), on: link, now: at(0))
        var short = faults(delay: 1, replacing: long)
        _ = short.send(message("b"), on: link, now: at(10))
        #expect(short.takeDue(now: at(49)).isEmpty)
        #expect(short.takeDue(now: at(50)).map(\.messages) == [[message("a"), message("b")]])
    }

    @Test func whatWaitsLeavesOnceThereIsNoDelay() throws {
        var delayed = faults(delay: 1_000)
        let link = try dialled()
        _ = delayed.send(message("a"), on: link, now: at(0))
        var healed = faults(replacing: delayed)
        #expect(!healed.isOver && healed.isImpaired(link), "what waits still has to leave, and nothing may overtake it")
        healed.release(link.id, now: at(5))
        #expect(healed.send(message("b"), on: link, now: at(5)) == .waits(until: at(5)))
        #expect(healed.takeDue(now: at(5)).map(\.messages) == [[message("a"), message("b")]])
        #expect(healed.isOver && !healed.isImpaired(link))
        #expect(healed.send(message("c"), on: link, now: at(6)) == .passes)
    }

    @Test func aRateSpreadsMessagesOverTime() throws {
        var slow = faults(delay: 10, rate: 1_000)
        let link = try dialled()
        #expect(slow.isImpaired(link))
        #expect(slow.send(message("0123456789"), on: link, now: at(0)) == .waits(until: at(20)))
        #expect(slow.send(message("0123456789"), on: link, now: at(0)) == .waits(until: at(30)))
        #expect(slow.takeDue(now: at(20)).map(\.messages.count) == [1])
    }

    @Test func aRefusedMessageTakesNoTimeOfTheLink() throws {
        let half = [UInt8](repeating: 0x20, count: DelayLine.maxBytes / 2)
        var slow = faults(rate: half.count)
        let link = try dialled()
        #expect(slow.send(half, on: link, now: at(0)) == .waits(until: at(1_000)))
        #expect(slow.send(half, on: link, now: at(0)) == .waits(until: at(2_000)))
        #expect(slow.send(half, on: link, now: at(0)) == .isRefused)
        _ = slow.takeDue(now: at(1_000))
        #expect(slow.send(half, on: link, now: at(1_000)) == .waits(until: at(3_000)))
    }

    @Test func aLinkThatEndsTakesAlongWhatWaits() throws {
        var faults = faults(delay: 50)
        _ = faults.send(message("a"), on: try dialled(), now: at(0))
        faults.closed(link)
        #expect(faults.nextDeadline == .distantFuture && faults.takeDue(now: at(50)).isEmpty)
    }

    @Test func tooMuchIsRefusedUntilThereIsRoom() throws {
        var faults = faults(delay: 50)
        let link = try dialled()
        let half = [UInt8](repeating: 0x20, count: DelayLine.maxBytes / 2)
        #expect(faults.send(half, on: link, now: at(0)) == .waits(until: at(50)))
        #expect(faults.send(half, on: link, now: at(10)) == .waits(until: at(60)))
        #expect(faults.send([0x20], on: link, now: at(10)) == .isRefused)
        let first = faults.takeDue(now: at(50))
        #expect(first.map(\.hasRoomAgain) == [true])
        #expect(faults.send([0x20], on: link, now: at(51)) == .waits(until: at(101)))
        #expect(faults.takeDue(now: at(200)).map(\.hasRoomAgain) == [false], "that is said once")
    }

    // MARK: Loss

    @Test func messagesOfATypeAreDropped() throws {
        var faults = faults(drops: [MessageDrop(type: "TRANSACTION", limit: 2)])
        let link = try dialled()
        let (transaction, handshake) = (#"{"type":"TRANSACTION","data":{}}"#, #"{"type":"HANDSHAKE","data":[]}"#)
        let fates = [transaction, handshake, transaction, transaction, "no JSON"].map {
            faults.send(message($0), on: link, now: at(0))
        }
        #expect(fates == [.isLost, .passes, .isLost, .passes, .passes])
    }

    private func fates(_ faults: inout LinkFaults, count: Int) throws -> [LinkFaults.Outcome] {
        let link = try dialled()
        return (0..<count).map { _ in faults.send([], on: link, now: at(0)) }
    }

    @Test func asManyAreLostAsTheShareSays() throws {
        var some = faults(loss: 0.25)
        let lost = try fates(&some, count: 4_000).count { $0 == .isLost }
        #expect((800...1_200).contains(lost), "\(lost) of 4000")
        var all = faults(loss: 1)
        #expect(try fates(&all, count: 100).allSatisfy { $0 == .isLost })
    }

    @Test func theSeedDecidesWhichAreLost() throws {
        var (one, same, other) = (faults(loss: 0.5, seed: 1), faults(loss: 0.5, seed: 1), faults(loss: 0.5, seed: 2))
        let fates = try fates(&one, count: 64)
        #expect(try fates == self.fates(&same, count: 64))
        #expect(try fates != self.fates(&other, count: 64))
    }

    @Test func newFaultsGoOnWithTheSameChances() throws {
        var (one, first) = (faults(loss: 0.5), faults(loss: 0.5))
        let whole = try fates(&one, count: 64)
        let begin = try fates(&first, count: 32)
        var second = faults(loss: 0.5, replacing: first)
        #expect(try begin + fates(&second, count: 32) == whole)
    }
}
