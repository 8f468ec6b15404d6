/// The text of a JSON string between its quotes. Comparisons use the decoded string.
struct StringText {
    let bytes: UnsafeRawBufferPointer
    let hasEscapes: Bool

    /// - Parameter text: the text that the entry was parsed from; it must outlive this value.
    init(_ entry: JSONEntry, in text: UnsafeBufferPointer<UInt8>) {
        let start = text.baseAddress.map { $0 + Int(entry.start) + 1 }
        bytes = UnsafeRawBufferPointer(start: start, count: entry.innerCount)
        hasEscapes = !entry.isCanonical
    }

    func isEqual(toUTF8 other: UnsafeRawBufferPointer) -> Bool {
        hasEscapes ? DecodedString(bytes).elementsEqual(other) : areEqual(bytes, other)
    }

    /// Compares the strings by their UTF-16 code units (RFC 8785 section 3.2.3).
    ///
    /// - Returns: a negative number if this string comes first, 0 if both are equal.
    func compare(with other: StringText) -> Int {
        if hasEscapes || other.hasEscapes { return compareDecoded(with: other) }
        let common = min(bytes.count, other.bytes.count)
        var offset = 0
        while offset < common {
            // Reading a whole word is safe, because padding follows a tape's text: see `JSONParser.padding`.
            let word = bytes.loadLittleEndianWord(at: offset)
            let difference = word ^ other.bytes.loadLittleEndianWord(at: offset)
            if difference != 0 {
                offset += difference.trailingZeroBitCount / 8
                guard offset < common else { break }
                return precedesInUTF16(bytes[offset], other.bytes[offset]) ? -1 : 1
            }
            offset += 8
        }
        return bytes.count - other.bytes.count
    }

    private func compareDecoded(with other: StringText) -> Int {
        let (left, right) = (DecodedString(bytes), DecodedString(other.bytes))
        if left.lexicographicallyPrecedes(right, by: precedesInUTF16) { return -1 }
        return left.elementsEqual(right) ? 0 : 1
    }

    /// The decoded string.
    var decoded: String {
        hasEscapes
            ? String(decoding: Array(DecodedString(bytes)), as: UTF8.self)
            : String(decoding: bytes, as: UTF8.self)
    }
}

extension UnsafeRawBufferPointer {
    /// Reads eight bytes, which may go beyond the end.
    @inline(__always)
    fileprivate func loadLittleEndianWord(at offset: Int) -> UInt64 {
        guard let baseAddress else { return 0 }
        return UInt64(littleEndian: (baseAddress + offset).loadUnaligned(as: UInt64.self))
    }
}

/// Compares the first differing bytes of two UTF-8 texts in the order of UTF-16.
///
/// UTF-8 sorts by code point. UTF-16 differs only in that characters beyond U+FFFF (0xF0 and up in UTF-8) are
/// surrogates, which come before U+E000 to U+FFFF (0xEE and 0xEF).
private func precedesInUTF16(_ left: UInt8, _ right: UInt8) -> Bool {
    guard left >= 0xEE, right >= 0xEE, (left >= 0xF0) != (right >= 0xF0) else { return left < right }
    return left >= 0xF0
}

@inline(__always)
private func areEqual(_ left: UnsafeRawBufferPointer, _ right: UnsafeRawBufferPointer) -> Bool {
    guard left.count == right.count else { return false }
    return switch left.count {
    case 8...: areEqual(left, right, by: UInt64.self)
    case 4...: areEqual(left, right, by: UInt32.self)
    default: left.elementsEqual(right)
    }
}

/// Compares texts of equal length a word at a time. The last word overlaps with the one before.
@inline(__always)
private func areEqual<Word: FixedWidthInteger & BitwiseCopyable>(
    _ left: UnsafeRawBufferPointer,
    _ right: UnsafeRawBufferPointer,
    by word: Word.Type
) -> Bool {
    let last = left.count - MemoryLayout<Word>.size
    var offset = 0
    while offset < last {
        guard isWordEqual(at: offset) else { return false }
        offset += MemoryLayout<Word>.size
    }
    return isWordEqual(at: last)

    func isWordEqual(at offset: Int) -> Bool {
        left.loadUnaligned(fromByteOffset: offset, as: word) == right.loadUnaligned(fromByteOffset: offset, as: word)
    }
}

/// Decodes a validated JSON string to UTF-8, a byte at a time and without allocation.
struct DecodedString: Sequence, IteratorProtocol {
    private let text: UnsafeRawBufferPointer
    private var position = 0
    /// The remaining bytes of a decoded escape, the next one lowest. None of them is zero.
    private var pending: UInt32 = 0

    /// - Parameter text: the text between the quotes, as the parser accepted it; it must outlive this value.
    init(_ text: UnsafeRawBufferPointer) {
        self.text = text
    }

    mutating func next() -> UInt8? {
        if pending != 0 {
            defer { pending >>= 8 }
            return UInt8(truncatingIfNeeded: pending)
        }
        guard position < text.count else { return nil }
        let byte = text[position]
        position += 1
        return byte == UInt8(ascii: "\\") ? decodeEscape() : byte
    }

    private mutating func decodeEscape() -> UInt8 {
        let byte = text[position]
        position += 1
        switch byte {
        case UInt8(ascii: "b"): return 0x08
        case UInt8(ascii: "f"): return 0x0C
        case UInt8(ascii: "n"): return 0x0A
        case UInt8(ascii: "r"): return 0x0D
        case UInt8(ascii: "t"): return 0x09
        case UInt8(ascii: "u"): return startScalar(decodeScalar())
        default: return byte
        }
    }

    /// Returns a scalar's first byte and leaves the others pending.
    private mutating func startScalar(_ scalar: UInt32) -> UInt8 {
        func continuation(_ shift: UInt32) -> UInt32 { 0x80 | (scalar >> shift) & 0x3F }
        switch scalar {
        case ..<0x80:
            return UInt8(truncatingIfNeeded: scalar)
        case ..<0x800:
            pending = continuation(0)
            return UInt8(truncatingIfNeeded: 0xC0 | scalar >> 6)
        case ..<0x10000:
            pending = continuation(6) | continuation(0) << 8
            return UInt8(truncatingIfNeeded: 0xE0 | scalar >> 12)
        default:
            pending = continuation(12) | continuation(6) << 8 | continuation(0) << 16
            return UInt8(truncatingIfNeeded: 0xF0 | scalar >> 18)
        }
    }

    private mutating func decodeScalar() -> UInt32 {
        let unit = decodeCodeUnit()
        guard (0xD800...0xDBFF).contains(unit) else { return unit }
        position += 2
        return 0x10000 + (unit - 0xD800) << 10 + (decodeCodeUnit() - 0xDC00)
    }

    private mutating func decodeCodeUnit() -> UInt32 {
        var unit: UInt32 = 0
        for offset in position..<position + 4 {
            unit = unit << 4 | (hexadecimalDigit(text[offset]) ?? 0)
        }
        position += 4
        return unit
    }
}

/// The value of a hexadecimal digit of either case.
func hexadecimalDigit(_ byte: UInt8) -> UInt32? {
    switch byte {
    case UInt8(ascii: "0")...UInt8(ascii: "9"): UInt32(byte - UInt8(ascii: "0"))
    case UInt8(ascii: "a")...UInt8(ascii: "f"): UInt32(byte - UInt8(ascii: "a") + 10)
    case UInt8(ascii: "A")...UInt8(ascii: "F"): UInt32(byte - UInt8(ascii: "A") + 10)
    default: nil
    }
}

extension [UInt8] {
    /// Appends a string in quotes, with only the escapes that RFC 8259 section 7 requires, in the form of RFC 8785
    /// section 3.2.2.2.
    package mutating func appendJSONString(_ string: String) {
        var string = string
        string.withUTF8 { appendJSONString(utf8: UnsafeRawBufferPointer($0)) }
    }

    /// Appends text in quotes, with only the required escapes.
    ///
    /// - Parameter utf8: well-formed UTF-8; it is not checked again.
    package mutating func appendJSONString(utf8: UnsafeRawBufferPointer) {
        append(UInt8(ascii: "\""))
        var plainStart = 0
        for index in utf8.indices where Self.needsEscape(utf8[index]) {
            append(contentsOf: UnsafeRawBufferPointer(rebasing: utf8[plainStart..<index]))
            appendJSONCharacter(utf8[index])
            plainStart = index + 1
        }
        append(contentsOf: UnsafeRawBufferPointer(rebasing: utf8[plainStart...]))
        append(UInt8(ascii: "\""))
    }

    /// Appends literal bytes, for the fixed parts of a message.
    package mutating func append(literal: StaticString) {
        append(contentsOf: UnsafeRawBufferPointer(start: literal.utf8Start, count: literal.utf8CodeUnitCount))
    }

    /// Appends one byte of a string, escaped if necessary.
    mutating func appendJSONCharacter(_ byte: UInt8) {
        switch byte {
        case UInt8(ascii: "\""): append(literal: "\\\"")
        case UInt8(ascii: "\\"): append(literal: "\\\\")
        case 0x08: append(literal: "\\b")
        case 0x09: append(literal: "\\t")
        case 0x0A: append(literal: "\\n")
        case 0x0C: append(literal: "\\f")
        case 0x0D: append(literal: "\\r")
        case ..<0x20: appendUnicodeEscape(byte)
        default: append(byte)
        }
    }

    private mutating func appendUnicodeEscape(_ byte: UInt8) {
        append(literal: "\\u00")
        append(byte < 0x10 ? UInt8(ascii: "0") : UInt8(ascii: "1"))
        let digit = byte & 0x0F
        append(digit < 10 ? UInt8(ascii: "0") + digit : UInt8(ascii: "a") + digit - 10)
    }

    private static func needsEscape(_ byte: UInt8) -> Bool {
        byte < 0x20 || byte == UInt8(ascii: "\"") || byte == UInt8(ascii: "\\")
    }
}
