import Testing

@testable import WireModel

@Suite struct WireRevisionTests {
    private func revision(in members: String) throws -> WireRevision? {
        let hello = try WireReport(parsing: Array(#"{"type":"hello","version":"1","pid":7\#(members)}"#.utf8))
        return if case .hello(_, _, let revision) = hello { revision } else { nil }
    }

    @Test func theNumbersAreThoseThatEarlierReleasesSend() throws {
        let released: [WireRevision] = [
            .connections, .traps, .datagrams, .heldSyncs, .trapsForAllMessages, .pipes, .readers, .byteCounts, .places,
        ]
        #expect(try (0...8).map { try revision(in: #","revision":\#($0)"#) } == released)
        #expect(try revision(in: "") == .connections)
    }

    @Test func aLaterWireUnderstandsEverything() throws {
        #expect(try revision(in: #","revision":999"#) == .current)
        #expect(WireRevision.allCases.last == .current)
    }
}
