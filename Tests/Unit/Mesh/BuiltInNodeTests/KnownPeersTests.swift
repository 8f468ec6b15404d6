import Gossip
import Posix
import Testing
import WebSocket

@testable import BuiltInNode

struct KnownPeersTests {
    /// Returns the known peers of the node at 10.0.0.1 after these lookups.
    private func peers(after answers: [String]...) throws -> [NodeAddress] {
        var name = KnownName(try NodeAddress("ws://mesh:1"))
        for answer in answers {
            name.resolved(to: answer.compactMap { SocketAddress(literal: $0, port: 1) }) { $0.host == "10.0.0.1" }
        }
        return name.peers
    }

    @Test(arguments: [[], ["10.0.0.1"], ["10.0.0.2", "10.0.0.2"], ["10.0.0.2", "fd00::2"]])
    func theNameOfOneNodeStaysOnePeer(answer: [String]) throws {
        #expect(try peers(after: answer).map(\.text) == ["ws://mesh:1"])
    }

    @Test func aSharedNameStandsForTheOtherNodes() throws {
        let found = try peers(after: ["10.0.0.1", "10.0.0.3", "10.0.0.2"])
        #expect(found.map(\.pinnedIP) == ["10.0.0.2", "10.0.0.3"])
        #expect(found.allSatisfy { $0.hostField == "mesh:1" && !$0.canBeNamed })
        #expect(try peers(after: ["10.0.0.1", "fd00::2"]).map(\.pinnedIP) == ["[fd00::2]"])
    }

    @Test func theLastAnswerWithAddressesCounts() throws {
        #expect(try peers(after: ["10.0.0.2", "10.0.0.3"], ["10.0.0.4"], []).map(\.pinnedIP) == ["10.0.0.4"])
    }

    @Test func eachReasonGetsOneWarningUpToALimit() {
        var failures = DialFailures()
        #expect("xxxxaabacdef".filter { failures.failed(reason: String($0)) } == "abcd")
    }
}
