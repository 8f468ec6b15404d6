/// Finds a member of a JSON object without parsing the whole text, which may be cut off at its end.
package enum JSONPeek {
    /// Returns the string value of a top-level member, without its quotes.
    ///
    /// Returns nil if the text is not an object, if the member is missing or not a string, or if the string has escapes.
    /// If several members have the name, the first one counts.
    package static func string(_ name: StaticString, in text: UnsafeRawBufferPointer) -> UnsafeRawBufferPointer? {
        guard var scanner = scanner(at: name, in: text), let value = scanner.string(),
            !value.contains(UInt8(ascii: "\\"))
        else { return nil }
        return value
    }

    /// Returns the text of a top-level member's value; nil if the text is no object, or if the value is missing or cut
    /// off.
    package static func value(_ name: StaticString, in text: UnsafeRawBufferPointer) -> UnsafeRawBufferPointer? {
        guard var scanner = scanner(at: name, in: text) else { return nil }
        return scanner.value()
    }

    /// Returns a scanner before the value of a top-level member.
    private static func scanner(at name: StaticString, in text: UnsafeRawBufferPointer) -> PeekScanner? {
        var scanner = PeekScanner(text)
        guard scanner.take(UInt8(ascii: "{")) else { return nil }
        while let key = scanner.string(), scanner.take(UInt8(ascii: ":")) {
            if key.elementsEqual(UnsafeBufferPointer(start: name.utf8Start, count: name.utf8CodeUnitCount)) {
                return scanner
            }
            guard scanner.skipValue(), scanner.take(UInt8(ascii: ",")) else { return nil }
        }
        return nil
    }
}

/// Walks over JSON tokens without checking more than it needs.
private struct PeekScanner {
    private let text: UnsafeRawBufferPointer
    private var position = 0

    init(_ text: UnsafeRawBufferPointer) {
        self.text = text
    }

    /// Consumes white space and one expected byte; false if another byte follows.
    mutating func take(_ byte: UInt8) -> Bool {
        skipSpace()
        guard position < text.count, text[position] == byte else { return false }
        position += 1
        return true
    }

    /// Consumes a string and returns its content; nil if something else follows, or if the string is cut off.
    mutating func string() -> UnsafeRawBufferPointer? {
        guard take(UInt8(ascii: "\"")) else { return nil }
        let start = position
        while position < text.count {
            switch text[position] {
            case UInt8(ascii: "\""):
                position += 1
                return UnsafeRawBufferPointer(rebasing: text[start..<(position - 1)])
            case UInt8(ascii: "\\"): position += 2
            default: position += 1
            }
        }
        return nil
    }

    /// Consumes a value and returns its text; nil if it is cut off.
    mutating func value() -> UnsafeRawBufferPointer? {
        skipSpace()
        let start = position
        return skipValue() ? UnsafeRawBufferPointer(rebasing: text[start..<position]) : nil
    }

    /// Consumes a value; false if it is cut off.
    mutating func skipValue() -> Bool {
        skipSpace()
        var depth = 0
        while position < text.count {
            switch text[position] {
            case UInt8(ascii: "\""):
                guard string() != nil else { return false }
                if depth == 0 { return true }
                continue
            case UInt8(ascii: "{"), UInt8(ascii: "["): depth += 1
            case UInt8(ascii: "}"), UInt8(ascii: "]"):
                // The end of the object around a number or a literal is not part of the value.
                if depth == 0 { return true }
                depth -= 1
                if depth == 0 {
                    position += 1
                    return true
                }
            case UInt8(ascii: ",") where depth == 0: return true
            default: break
            }
            position += 1
        }
        return false
    }

    private mutating func skipSpace() {
        while position < text.count {
            switch text[position] {
            case 0x20, 0x09, 0x0A, 0x0D: position += 1
            default: return
            }
        }
    }
}
