import CIntrinsics

// The hash functions and the text forms of their results.
//
//     SHA256                hashes one message to a Digest256; SHA256Batch hashes several at once, and HMAC adds a key
//     SHA1                  serves only the WebSocket handshake; it shares BlockBuffer with SHA256
//     Base64, Hexadecimal   write bytes as text, and read them back

/// SHA-256 of a message in pieces (FIPS 180-4, section 6.2). It allocates nothing.
package struct SHA256: Sendable {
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

    /// Returns the digest so far. More pieces may follow.
    package func finalize() -> Digest256 {
        var last = self
        last.blocks.pad(into: &last.state)
        return last.state.digest
    }

    /// Returns the digest of a message.
    package static func hash(_ bytes: UnsafeRawBufferPointer) -> Digest256 {
        var hash = SHA256()
        hash.update(bytes)
        return hash.finalize()
    }

    /// Returns the digest of a message.
    package static func hash(_ bytes: [UInt8]) -> Digest256 {
        bytes.withUnsafeBytes { hash($0) }
    }
}

extension SHA256 {
    /// Whether the processor has instructions for SHA-256.
    static let hasInstructions = sha256_instructions_present()

    /// The eight working words between blocks (FIPS 180-4, sections 5.3.3 and 6.2.2).
    struct State: BlockCompression {
        private var a: UInt32 = 0x6A09_E667
        private var b: UInt32 = 0xBB67_AE85
        private var c: UInt32 = 0x3C6E_F372
        private var d: UInt32 = 0xA54F_F53A
        private var e: UInt32 = 0x510E_527F
        private var f: UInt32 = 0x9B05_688C
        private var g: UInt32 = 0x1F83_D9AB
        private var h: UInt32 = 0x5BE0_CD19

        /// The eight words as one value.
        var digest: Digest256 {
            Digest256(
                UInt64(a) << 32 | UInt64(b),
                UInt64(c) << 32 | UInt64(d),
                UInt64(e) << 32 | UInt64(f),
                UInt64(g) << 32 | UInt64(h)
            )
        }

        mutating func compress(_ block: UnsafeRawPointer) {
            if SHA256.hasInstructions {
                compressWithInstructions(block)
            } else {
                compressPortably(block)
            }
        }

        /// Compresses a block with the processor's instructions, which must be present.
        mutating func compressWithInstructions(_ block: UnsafeRawPointer) {
            withUnsafeMutableBytes(of: &self) { words in
                words.withMemoryRebound(to: UInt32.self) { words in
                    if let start = words.baseAddress { sha256_compress(start, block) }
                }
            }
        }

        /// Compresses a block on any processor.
        mutating func compressPortably(_ block: UnsafeRawPointer) {
            // On the stack, because the compiler sometimes copies inline arrays as a whole.
            withUnsafeTemporaryAllocation(of: UInt32.self, capacity: 64) { w in
                SHA256.schedule(block, into: w)
                mix(w)
            }
        }

        @inline(__always)
        private mutating func mix(_ w: UnsafeMutableBufferPointer<UInt32>) {
            var x = self
            // After eight rounds every word is back in its original position, so no word has to be moved.
            for t in stride(from: 0, to: 64, by: 8) {
                SHA256.round(x.a, x.b, x.c, &x.d, x.e, x.f, x.g, &x.h, w[t])
                SHA256.round(x.h, x.a, x.b, &x.c, x.d, x.e, x.f, &x.g, w[t + 1])
                SHA256.round(x.g, x.h, x.a, &x.b, x.c, x.d, x.e, &x.f, w[t + 2])
                SHA256.round(x.f, x.g, x.h, &x.a, x.b, x.c, x.d, &x.e, w[t + 3])
                SHA256.round(x.e, x.f, x.g, &x.h, x.a, x.b, x.c, &x.d, w[t + 4])
                SHA256.round(x.d, x.e, x.f, &x.g, x.h, x.a, x.b, &x.c, w[t + 5])
                SHA256.round(x.c, x.d, x.e, &x.f, x.g, x.h, x.a, &x.b, w[t + 6])
                SHA256.round(x.b, x.c, x.d, &x.e, x.f, x.g, x.h, &x.a, w[t + 7])
            }
            add(x)
        }

        private mutating func add(_ other: State) {
            a &+= other.a
            b &+= other.b
            c &+= other.c
            d &+= other.d
            e &+= other.e
            f &+= other.f
            g &+= other.g
            h &+= other.h
        }
    }
}

extension SHA256 {
    /// Fills `w` with the 64 words of the message schedule of a block, each with its round constant added already
    /// (FIPS 180-4, section 6.2.2, step 1).
    @inline(__always)
    static func schedule(_ block: UnsafeRawPointer, into w: UnsafeMutableBufferPointer<UInt32>) {
        for t in 0..<16 {
            w[t] = UInt32(bigEndian: block.loadUnaligned(fromByteOffset: 4 * t, as: UInt32.self))
        }
        for t in 16..<64 {
            let (early, late) = (w[t - 15], w[t - 2])
            let sigma0 = early.rotated(right: 7) ^ early.rotated(right: 18) ^ (early &>> 3)
            let sigma1 = late.rotated(right: 17) ^ late.rotated(right: 19) ^ (late &>> 10)
            w[t] = sigma1 &+ w[t - 7] &+ sigma0 &+ w[t - 16]
        }
        // In a loop of its own, which the compiler turns into vector additions.
        let constants = sha256_round_constants()
        for t in 0..<64 {
            w[t] &+= constants[t]
        }
    }

    /// One round (FIPS 180-4, section 6.2.2, step 3) in place: changes only the two words that get a new value, and the
    /// caller passes the words in rotated order.
    @inline(__always)
    static func round(
        _ a: UInt32,
        _ b: UInt32,
        _ c: UInt32,
        _ d: inout UInt32,
        _ e: UInt32,
        _ f: UInt32,
        _ g: UInt32,
        _ h: inout UInt32,
        _ word: UInt32
    ) {
        // Nested, the rotations by 6, 11 and 25, and by 2, 13 and 22, need no copies of the word.
        let sum1 = ((e.rotated(right: 14) ^ e).rotated(right: 5) ^ e).rotated(right: 6)
        let choice = g ^ (e & (f ^ g))
        let sum0 = ((a.rotated(right: 9) ^ a).rotated(right: 11) ^ a).rotated(right: 2)
        let majority = (a & b) | (c & (a | b))
        h = h &+ sum1 &+ choice &+ word
        d = d &+ h
        h = h &+ sum0 &+ majority
    }
}
