import Testing

@testable import DaemonNetwork

@Suite struct TrapRequestsTests {
    @Test func aHeldMessageAlwaysHasAHarmlessName() {
        #expect(TrapRequests.name(ofType: "PING", summary: "message of 1 byte") == "PING")
        #expect(TrapRequests.name(ofType: " ", summary: "message of 1 byte") == "message of 1 byte")
        #expect(TrapRequests.name(ofType: "", summary: "") == "message")
        #expect(TrapRequests.name(ofType: "a\n\u{1B}", summary: "") == #"a\n\u{1B}"#)
    }
}
