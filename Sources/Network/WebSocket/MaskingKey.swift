/// The four bytes that a client masks its payload with (RFC 6455, section 5.3).
///
/// Masking hides nothing, since the key travels in the frame. It keeps a script in a browser from choosing the bytes on
/// the wire, which a proxy could mistake for an HTTP request (section 10.3).
package struct MaskingKey: Hashable, Sendable {
    /// The key's first byte on the wire is the lowest.
    let word: UInt32

    package init(word: UInt32) {
        self.word = word
    }

    /// Creates a random key. The peer must not be able to predict it (section 10.3).
    package init(using generator: inout some RandomNumberGenerator) {
        self.init(word: generator.next())
    }

    /// Reads the key at the end of a header, just before `payload`.
    init(before payload: UnsafeRawPointer) {
        self.init(word: UInt32(littleEndian: (payload - 4).loadUnaligned(as: UInt32.self)))
    }

    /// Masks or unmasks `bytes` in place.
    ///
    /// - Parameter phase: the number of bytes of the same payload before these.
    package func apply(to bytes: UnsafeMutableRawBufferPointer, phase: Int = 0) {
        guard let base = bytes.baseAddress else { return }
        apply(from: UnsafeRawPointer(base), to: base, count: bytes.count, phase: phase)
    }

    /// Masks or unmasks `count` bytes while copying them. `destination` must equal `source` or not overlap it.
    ///
    /// - Parameter phase: the number of bytes of the same payload before these.
    package func apply(
        from source: UnsafeRawPointer,
        to destination: UnsafeMutableRawPointer,
        count: Int,
        phase: Int = 0
    ) {
        // The key repeats every four bytes and each block is a multiple of four, so one rotation serves them all.
        let rotated = rotatedWord(phase: phase)
        let pair = UInt64(rotated) << 32 | UInt64(rotated)
        var offset = applyToBlocks(from: source, to: destination, count: count, pattern: pair)
        while count - offset >= 8 {
            let block = source.loadUnaligned(fromByteOffset: offset, as: UInt64.self)
            destination.storeBytes(of: block ^ pair.littleEndian, toByteOffset: offset, as: UInt64.self)
            offset += 8
        }
        if count - offset >= 4 {
            let block = source.loadUnaligned(fromByteOffset: offset, as: UInt32.self)
            destination.storeBytes(of: block ^ rotated.littleEndian, toByteOffset: offset, as: UInt32.self)
            offset += 4
        }
        var rest = rotated
        while offset < count {
            let byte = source.load(fromByteOffset: offset, as: UInt8.self)
            destination.storeBytes(of: byte ^ UInt8(truncatingIfNeeded: rest), toByteOffset: offset, as: UInt8.self)
            rest >>= 8
            offset += 1
        }
    }

    /// Masks all whole blocks of 32 bytes, and returns their size.
    private func applyToBlocks(
        from source: UnsafeRawPointer,
        to destination: UnsafeMutableRawPointer,
        count: Int,
        pattern: UInt64
    ) -> Int {
        guard count >= 32 else { return 0 }
        let wide = SIMD4<UInt64>(repeating: pattern.littleEndian)
        var offset = 0
        while count - offset >= 32 {
            let block = source.loadUnaligned(fromByteOffset: offset, as: SIMD4<UInt64>.self)
            destination.storeBytes(of: block ^ wide, toByteOffset: offset, as: SIMD4<UInt64>.self)
            offset += 32
        }
        return offset
    }

    /// Rotates the key so that its lowest byte applies to the byte at `phase`.
    private func rotatedWord(phase: Int) -> UInt32 {
        let bits = UInt32(truncatingIfNeeded: phase & 3) * 8
        return word >> bits | word << ((32 - bits) & 31)
    }
}
