import JSON
import Testing

@Suite struct JSONPeekTests {
    private func type(of text: String) -> String? {
        Array(text.utf8).withUnsafeBytes { bytes in
            JSONPeek.string("type", in: bytes).map { String(decoding: $0, as: UTF8.self) }
        }
    }

    @Test(arguments: [
        (#"{"type":"HANDSHAKE","data":[]}"#, "HANDSHAKE"),
        (#" { "data" : {"type":"inner","a":["}",{}]} , "n":-1.5e3, "x":null, "type" : "OUTER" }"#, "OUTER"),
        (#"{"a\"b":"\\","type":"é"}"#, "é"),
        (#"{"type":"cut off behind it","da"#, "cut off behind it"),
        (#"{"type":"first","type":"second"}"#, "first"),
    ])
    func theTypeIsFound(_ text: String, _ expected: String) {
        #expect(type(of: text) == expected)
    }

    @Test(arguments: [
        (#"{"type":"A","data":["]",{"b":1}],"node":{}}"#, #"["]",{"b":1}]"#), (#"{"data":-1.5}"#, "-1.5"),
        (#"{"data": "a\"}" }"#, #""a\"}""#), (#"{"data":[1,2"#, nil), (#"{"type":"A"}"#, nil),
    ])
    func valueAsItIsWritten(_ text: String, _ expected: String?) {
        let value = Array(text.utf8).withUnsafeBytes { bytes in
            JSONPeek.value("data", in: bytes).map { String(decoding: $0, as: UTF8.self) }
        }
        #expect(value == expected)
    }

    @Test(arguments: [
        "", "{", "{}", "[]", #"["type","x"]"#, #""type""#, #"{"type":1}"#, #"{"type":"cut of"#,
        #"{"data":{"type":"x"}}"#,
        #"{"type":"a\nb"}"#, #"{"a":1}"#, #"{"a":[1,2"#, "hello, type", #"{"typ":"x"}"#, #"{"a""b""#, "{\"a\\",
    ])
    func otherTextsHaveNoType(_ text: String) {
        #expect(type(of: text) == nil)
    }
}
