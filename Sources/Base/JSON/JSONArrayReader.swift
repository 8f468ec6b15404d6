import Basics

/// Divides a file that holds a JSON array into the texts of its elements, in the memory of one piece and one element.
///
/// The reader checks the brackets and commas of the array. The caller parses the elements.
package struct JSONArrayReader: Sendable {
    /// What the next character may be.
    private enum Place {
        case beforeArray
        /// Behind `[`, where the array may end.
        case beforeFirst
        /// Behind a comma.
        case beforeNext
        case inElement
        case behindElement
        case behindArray
    }

    private static let maxElementBytes = JSONLimits.standard.bytes
    private static let maxCharacterBytes = 4

    private var decoder = TextDecoder()
    private var hasEnded = false
    /// The decoded text that is still needed, and the position of its first byte in the file.
    private var text: [UInt8] = []
    private var origin = JSONPosition.start
    /// The offsets in ``text`` of the latest element, and of the next byte to read.
    private var start = 0
    private var cursor = 0
    private var place = Place.beforeArray
    private var scan = ValueScan()

    package init() {}

    /// Adds the next piece of the file, in any encoding that `TextDecoder` knows.
    package mutating func append(_ piece: [UInt8], isLast: Bool) {
        let done = place == .inElement ? start : cursor
        origin = origin.advanced(over: text[..<done])
        text.removeFirst(done)
        (start, cursor) = (0, cursor - done)
        text += decoder.decode(piece)
        if isLast { text += decoder.finish() }
        hasEnded = isLast
    }

    /// Returns the text of the next element; nil if it takes another piece, or if the file has ended.
    package mutating func next() throws(JSONFileError) -> ArraySlice<UInt8>? {
        // Hold back the last bytes until more arrive, because an error message quotes a whole character.
        let end = hasEnded ? text.count : text.count - Self.maxCharacterBytes
        while place != .inElement, cursor < end { try readPunctuation() }
        if place == .inElement { return try readElement() }
        if hasEnded, place != .behindArray {
            throw error(place == .beforeArray ? "expected a JSON array" : "the array has no closing ']'", at: cursor)
        }
        return nil
    }

    /// Returns an error about the latest element: its syntax error if it has one, otherwise `message` at its start.
    package func errorInElement(_ message: String) -> JSONFileError {
        let position = origin.advanced(over: text[..<start])
        return JSONFileError(message, about: Array(text[start..<cursor]), at: position)
    }

    private mutating func readPunctuation() throws(JSONFileError) {
        let byte = text[cursor]
        switch (place, Unicode.Scalar(byte)) {
        case _ where byte.isJSONWhitespace: break
        case (.beforeArray, "["): place = .beforeFirst
        case (.beforeFirst, "]"), (.behindElement, "]"): place = .behindArray
        case (.behindElement, ","): place = .beforeNext
        case (.beforeNext, "]"), (.beforeNext, ","):
            throw error("unexpected '\(Unicode.Scalar(byte))', expected a value; \(JSONError.extraComma)", at: cursor)
        case (.beforeFirst, ","), (.beforeFirst, "}"), (.beforeNext, "}"): throw unexpected(.value)
        case (.beforeFirst, _), (.beforeNext, _):
            (place, start, scan) = (.inElement, cursor, ValueScan())
            return
        case (.beforeArray, _): throw unexpected(.array)
        case (.behindElement, _): throw unexpected(.commaOrArrayEnd)
        case (.behindArray, _): throw unexpected(.end)
        case (.inElement, _): preconditionFailure("an element is read as a whole")
        }
        cursor += 1
    }

    private mutating func readElement() throws(JSONFileError) -> ArraySlice<UInt8>? {
        let end = scan.end(in: text, from: cursor)
        cursor = end ?? text.count
        guard cursor - start <= Self.maxElementBytes else {
            throw errorInElement("the value is longer than \(Self.maxElementBytes) bytes")
        }
        guard end != nil || hasEnded else { return nil }
        place = .behindElement
        return text[start..<cursor]
    }

    private func unexpected(_ expected: JSONError.Expectation) -> JSONFileError {
        error(JSONError.unexpectedByte(text[cursor], expected: expected, offset: cursor).message(in: text), at: cursor)
    }

    private func error(_ message: String, at offset: Int) -> JSONFileError {
        JSONFileError(message, at: origin.advanced(over: text[..<offset]))
    }
}

/// Finds the end of a JSON value without checking its syntax.
private struct ValueScan {
    private var depth = 0
    private var isInString = false
    private var isEscaped = false

    /// Returns the offset behind the value, or nil if it goes on in the next piece.
    mutating func end(in text: [UInt8], from start: Int) -> Int? {
        for offset in start..<text.count {
            let byte = text[offset]
            if isInString {
                if isEscaped || byte == UInt8(ascii: "\\") {
                    isEscaped.toggle()
                } else if byte == UInt8(ascii: "\"") {
                    isInString = false
                }
                continue
            }
            switch Unicode.Scalar(byte) {
            case "\"": isInString = true
            case "[", "{": depth += 1
            case "]", "}":
                guard depth > 1 else { return depth == 1 ? offset + 1 : offset }
                depth -= 1
            default: if depth == 0, byte == UInt8(ascii: ",") || byte.isJSONWhitespace { return offset }
            }
        }
        return nil
    }
}

extension UInt8 {
    /// Whether the character may separate JSON tokens.
    var isJSONWhitespace: Bool {
        self == UInt8(ascii: " ") || self == UInt8(ascii: "\n") || self == UInt8(ascii: "\r")
            || self == UInt8(ascii: "\t")
    }
}
