/// Finds a member of a JSON object without parsing the whole text, which may be cut off at its end.
package enum JSONPeek {
    /// Returns the string value of a top-level member, without its quotes.
    ///
    /// Returns nil if the text is not an object, if the member is missing or not a string, or if the string has escapes.
    /// If several members have the name, the first one counts.
    package static func string(_ name: StaticString, in text: UnsafeRawBufferPointer) -> UnsafeRawBufferPointer? {
        member(name, in: text)?.string
    }

    /// Returns the text of a top-level member's value; nil if the text is no object, or if the value is missing or cut
    /// off.
    package static func value(_ name: StaticString, in text: UnsafeRawBufferPointer) -> UnsafeRawBufferPointer? {
        member(name, in: text)?.value
    }

    /// Walks over the top-level members of an object.
    package struct Members {
        private var scanner: PeekScanner
        private var isFirst = true

        package init(of text: UnsafeRawBufferPointer) {
            scanner = PeekScanner(text)
        }

        /// Moves to the next member and returns its name; nil at the end of the object or of the text.
        package mutating func next() -> UnsafeRawBufferPointer? {
            guard isFirst || scanner.skipValue(), scanner.take(isFirst ? UInt8(ascii: "{") : UInt8(ascii: ",")) else {
                return nil
            }
            isFirst = false
            guard let name = scanner.string(), scanner.take(UInt8(ascii: ":")) else { return nil }
            return name
        }

        /// The member's value if it is a string without escapes, without its quotes.
        package var string: UnsafeRawBufferPointer? {
            var scanner = scanner
            guard let value = scanner.string(), !value.contains(UInt8(ascii: "\\")) else { return nil }
            return value
        }

        /// The text of the member's value; nil if it is cut off.
        package var value: UnsafeRawBufferPointer? {
            var scanner = scanner
            return scanner.value()
        }

        /// The members of the member's value; none unless it is an object.
        package var inner: Members {
            var inner = self
            inner.isFirst = true
            return inner
        }
    }

    private static func member(_ name: StaticString, in text: UnsafeRawBufferPointer) -> Members? {
        let name = UnsafeBufferPointer(start: name.utf8Start, count: name.utf8CodeUnitCount)
        var members = Members(of: text)
        while let key = members.next() {
            if key.elementsEqual(name) { return members }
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
