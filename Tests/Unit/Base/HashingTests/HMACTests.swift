import Testing

@testable import Hashing

/// The examples of RFC 4231, sections 4.2, 4.3 and 4.7.
struct HMACTests {
    @Test func knownCodesMatch() {
        let first = HMAC(key: Array(repeating: 0x0B, count: 20)).code(for: Array("Hi There".utf8))
        #expect("\(first)" == "b0344c61d8db38535ca8afceaf0bf12b881dc200c9833da726e9376c2e32cff7")
        let second = HMAC(key: Array("Jefe".utf8)).code(for: Array("what do ya want for nothing?".utf8))
        #expect("\(second)" == "5bdcc146bf60754e6a042426089575c75a003f089d2739839dec58b964ec3843")
    }

    @Test func hashesLongKeys() {
        let text = "Test Using Larger Than Block-Size Key - Hash Key First"
        let code = HMAC(key: Array(repeating: 0xAA, count: 131)).code(for: Array(text.utf8))
        #expect("\(code)" == "60e431591ee0b67f0d8a26aacbf5b77f8e0bc6213728c5140546040f0ee37f54")
    }

    @Test func comparesEveryByte() {
        let bytes = Array(UInt8(0)..<32)
        let digest = Digest256(bytes: bytes)
        #expect(digest?.isEqualInConstantTime(to: Digest256(bytes: bytes) ?? .zero) == true)
        for index in bytes.indices {
            var changed = bytes
            changed[index] ^= 1
            #expect(digest?.isEqualInConstantTime(to: Digest256(bytes: changed) ?? .zero) == false)
        }
    }
}
