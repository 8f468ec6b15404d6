/// Parses JSON text in a single pass: RFC 8259 with the restrictions of I-JSON (RFC 7493).
///
/// Zero bytes follow the text. They are invalid in JSON, so every scan stops there and need not check for the end.
struct JSONParser: ~Copyable {
    /// The number of zero bytes behind the text: the scan of strings reads words of eight bytes.
    static let padding = 8

    let text: UnsafeBufferPointer<UInt8>
    let count: Int
    let limits: JSONLimits
    /// The result. The tape takes it back, because the list may have moved while it grew.
    var entries: JSONEntries
    private(set) var position = 0

    /// Creates a parser of the text in a tape's memory.
    init(_ memory: JSONTapeMemory, limits: JSONLimits) {
        text = UnsafeBufferPointer(memory.text)
        count = text.count - Self.padding
        entries = memory.entries
        self.limits = limits
    }

    /// Parses the text into ``entries``.
    mutating func parseDocument() throws(JSONError) {
        if count >= 3, text[0] == 0xEF, text[1] == 0xBB, text[2] == 0xBF { throw .byteOrderMark }
        skipWhitespace()
        try parseValue(depth: 0, expected: .value)
        skipWhitespace()
        if position != count { throw .trailingBytes(offset: position) }
    }

    private mutating func parseValue(depth: Int, expected: JSONError.Expectation) throws(JSONError) {
        switch text[position] {
        case UInt8(ascii: "\""): try parseString()
        case UInt8(ascii: "-"), UInt8(ascii: "0")...UInt8(ascii: "9"): try parseNumber()
        case UInt8(ascii: "{"): try parseObject(depth: depth + 1)
        case UInt8(ascii: "["): try parseArray(depth: depth + 1)
        case UInt8(ascii: "t"): try parseLiteral("true", kind: .bool)
        case UInt8(ascii: "f"): try parseLiteral("false", kind: .bool)
        case UInt8(ascii: "n"): try parseLiteral("null", kind: .null)
        default: throw unexpected(at: position, expected: expected)
        }
    }

    private mutating func parseObject(depth: Int) throws(JSONError) {
        let object = try open(.object, depth: depth)
        if text[position] == UInt8(ascii: "}") { return close(object) }
        var memberCount = 0
        while true {
            guard text[position] == UInt8(ascii: "\"") else {
                throw unexpected(at: position, expected: memberCount == 0 ? .keyOrObjectEnd : .key)
            }
            try parseString()
            skipWhitespace()
            guard text[position] == UInt8(ascii: ":") else { throw unexpected(at: position, expected: .colon) }
            skipByteAndWhitespace()
            try parseValue(depth: depth, expected: .value)
            memberCount += 1
            skipWhitespace()
            guard text[position] == UInt8(ascii: ",") else { break }
            skipByteAndWhitespace()
        }
        guard text[position] == UInt8(ascii: "}") else { throw unexpected(at: position, expected: .commaOrObjectEnd) }
        close(object)
        if !limits.allowsDuplicateKeys { try KeyOrder.sort(memberCount, keysOf: object, in: entries, text) }
    }

    private mutating func parseArray(depth: Int) throws(JSONError) {
        let array = try open(.array, depth: depth)
        if text[position] == UInt8(ascii: "]") { return close(array) }
        var expectedElement = JSONError.Expectation.valueOrArrayEnd
        while true {
            try parseValue(depth: depth, expected: expectedElement)
            skipWhitespace()
            guard text[position] == UInt8(ascii: ",") else { break }
            skipByteAndWhitespace()
            expectedElement = .value
        }
        guard text[position] == UInt8(ascii: "]") else { throw unexpected(at: position, expected: .commaOrArrayEnd) }
        close(array)
    }

    private mutating func parseLiteral(_ literal: StaticString, kind: JSONKind) throws(JSONError) {
        let start = position
        for index in 0..<literal.utf8CodeUnitCount where text[start + index] != literal.utf8Start[index] {
            throw unexpected(at: start + index, expected: .literal)
        }
        try append(kind, from: start, to: start + literal.utf8CodeUnitCount)
    }

    /// Appends the entry of a value or key, and skips its text.
    mutating func append(
        _ kind: JSONKind,
        from start: Int,
        to end: Int,
        isCanonical: Bool = true
    ) throws(JSONError) {
        let index = UInt32(truncatingIfNeeded: entries.count)
        guard entries.count < limits.entries else {
            throw .tooManyEntries(limit: limits.entries, offset: start)
        }
        entries.append(
            JSONEntry(
                start: UInt32(truncatingIfNeeded: start),
                end: UInt32(truncatingIfNeeded: end),
                index: index,
                next: index &+ 1,
                nextKey: 0,
                kind: kind,
                isCanonical: isCanonical
            )
        )
        position = end
    }

    /// Appends the entry of an array or object, and moves to the first value or key in it.
    private mutating func open(_ kind: JSONKind, depth: Int) throws(JSONError) -> Int {
        guard depth <= limits.depth else { throw .tooDeep(limit: limits.depth, offset: position) }
        let index = entries.count
        try append(kind, from: position, to: position + 1, isCanonical: false)
        skipWhitespace()
        return index
    }

    /// Completes the entry of an array or object at its closing bracket, and skips the bracket.
    private mutating func close(_ index: Int) {
        position += 1
        entries[index].end = UInt32(truncatingIfNeeded: position)
        entries[index].next = UInt32(truncatingIfNeeded: entries.count)
    }

    @inline(__always)
    private mutating func skipByteAndWhitespace() {
        position += 1
        skipWhitespace()
    }

    @inline(__always)
    private mutating func skipWhitespace() {
        while text[position] <= UInt8(ascii: " ") {
            switch text[position] {
            case UInt8(ascii: " "), UInt8(ascii: "\n"), UInt8(ascii: "\r"), UInt8(ascii: "\t"): position += 1
            default: return
            }
        }
    }

    /// Returns the error for an unexpected byte, or for the end of the text.
    func unexpected(at offset: Int, expected: JSONError.Expectation) -> JSONError {
        offset == count
            ? .unexpectedEnd(expected: expected, offset: offset)
            : .unexpectedByte(text[offset], expected: expected, offset: offset)
    }
}

extension JSONParser {
    /// Parses a number (RFC 8259 section 6). Its value is computed on demand.
    mutating func parseNumber() throws(JSONError) {
        let start = position
        var cursor = start
        var isCanonical = true
        if text[cursor] == UInt8(ascii: "-") {
            cursor += 1
            isCanonical = text[cursor] != UInt8(ascii: "0")
        }
        if text[cursor] == UInt8(ascii: "0") {
            cursor += 1
            if isDigit(text[cursor]) { throw .leadingZero(offset: cursor - 1) }
        } else {
            cursor = try skipDigits(from: cursor)
        }
        let integerEnd = cursor
        if text[cursor] == UInt8(ascii: ".") {
            cursor = try skipDigits(from: cursor + 1)
        }
        if text[cursor] | 0x20 == UInt8(ascii: "e") {
            cursor += 1
            if text[cursor] == UInt8(ascii: "+") || text[cursor] == UInt8(ascii: "-") { cursor += 1 }
            cursor = try skipDigits(from: cursor)
        }
        isCanonical = isCanonical && cursor == integerEnd && cursor - start <= 15
        try append(.number, from: start, to: cursor, isCanonical: isCanonical)
    }

    /// Returns the offset behind one or more digits.
    private func skipDigits(from start: Int) throws(JSONError) -> Int {
        var cursor = start
        while isDigit(text[cursor]) { cursor += 1 }
        guard cursor > start else { throw unexpected(at: cursor, expected: .digit) }
        return cursor
    }

    @inline(__always)
    private func isDigit(_ byte: UInt8) -> Bool {
        byte &- UInt8(ascii: "0") < 10
    }
}
