/// SHA-1 of a message in pieces (FIPS 180-4, section 6.1). It is not secure, and used only for the WebSocket opening
/// handshake, which requires it.
package struct SHA1: Sendable {
    private var state = State()
    private var blocks = BlockBuffer()

    package init() {}

    /// Adds the next piece of the message.
    package mutating func update(_ bytes: UnsafeRawBufferPointer) {
        blocks.absorb(bytes, into: &state)
    }

    /// Adds the next piece of the message.
    package mutating func update(_ bytes: [UInt8]) {
        bytes.withUnsafeBytes { update($0) }
    }

    /// Returns the 20 bytes of the digest so far. More pieces may follow.
    package func finalize() -> [UInt8] {
        var last = self
        last.blocks.pad(into: &last.state)
        return last.state.digest
    }

    /// Returns the 20 bytes of the digest of a message.
    package static func hash(_ bytes: UnsafeRawBufferPointer) -> [UInt8] {
        var hash = SHA1()
        hash.update(bytes)
        return hash.finalize()
    }

    /// Returns the 20 bytes of the digest of a message.
    package static func hash(_ bytes: [UInt8]) -> [UInt8] {
        bytes.withUnsafeBytes { hash($0) }
    }
}

extension SHA1 {
    /// The five working words between blocks (FIPS 180-4, sections 5.3.1 and 6.1.2).
    struct State: BlockCompression {
        private var a: UInt32 = 0x6745_2301
        private var b: UInt32 = 0xEFCD_AB89
        private var c: UInt32 = 0x98BA_DCFE
        private var d: UInt32 = 0x1032_5476
        private var e: UInt32 = 0xC3D2_E1F0

        /// The five words as 20 bytes.
        var digest: [UInt8] {
            [a, b, c, d, e].flatMap { word in withUnsafeBytes(of: word.bigEndian) { [UInt8]($0) } }
        }

        mutating func compress(_ block: UnsafeRawPointer) {
            // The compiler would copy an InlineArray in every round.
            withUnsafeTemporaryAllocation(of: UInt32.self, capacity: 80) { w in
                State.schedule(block, in: w)
                let start = self
                for t in 0..<20 { round(w[t] &+ 0x5A82_7999, mixing: d ^ (b & (c ^ d))) }
                for t in 20..<40 { round(w[t] &+ 0x6ED9_EBA1, mixing: b ^ c ^ d) }
                for t in 40..<60 { round(w[t] &+ 0x8F1B_BCDC, mixing: (b & c) | (d & (b | c))) }
                for t in 60..<80 { round(w[t] &+ 0xCA62_C1D6, mixing: b ^ c ^ d) }
                a &+= start.a
                b &+= start.b
                c &+= start.c
                d &+= start.d
                e &+= start.e
            }
        }

        @inline(__always)
        private mutating func round(_ word: UInt32, mixing mixed: UInt32) {
            let next = a.rotated(left: 5) &+ mixed &+ e &+ word
            e = d
            d = c
            c = b.rotated(left: 30)
            b = a
            a = next
        }

        private static func schedule(_ block: UnsafeRawPointer, in w: UnsafeMutableBufferPointer<UInt32>) {
            for t in 0..<16 {
                w[t] = UInt32(bigEndian: block.loadUnaligned(fromByteOffset: 4 * t, as: UInt32.self))
            }
            for t in 16..<80 {
                w[t] = (w[t - 3] ^ w[t - 8] ^ w[t - 14] ^ w[t - 16]).rotated(left: 1)
            }
        }
    }
}

extension UInt32 {
    /// Returns the word rotated to the right.
    @inline(__always)
    func rotated(right count: UInt32) -> UInt32 {
        (self &>> count) | (self &<< (32 &- count))
    }

    /// Returns the word rotated to the left.
    @inline(__always)
    func rotated(left count: UInt32) -> UInt32 {
        rotated(right: 32 &- count)
    }
}
