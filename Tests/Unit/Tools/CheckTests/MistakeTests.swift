import Check
import Testing

@Suite("The mistakes that check recognises")
struct MistakeTests {
    @Test(arguments: [
        ("[object Object]", Mistake.objectNotEncoded),
        ("{'type': 'HANDSHAKE', 'data': []}", .objectNotEncoded),
        (#""{\"type\":\"HANDSHAKE\",\"data\":[]}""#, .encodedTwice),
        (#"{"type":"HANDSHAKE","data":"[]"}"#, .encodedTwice),
        (#"{"type":"Handshake","data":[]}"#, .wrongCase("Handshake")),
        (#"{"type":"HELLO","data":[]}"#, .otherType("HELLO")),
        (#"{"type":"HANDSHAKE","data":"[::1]:4001"}"#, .noAddresses),
    ])
    func aMessageGivesItsMistakeAway(_ text: String, _ mistake: Mistake) {
        #expect(throws: mistake) { try Array(text.utf8).withUnsafeBytes { try Mistake.addresses(inHandshake: $0) } }
    }

    @Test func similarErrorsAreNotBlamed() {
        #expect(Mistake(error: "Error: WebSocket is not open: readyState 3 (CLOSED)") == nil)
        // This is what fs.writeFileSync throws.
        #expect(Mistake(error: "… Buffer, TypedArray, or DataView. Received an instance of Object") == nil)
    }

    @Test func similarLinesAreNotBlamed() {
        #expect(!Mistake.wrongCase("handshake").shows(in: "function handshake(socket) {"))
        #expect(!Mistake.encodedTwice.shows(in: "socket.send(JSON.stringify(message));"))
    }
}
