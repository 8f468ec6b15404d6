/// Authenticates messages with a secret key (HMAC-SHA256, RFC 2104).
package struct HMAC: Sendable {
    /// The two hashes after their first block, which depends on the key alone.
    private var inner = SHA256()
    private var outer = SHA256()

    private static let blockBytes = 64

    package init(key: [UInt8]) {
        var block = key.count > Self.blockBytes ? SHA256.hash(key).bytes : key
        block += Array(repeating: 0, count: Self.blockBytes - block.count)
        inner.update(block.map { $0 ^ 0x36 })
        outer.update(block.map { $0 ^ 0x5C })
    }

    /// Returns the code of a message.
    package func code(for message: [UInt8]) -> Digest256 {
        var (inner, outer) = (inner, outer)
        inner.update(message)
        outer.update(inner.finalize().bytes)
        return outer.finalize()
    }
}

extension Digest256 {
    /// Compares in a time that does not tell an attacker how many bytes of a guess are right.
    package func isEqualInConstantTime(to other: Digest256) -> Bool {
        (word0 ^ other.word0) | (word1 ^ other.word1) | (word2 ^ other.word2) | (word3 ^ other.word3) == 0
    }
}
