import Testing

@testable import WireModel

@Suite struct TypeMemberTests {
    private func type(of text: some Sequence<UInt8>) -> String? {
        Array(text).withUnsafeBytes { TypeMember.find(in: $0).map { String(decoding: $0, as: UTF8.self) } }
    }

    @Test(arguments: [
        #"{"term": 1, "entries": [{"type": "set"}], "msg_type": "Vote"}"#, #"{"MessageType":"Vote"}"#,
        #"{"@type":"Vote"}"#, #"{"jsonrpc":"2.0","method":"Vote"}"#, #"{"consensus_packet_type":"Vote"}"#,
        #"{"msg_type":"other","type":"Vote"}"#, #"{"op":"set","kind":"Vote"}"#, #"{"kind":"Vote","op":"set"}"#,
        #"{"src":"a","body":{"type":"Vote"}}"#, #"{"Vote":{"term":1}}"#, #"{"cmd":"Vote","data":"cut o"#,
        #"{"cmd":"Vote","payload":{"type":"set"}}"#, #"{"action":"Vote","node_type":"leader"}"#,
    ])
    func findsTheType(text: String) {
        #expect(type(of: text.utf8) == "Vote")
        for end in 0..<text.utf8.count {
            #expect([nil, "Vote", "other", "set"].contains(type(of: text.utf8.prefix(end))))
        }
    }

    @Test func aSmallNumberIsAType() {
        #expect(type(of: #"{"Type": 12 }"#.utf8) == "12")
    }

    @Test(arguments: [
        "{}", #"["type"]"#, #"{"hello":"world"}"#, #"{"t":5}"#, #"{"kind":1700000000}"#, #"{"command":"set x 1"}"#,
        #"{"msg":"hello"}"#, #"{"Ada":{"age":1},"Bob":{"age":2}}"#, #"{"op2":"x"}"#, #"{"msg_type":null}"#,
    ])
    func dataIsNoType(text: String) {
        #expect(type(of: text.utf8) == nil)
    }
}
