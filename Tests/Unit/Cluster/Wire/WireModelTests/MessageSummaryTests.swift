import Testing

@testable import WireModel

@Suite struct MessageSummaryTests {
    private func summaries(_ pieces: [UInt8]...) -> [String] {
        var talk = Talk()
        talk.traps.arm(Trap(id: 1))
        for piece in pieces { talk.say(piece, .dialler) }
        return talk.summaries
    }

    @Test func bytesAreShownInHexadecimal() {
        let piece: [UInt8] = [0, 255, 1, 254]
        #expect(summaries(piece + piece + piece) == ["message of 12 bytes (00 ff 01 fe 00 ff 01 fe …)"])
        #expect(piece.withUnsafeBytes { $0.summary(isText: false) } == "message of 4 bytes (00 ff 01 fe)")
        #expect(UnsafeRawBufferPointer.empty.summary(as: "datagram", isText: true) == "datagram of 0 bytes")
    }

    @Test func textIsQuotedAndCut() {
        #expect(summaries(Array("put 5\r\n".utf8)) == [#"message of 6 bytes ("put 5")"#])
        let long = String(repeating: "ü", count: 30)
        #expect(summaries(Array("\(long)\n".utf8)) == ["message of 60 bytes (\"\(long.prefix(24))…\")"])
    }

    @Test func aPieceOfAChunkedBodyNamesItsRequest() {
        let request = "POST /raft HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: chunked\r\n\r\n1\r\na\r\n"
        #expect(summaries(Array(request.utf8)) == ["piece of an HTTP request (POST /raft)"])
    }
}
