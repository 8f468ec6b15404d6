/// A 256-bit hash, stored as four big-endian words. Digests sort like their bytes and their hexadecimal texts.
package struct Digest256: Hashable, Sendable {
    /// Bytes 0 to 7.
    package let word0: UInt64
    /// Bytes 8 to 15.
    package let word1: UInt64
    /// Bytes 16 to 23.
    package let word2: UInt64
    /// Bytes 24 to 31.
    package let word3: UInt64

    package static let byteCount = 32

    package static let zero = Digest256(0, 0, 0, 0)

    package init(_ word0: UInt64, _ word1: UInt64, _ word2: UInt64, _ word3: UInt64) {
        self.word0 = word0
        self.word1 = word1
        self.word2 = word2
        self.word3 = word3
    }

    /// Returns nil unless there are exactly 32 bytes.
    package init?(bytes: UnsafeRawBufferPointer) {
        guard bytes.count == Digest256.byteCount else { return nil }
        self.init(
            bytes.loadBigEndianWord(at: 0),
            bytes.loadBigEndianWord(at: 8),
            bytes.loadBigEndianWord(at: 16),
            bytes.loadBigEndianWord(at: 24)
        )
    }

    /// Returns nil unless there are exactly 32 bytes.
    package init?(bytes: [UInt8]) {
        guard let digest = bytes.withUnsafeBytes({ Digest256(bytes: $0) }) else { return nil }
        self = digest
    }

    /// The byte at `index`, 0...31; any other index traps.
    package subscript(index: Int) -> UInt8 {
        precondition(index >= 0 && index < Digest256.byteCount, "a digest has bytes 0 to 31")
        return UInt8(truncatingIfNeeded: word(index / 8) &>> UInt64(56 - index % 8 * 8))
    }

    package var bytes: [UInt8] {
        var bytes: [UInt8] = []
        bytes.reserveCapacity(Digest256.byteCount)
        append(to: &bytes)
        return bytes
    }

    /// Appends the 32 bytes to `output`.
    package func append(to output: inout [UInt8]) {
        for index in 0..<4 {
            withUnsafeBytes(of: word(index).bigEndian) { output.append(contentsOf: $0) }
        }
    }

    private func word(_ index: Int) -> UInt64 {
        switch index {
        case 0: return word0
        case 1: return word1
        case 2: return word2
        default: return word3
        }
    }
}

extension Digest256: Comparable {
    package static func < (left: Digest256, right: Digest256) -> Bool {
        if left.word0 != right.word0 { return left.word0 < right.word0 }
        if left.word1 != right.word1 { return left.word1 < right.word1 }
        if left.word2 != right.word2 { return left.word2 < right.word2 }
        return left.word3 < right.word3
    }
}

extension UnsafeRawBufferPointer {
    fileprivate func loadBigEndianWord(at offset: Int) -> UInt64 {
        UInt64(bigEndian: loadUnaligned(fromByteOffset: offset, as: UInt64.self))
    }
}

extension Digest256: CustomStringConvertible {
    package static let hexadecimalCount = 64

    /// The 64 lower-case hexadecimal digits.
    package var description: String {
        String(unsafeUninitializedCapacity: Digest256.hexadecimalCount) { text in
            writeHexadecimal(to: UnsafeMutableRawBufferPointer(text))
            return Digest256.hexadecimalCount
        }
    }

    /// Appends the 64 lower-case hexadecimal digits to `output`.
    package func appendHexadecimal(to output: inout [UInt8]) {
        output.append(addingCapacity: Digest256.hexadecimalCount) { span in
            span.withUnsafeMutableBufferPointer { space, count in
                writeHexadecimal(to: UnsafeMutableRawBufferPointer(space))
                count = Digest256.hexadecimalCount
            }
        }
    }

    /// Writes the 64 lower-case hexadecimal digits.
    package func writeHexadecimal(to text: UnsafeMutableRawBufferPointer, at offset: Int = 0) {
        for index in 0..<4 { Hexadecimal.write(word: word(index), to: text, at: offset + 16 * index) }
    }

    /// Returns nil unless the text has exactly 64 hexadecimal digits, in either case.
    package init?(hexadecimal text: String) {
        var text = text
        guard let digest = text.withUTF8({ Digest256(hexadecimal: UnsafeRawBufferPointer($0)) }) else { return nil }
        self = digest
    }

    /// Returns nil unless the text has exactly 64 hexadecimal digits, in either case.
    package init?(hexadecimal text: UnsafeRawBufferPointer) {
        var words: (UInt64, UInt64, UInt64, UInt64) = (0, 0, 0, 0)
        guard withUnsafeMutableBytes(of: &words, { Hexadecimal.decode(text, into: $0) }) else { return nil }
        self.init(words.0.bigEndian, words.1.bigEndian, words.2.bigEndian, words.3.bigEndian)
    }
}
