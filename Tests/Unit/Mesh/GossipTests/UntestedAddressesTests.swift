import Basics
import Testing

@testable import Gossip

/// What a peer can make a node dial by naming addresses at which nobody of the mesh listens, and that real ones get through.
@Suite("Untested addresses")
struct UntestedAddressesTests {
    private let limits = GossipLimits()

    private func names(_ ports: ClosedRange<Int>) -> [String] { ports.map { "ws://localhost:\($0)" } }

    private func handshake(_ names: [String]) -> String {
        #"{"type":"HANDSHAKE","data":[\#(names.map { "\"\($0)\"" }.joined(separator: ","))]}"#
    }

    /// Runs a node whose every dial fails at once, and returns what it has dialled until `end`.
    private func dialled(
        by node: inout GossipNode,
        after actions: [GossipAction],
        from start: Instant = origin,
        until end: Instant
    ) -> [String] {
        var (now, pending, dialled) = (start, actions, [String]())
        while true {
            dialled += pending.dialledAddresses
            pending = pending.dials.flatMap { node.failed($0, now: now) }
            guard pending.dials.isEmpty else { continue }
            guard node.nextDeadline <= end else { return dialled }
            now = max(now + .nanoseconds(1), node.nextDeadline)
            pending = node.tick(now: now)
        }
    }

    @Test func manyAddressesOfOnePortAreOne() throws {
        var node = try startedNode(1)
        node.accepted(link(1))
        let hosts = ["localhost", "LOCALHOST", "127.0.0.1", "[::1]", "[0::1]", "0.0.0.0"]
        let spellings = hosts.flatMap { ["ws://\($0):4090", "http://\($0):04090/"] }
        let paths = (0..<4_000).map { "ws://localhost:4090/\($0)" }
        let actions = node.received(handshake(spellings + paths), on: link(1))
        #expect(actions.contains(.notice(.unusableAddress("ws://localhost:4090/0 and 3999 more"))))
        #expect(actions.dials.count == 1)
        #expect(node.addresses.count == 2)
        let attempts = dialled(by: &node, after: actions, until: origin + .seconds(25))
        #expect(attempts.count < 20, "\(attempts.count) attempts in 25 s")
    }

    @Test func thousandsOfPortsWhereNobodyListensAreDialledMoreAndMoreSlowly() throws {
        var node = try startedNode(1)
        node.accepted(link(1))
        let actions = node.received(handshake(names(10_001...14_000)), on: link(1))
        #expect(actions.dials.count == limits.testedPerSource)
        let early = dialled(by: &node, after: actions, until: origin + .seconds(25)).count
        #expect(early < 20 * limits.testedPerSource, "\(early) attempts in 25 s")
        let late = dialled(by: &node, after: [], from: origin + .seconds(25), until: origin + .seconds(85)).count
        #expect(late < 20 * limits.testedPerSource, "\(late) attempts in the minute after that")
    }

    @Test func whatAPeerHasNamedIsForgottenSoonAfterItHasLeft() throws {
        var node = try startedNode(1)
        var actions: [GossipAction] = []
        for number in 1...20 {
            let id = link(UInt64(number))
            node.accepted(id)
            actions += node.received(handshake(names(number * 1_000 + 1...number * 1_000 + 900)), on: id)
            actions += node.closed(id, now: origin)
        }
        _ = dialled(by: &node, after: actions, until: origin + .seconds(1))
        #expect(node.addresses.count <= limits.maxConcurrentDials + 1, "what was being dialled is remembered")
        _ = dialled(by: &node, after: [], from: origin + .seconds(1), until: origin + .seconds(90))
        #expect(node.addresses.count == 1)
    }

    @Test func anAddressIsDialledThoughItsInformantHasLeft() throws {
        var node = try startedNode(1)
        node.accepted(link(1))
        let first = node.received(naiveHandshake("ws://localhost:4009"), on: link(1)).dials[0]
        _ = node.closed(link(1), now: origin)
        _ = node.failed(first, now: origin)
        let again = node.tick(now: origin + limits.firstRedialPause * 2)
        #expect(again.dialledAddresses == ["ws://localhost:4009"])
    }

    @Test func hundredsOfRealAddressesAreAllReached() throws {
        var node = try startedNode(1)
        node.accepted(link(1))
        var actions = node.received(handshake(names(10_001...10_600)), on: link(1))
        var nextLink: UInt64 = 2
        while let dial = actions.dials.first {
            #expect(actions.dials.count <= limits.testedPerSource)
            actions.removeAll { [$0].dials == [dial] }
            actions += node.opened(dial, as: link(nextLink), now: origin) + node.tick(now: origin)
            nextLink += 1
        }
        #expect(node.namedAddresses.count == 600)
    }

    @Test func deadAddressesDoNotKeepRealOnesFromBeingReached() throws {
        var node = try startedNode(1)
        node.accepted(link(1))
        var pending = node.received(handshake(names(10_001...10_100) + names(20_001...20_010)), on: link(1))
        var (now, reached) = (origin, 0)
        while reached < 10, now < origin + .seconds(10) {
            let isReal = pending.dialledAddresses.map { $0.contains(":2") }
            let dials = zip(pending.dials, isReal)
            pending = []
            for (dial, isReal) in dials {
                if isReal { reached += 1 }
                pending +=
                    isReal
                    ? node.opened(dial, as: link(UInt64(100 + reached)), now: now) : node.failed(dial, now: now)
            }
            guard pending.dials.isEmpty else { continue }
            now = max(now + .nanoseconds(1), node.nextDeadline)
            pending = node.tick(now: now)
        }
        #expect(reached == 10)
        #expect(now - origin < .seconds(1), "\(now - origin)")
    }

    @Test func onePeersAddressesDoNotHoldUpAnothers() throws {
        var node = try startedNode(1)
        for number in 1...2 { node.accepted(link(UInt64(number))) }
        _ = node.received(handshake(names(10_001...20_000)), on: link(1))
        let other = node.received(handshake(names(30_001...31_000)), on: link(2))
        #expect(other.dialledAddresses == names(30_001...30_000 + limits.testedPerSource))
        #expect(!other.contains { if case .notice = $0 { true } else { false } }, "the longer line makes room")
    }

    @Test func aFullBookHasRoomForWhoeverIsLinked() throws {
        var settings = GossipNode.Settings(identity: identity(1), address: try address(1), knownPeers: [])
        settings.limits.maxContacts = 20
        var node = GossipNode(settings, seed: 7)
        _ = node.start(now: origin)
        node.accepted(link(1))
        let dials = node.received(handshake(names(10_001...10_100)), on: link(1)).dials
        for dial in dials { _ = node.failed(dial, now: origin) }
        node.accepted(link(2))
        let greeting = MessageEncoder.handshake(
            addresses: [],
            own: try address(2),
            identity: identity(2),
            pool: .empty
        )
        _ = node.received(greeting, on: link(2))
        #expect(node.namedAddresses == ["ws://localhost:4002"])
        #expect(node.addresses.count <= 20)
    }

    /// Whoever opens a link can say that it listens anywhere, and leave.
    @Test func whereAPeerSaysThatItListensIsUntested() throws {
        var node = try startedNode(1)
        for number in 1...200 {
            let id = link(UInt64(number))
            node.accepted(id)
            let own = try NodeAddress("ws://localhost:\(20_000 + number)")
            let greeting = MessageEncoder.handshake(
                addresses: [],
                own: own,
                identity: identity(number + 9),
                pool: .empty
            )
            _ = node.received(greeting, on: id)
        }
        for number in 1...200 { _ = node.closed(link(UInt64(number)), now: origin) }
        #expect(node.addresses.count <= limits.testedPerSource + 1)
    }

    @Test func aPlaceWrittenInTwoWaysIsDialledInBoth() throws {
        var node = try startedNode(1)
        node.accepted(link(1))
        let actions = node.received(naiveHandshake("ws://localhost:4009", "http://localhost:4009"), on: link(1))
        let attempts = dialled(by: &node, after: actions, until: origin + .milliseconds(100))
        #expect(attempts.prefix(3) == ["ws://localhost:4009", "http://localhost:4009", "ws://localhost:4009"])
    }

    // MARK: In a partial mesh

    @Test func aWalkToNowhereIsFollowedMoreAndMoreRarely() throws {
        var mesh = try PartialMesh(degree: 3)
        let links = try mesh.befriend(2...4)
        var (now, attempts) = (origin, 0)
        for _ in 0..<10_000 {
            now = now + .milliseconds(1)
            let actions =
                mesh.node.received(MessageEncoder.walk("ws://localhost:4090", steps: 0), on: links[0], now: now)
                + mesh.node.tick(now: now)
            for dial in actions.dials { _ = mesh.node.failed(dial, now: now) }
            attempts += actions.dials.count
        }
        #expect(attempts < 40, "\(attempts) attempts in 10 s")
    }
}
