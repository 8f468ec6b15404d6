/// Hexadecimal digits, as hashes are written.
package enum Hexadecimal {
    /// Returns the lower-case digit of a value 0...15.
    package static func digit(_ value: UInt8) -> UInt8 {
        value < 10 ? UInt8(ascii: "0") + value : UInt8(ascii: "a") - 10 + value
    }

    /// Returns the value of a digit in either case; nil for any other character.
    package static func value(of digit: UInt8) -> UInt8? {
        rawValue(of: digit) < 16 ? rawValue(of: digit) : nil
    }

    /// Returns the value of a digit, or 16 for any other character.
    private static func rawValue(of character: UInt8) -> UInt8 {
        let (decimal, letter) = (character &- UInt8(ascii: "0"), (character | 0x20) &- UInt8(ascii: "a"))
        return decimal < 10 ? decimal : min(letter, 6) &+ 10
    }

    /// Returns the number that 1 to 32 digits stand for; nil for any other text.
    package static func number(_ text: UnsafeRawBufferPointer) -> UInt128? {
        guard (1...32).contains(text.count) else { return nil }
        var (leading, trailing): (UInt64, UInt64) = (0, 0)
        for character in text {
            guard let digit = value(of: character) else { return nil }
            leading = leading << 4 | trailing >> 60
            trailing = trailing << 4 | UInt64(digit)
        }
        return UInt128(leading) << 64 | UInt128(trailing)
    }

    /// Appends a number in lower-case digits, without leading zeros.
    package static func append(_ number: UInt128, to output: inout [UInt8]) {
        let count = max(1, 32 - number.leadingZeroBitCount / 4)
        for index in (0..<count).reversed() {
            output.append(digit(UInt8(truncatingIfNeeded: number >> UInt128(4 * index)) & 0xF))
        }
    }

    /// Writes all sixteen digits of a word, including leading zeros.
    package static func write(word: UInt64, to text: UnsafeMutableRawBufferPointer, at offset: Int) {
        text.storeBytes(of: digits(word >> 32).bigEndian, toByteOffset: offset, as: UInt64.self)
        text.storeBytes(of: digits(word & 0xFFFF_FFFF).bigEndian, toByteOffset: offset + 8, as: UInt64.self)
    }

    /// Decodes two digits into each byte, and returns false if the text has anything but digits.
    ///
    /// The loop has no exit and no fixed length, so that the compiler handles many digits at a time.
    @inline(never)
    static func decode(_ text: UnsafeRawBufferPointer, into bytes: UnsafeMutableRawBufferPointer) -> Bool {
        guard text.count == 2 * bytes.count else { return false }
        var allBits: UInt8 = 0
        for index in 0..<bytes.count {
            let (high, low) = (rawValue(of: text[2 &* index]), rawValue(of: text[2 &* index &+ 1]))
            bytes[index] = high << 4 | low
            allBits |= high | low
        }
        return allBits < 16
    }

    /// Returns the eight digits of a number below 2^32, the most significant digit in the most significant byte.
    static func digits(_ value: UInt64) -> UInt64 {
        // Spread the digits to one per byte, by splitting the groups in half three times.
        var spread = (value | value << 16) & 0x0000_FFFF_0000_FFFF
        spread = (spread | spread << 8) & 0x00FF_00FF_00FF_00FF
        spread = (spread | spread << 4) & 0x0F0F_0F0F_0F0F_0F0F
        // Adding 6 sets bit 4 of every digit from ten on, which is written as a letter.
        let letters = ((spread + 0x0606_0606_0606_0606) >> 4) & 0x0101_0101_0101_0101
        return spread + 0x3030_3030_3030_3030 + letters * UInt64(UInt8(ascii: "a") - UInt8(ascii: "0") - 10)
    }
}
