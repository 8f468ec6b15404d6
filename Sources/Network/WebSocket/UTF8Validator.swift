import CIntrinsics

/// Checks that bytes in pieces are UTF-8 (RFC 3629), and fails at the first piece with an invalid byte.
///
/// The state is the range of the next continuation byte, which depends on the lead byte. The ranges exclude overlong
/// forms, surrogates and characters beyond U+10FFFF at the second byte.
package struct UTF8Validator: Sendable {
    /// The number of bytes missing from the current character.
    private var missing: UInt8 = 0
    private var lowest: UInt8 = 0x80
    private var highest: UInt8 = 0xBF

    package init() {}

    /// Whether `bytes` are complete UTF-8.
    static func isValid(_ bytes: UnsafeRawBufferPointer) -> Bool {
        var validator = UTF8Validator()
        return validator.accept(bytes) && validator.isComplete
    }

    /// Whether the last character is complete.
    package var isComplete: Bool { missing == 0 }

    /// Checks the next bytes; false if they are invalid. The validator cannot be used after that.
    package mutating func accept(_ bytes: UnsafeRawBufferPointer) -> Bool {
        guard let base = bytes.baseAddress else { return true }
        let count = bytes.count
        var offset = 0
        while offset < count {
            if missing == 0 {
                offset += Self.countOfASCII(base + offset, limit: count - offset)
                if offset == count { return true }
                if offset >= 3, count - offset >= Int(UTF8_BLOCK_BYTES) {
                    return utf8_fits_predecessors(base + offset, count - offset) && acceptLastCharacter(of: bytes)
                }
            }
            guard accept(base.load(fromByteOffset: offset, as: UInt8.self)) else { return false }
            offset += 1
        }
        return true
    }

    /// Checks the last character again: it may be incomplete, and the next piece needs its state.
    private mutating func acceptLastCharacter(of bytes: UnsafeRawBufferPointer) -> Bool {
        var last = bytes.count - 1
        while bytes[last] & 0xC0 == 0x80 { last -= 1 }
        return bytes[last...].allSatisfy { accept($0) }
    }

    private mutating func accept(_ byte: UInt8) -> Bool {
        guard missing == 0 else {
            guard byte >= lowest, byte <= highest else { return false }
            missing -= 1
            (lowest, highest) = (0x80, 0xBF)
            return true
        }
        switch byte {
        case 0x00...0x7F: return true
        case 0xC2...0xDF: missing = 1
        case 0xE0: (missing, lowest) = (2, 0xA0)
        case 0xED: (missing, highest) = (2, 0x9F)
        case 0xE1...0xEF: missing = 2
        case 0xF0: (missing, lowest) = (3, 0x90)
        case 0xF1...0xF3: missing = 3
        case 0xF4: (missing, highest) = (3, 0x8F)
        default: return false
        }
        return true
    }

    /// Returns the number of bytes before the first block with a byte that is not ASCII.
    ///
    /// The last block overlaps the one before, so that no tail has to be checked byte by byte.
    private static func countOfASCII(_ base: UnsafeRawPointer, limit: Int) -> Int {
        let highBits: UInt64 = 0x8080_8080_8080_8080
        var offset = 0
        while limit - offset >= 32 {
            let block = base.loadUnaligned(fromByteOffset: offset, as: SIMD4<UInt64>.self)
            guard (block[0] | block[1] | block[2] | block[3]) & highBits == 0 else { return offset }
            offset += 32
        }
        while limit - offset >= 8 {
            guard base.loadUnaligned(fromByteOffset: offset, as: UInt64.self) & highBits == 0 else { return offset }
            offset += 8
        }
        guard offset < limit, limit >= 8 else { return offset }
        return base.loadUnaligned(fromByteOffset: limit - 8, as: UInt64.self) & highBits == 0 ? limit : offset
    }
}
