import Hashing
import Testing

@testable import Gossip

@Suite struct ValidationTests {
    private let client = link(1)
    private var node: GossipNode

    init() throws {
        var limits = GossipLimits()
        limits.awaitedVerdicts = 2
        limits.maxUnchecked = 3
        node = try Self.node(1, validatingFor: "ours", limits: limits)
        node.accepted(client)
    }

    private static func node(_ number: Int, validatingFor mesh: String?, limits: GossipLimits = GossipLimits()) throws
        -> GossipNode
    {
        let settings = GossipNode.Settings(
            identity: identity(number),
            address: try address(number),
            knownPeers: [],
            validatedMesh: mesh,
            limits: limits
        )
        var node = GossipNode(settings, seed: 7)
        _ = node.start(now: origin)
        return node
    }

    private func id(_ number: Int) -> TransactionID { SHA256.hash(Array(#"{"n":\#(number)}"#.utf8)) }

    private mutating func submit(_ number: Int, on sender: LinkID? = nil) {
        _ = node.received(#"{"type":"TRANSACTION","data":{"n":\#(number)}}"#, on: sender ?? client)
    }

    private mutating func answer(_ line: String) throws {
        _ = try Array(line.utf8).withUnsafeBytes { try node.receivedVerdict($0, now: origin) }
    }

    private var outcomes: [String] {
        node.batch.items.map { item in
            switch item.outcome {
            case .new: "new"
            case .duplicate: "duplicate"
            case .rejected(let rejection): rejection.code
            }
        }
    }

    @Test mutating func aTransactionEntersThePoolOnlyWithItsVerdict() throws {
        submit(1)
        #expect(node.takeValidationRequests() == Array(#"{"id":"\#(id(1))","data":{"n":1}}\#n"#.utf8))
        #expect(node.pool.count == 0 && outcomes == [])
        try answer(#"{"accept": true, "id": "\#(id(1))"}"#)
        #expect(node.pool.contains(id(1)) && outcomes == ["new"])
    }

    @Test mutating func anInvalidMessageIsAnsweredAfterTheTransactionsBeforeIt() throws {
        submit(1)
        _ = node.received("nonsense", on: client)
        #expect(outcomes == [])
        try answer(#"{"id":"\#(id(1))","accept":false}"#)
        #expect(outcomes == ["rejected", "malformed_message"])
    }

    @Test mutating func onlyAClearVerdictOnTheNextTransactionCounts() {
        submit(1)
        submit(2)
        let lines: [(String, BadVerdict)] = [
            ("", .notAnObject), ("true", .notAnObject), (#"{"accept":true}"#, .noID),
            (#"{"id":"\#(id(1))","accept":"true"}"#, .noDecision),
            (#"{"id":"\#(id(2))","accept":true}"#, .outOfTurn),
        ]
        for (line, problem) in lines { #expect(throws: problem) { try answer(line) } }
        node.validatorFailed("it has exited")
        #expect(node.pool.count == 0 && outcomes == ["not_stored", "not_stored"])
    }

    @Test mutating func sendersWaitFirstAndAreRefusedLater() throws {
        for number in 1...4 {
            submit(number)
            #expect(node.validation?.isLong == (number >= 2))
        }
        for number in 1...3 { try answer(#"{"id":"\#(id(number))","accept":true}"#) }
        #expect(outcomes == ["new", "new", "new", "not_stored"])
    }

    @Test(arguments: [("ours", true), ("theirs", false), ("", false), (nil, false)] as [(String?, Bool)])
    mutating func onlyAPeerThatValidatesForTheSameMeshIsTrusted(mesh: String?, isTrusted: Bool) throws {
        node.accepted(link(2))
        _ = node.received(try Self.node(2, validatingFor: mesh).handshake(), on: link(2))
        submit(1, on: link(2))
        #expect(node.pool.contains(id(1)) == isTrusted)
    }
}
