import Basics
import Testing

@testable import Gossip

/// What a peer may do in a mesh with a secret, depending on what it has proved.
struct PrivilegeTests {
    private let naive =
        #"{"type":"HANDSHAKE","data":["ws://b.example:4003","ws://127.0.0.1:4004","ws://127.example:1"]}"#

    private func answer(to handshake: String, from privilege: LinkTable.Privilege) throws -> [GossipAction] {
        var node = try startedNode(1)
        node.accepted(link(1), privilege)
        return node.received(handshake, on: link(1))
    }

    @Test func aPlainNodeNamesOnlyAddressesOfItsMachine() throws {
        #expect(try answer(to: naive, from: .local).dialledAddresses == ["ws://127.0.0.1:4004"])
        #expect(try answer(to: naive, from: .member(name: nil)).dialledAddresses.count == 3)
    }

    @Test func aPlainNodeLearnsOnlyAddressesOfItsMachine() throws {
        var node = try startedNode(1)
        for (number, address) in ["ws://localhost:4002", "ws://b.example:4002"].enumerated() {
            let dial = try #require(node.redial([address], now: origin).dials.first)
            _ = node.opened(dial, as: link(UInt64(number)), now: origin)
        }
        let all = String(decoding: node.handshake(), as: UTF8.self)
        #expect(all.contains("ws://localhost:4002") && all.contains("ws://b.example:4002"))
        let limited = String(decoding: node.handshake(for: .local), as: UTF8.self)
        #expect(limited.contains("ws://localhost:4002") && !limited.contains("b.example"))
    }

    @Test(
        arguments: [
            (.member(name: nil), false), (.member(name: "node-2"), false), (.member(name: "node-3"), true),
            (.local, true), (.client, true),
        ] as [(LinkTable.Privilege, Bool)]
    )
    func onlyNodesThatProveTheirNameJoin(privilege: LinkTable.Privilege, isRefused: Bool) throws {
        var node = try startedNode(1)
        node.accepted(link(1), privilege)
        let other = try startedNode(2)
        #expect(other.settings.identity.id == "node-2")
        let actions = node.received(String(decoding: other.handshake(), as: UTF8.self), on: link(1))
        let isClosed = actions.contains { if case .close(_, .protocolViolation) = $0 { true } else { false } }
        #expect(isClosed == isRefused)
        #expect(node.links.nativePeers.isEmpty == isRefused)
    }
}
