import Check
import Testing

@Suite("The mistakes that check recognises")
struct GossipMistakeTests {
    @Test(arguments: [
        ("[object Object]", GossipMistake.objectNotEncoded),
        ("{'type': 'HANDSHAKE', 'data': []}", .objectNotEncoded),
        (#""{\"type\":\"HANDSHAKE\",\"data\":[]}""#, .encodedTwice),
        (#"{"type":"HANDSHAKE","data":"[]"}"#, .encodedTwice),
        (#"{"type":"Handshake","data":[]}"#, .wrongCase("Handshake")),
        (#"{"type":"HELLO","data":[]}"#, .otherType("HELLO")),
        (#"{"type":"HANDSHAKE","data":"[::1]:4001"}"#, .noAddresses),
    ])
    func aMessageGivesItsMistakeAway(_ text: String, _ mistake: GossipMistake) {
        #expect(throws: mistake) {
            try Array(text.utf8).withUnsafeBytes { try GossipMistake.addresses(inHandshake: $0) }
        }
    }

    @Test func similarErrorsAreNotBlamed() {
        #expect(GossipMistake(error: "Error: WebSocket is not open: readyState 3 (CLOSED)") == nil)
        // This is what fs.writeFileSync throws.
        #expect(GossipMistake(error: "… Buffer, TypedArray, or DataView. Received an instance of Object") == nil)
    }

    @Test func similarLinesAreNotBlamed() {
        #expect(!GossipMistake.wrongCase("handshake").shows(in: "function handshake(socket) {"))
        #expect(!GossipMistake.encodedTwice.shows(in: "socket.send(JSON.stringify(message));"))
    }
}
