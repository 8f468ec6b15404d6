import Basics

/// Why a text is refused, and at which byte.
package enum JSONError: Error, Sendable, Equatable {
    /// The text ends too early.
    case unexpectedEnd(expected: Expectation, offset: Int)
    case unexpectedByte(UInt8, expected: Expectation, offset: Int)
    /// There is text behind the value.
    case trailingBytes(offset: Int)
    /// The text begins with a byte order mark (RFC 8259 section 8.1).
    case byteOrderMark
    /// A string holds bytes that are not well-formed UTF-8.
    case invalidUTF8(offset: Int)
    /// A string holds a control character that is not escaped.
    case controlCharacter(UInt8, offset: Int)
    /// A `\u` escape is half of a surrogate pair (RFC 7493 section 2.1).
    case loneSurrogate(offset: Int)
    case leadingZero(offset: Int)
    /// An object has a key twice, after decoding escapes (RFC 7493 section 2.3).
    case duplicateKey(String, offset: Int)
    /// A number is beyond the range of a double, so it has no canonical form (RFC 8785 section 3.2.2.3).
    case numberOutOfRange(offset: Int)
    /// The text is longer than `JSONLimits.bytes`.
    case tooManyBytes(count: Int, limit: Int)
    /// Arrays and objects are nested deeper than `JSONLimits.depth`.
    case tooDeep(limit: Int, offset: Int)
    /// The text has more values and keys than `JSONLimits.entries`.
    case tooManyEntries(limit: Int, offset: Int)

    package enum Expectation: String, Sendable {
        case array = "a JSON array"
        case end = "the end"
        case value = "a value"
        case valueOrArrayEnd = "a value or ']'"
        case key = "a key in double quotes"
        case keyOrObjectEnd = "a key in double quotes or '}'"
        case colon = "':'"
        case commaOrArrayEnd = "',' or ']'"
        case commaOrObjectEnd = "',' or '}'"
        case digit = "a digit"
        case literal = "true, false or null"
        case escape = "one of \" \\ / b f n r t u after the backslash"
        case hexadecimalDigit = "a hexadecimal digit"
        case stringEnd = "a closing double quote"
    }

    /// The offset in bytes of the first byte that is wrong.
    package var offset: Int {
        switch self {
        case .byteOrderMark: 0
        case .tooManyBytes(_, let limit): limit
        case .unexpectedEnd(_, let offset), .unexpectedByte(_, _, let offset), .trailingBytes(let offset),
            .invalidUTF8(let offset), .controlCharacter(_, let offset), .loneSurrogate(let offset),
            .leadingZero(let offset), .duplicateKey(_, let offset), .numberOutOfRange(let offset),
            .tooDeep(_, let offset), .tooManyEntries(_, let offset):
            offset
        }
    }
}

extension JSONError: CustomStringConvertible {
    /// What is wrong, what was expected, and the offset in bytes.
    package var description: String {
        describe(at: "byte \(offset)")
    }

    /// What is wrong and what was expected, with line and column instead of an offset.
    ///
    /// - Parameter text: the bytes whose parsing failed.
    package func description(in text: [UInt8]) -> String {
        describe(at: JSONPosition.start.advanced(over: text.prefix(offset)).description) + advice(in: text)
    }

    /// Returns the same as ``description(in:)``, without the position.
    func message(in text: [UInt8]) -> String { problem + advice(in: text) }

    static let extraComma = "remove the comma before it"

    /// Returns a semicolon and the likely cause, for the mistakes that people make by hand; otherwise nothing.
    private func advice(in text: [UInt8]) -> String {
        switch self {
        case .unexpectedByte(_, .escape, _): "; write a backslash itself as \\\\"
        case .unexpectedByte, .trailingBytes: Self.cause(at: offset, in: text).map { "; \($0)" } ?? ""
        case .controlCharacter(UInt8(ascii: "\n"), _): "; is a closing quote missing?"
        case .invalidUTF8: "; save the text as UTF-8"
        default: ""
        }
    }

    private static func cause(at offset: Int, in text: [UInt8]) -> String? {
        let rest = text.dropFirst(offset)
        if let lookalike = Lookalike(startOf: rest) { return "this is \(lookalike), \(lookalike.advice)" }
        if ["//", "/*", "#"].contains(where: { rest.starts(with: $0.utf8) }) { return "JSON has no comments" }
        let previous = text.prefix(offset).last { !$0.isJSONWhitespace }
        switch (Unicode.Scalar(previous ?? 0), Unicode.Scalar(rest.first ?? 0)) {
        case (_, "'"): return "JSON needs double quotes"
        case (",", "]"), (",", "}"), (",", ","): return extraComma
        case ("\"", "a"..."z"), ("\"", "A"..."Z"): return "is a quote missing earlier on the line?"
        default: return nil
        }
    }

    private func describe(at place: String) -> String {
        if case .tooManyBytes = self { problem } else { "\(problem) at \(place)" }
    }

    private var problem: String {
        switch self {
        case .unexpectedEnd(let expected, _): "the JSON text ends too early, expected \(expected.rawValue)"
        case .unexpectedByte(let byte, let expected, _):
            "unexpected \(Self.name(of: byte)), expected \(expected.rawValue)"
        case .trailingBytes: "unexpected text after the JSON value, expected the end"
        case .byteOrderMark: "the JSON text begins with a byte order mark, expected none"
        case .invalidUTF8: "invalid UTF-8 in a string, expected well-formed UTF-8"
        case .controlCharacter(let byte, _):
            "control character \(Self.name(of: byte)) in a string, expected an escape"
        case .loneSurrogate: "half a surrogate pair in a string, expected both halves"
        case .leadingZero: "a number begins with 0, expected no leading zero"
        case .duplicateKey(let key, _): "duplicate key \"\(key)\", expected each key once"
        case .numberOutOfRange: "a number is too large, expected the range of a 64-bit floating-point number"
        case .tooManyBytes(let count, let limit): "the JSON text has \(count) bytes, expected at most \(limit)"
        case .tooDeep(let limit, _): "arrays and objects nested deeper than \(limit) levels"
        case .tooManyEntries(let limit, _): "more than \(limit) values and keys"
        }
    }

    private static func name(of byte: UInt8) -> String {
        guard (0x21...0x7E).contains(byte) else {
            return "byte 0x" + (byte < 0x10 ? "0" : "") + String(byte, radix: 16, uppercase: true)
        }
        return "'\(Character(UnicodeScalar(byte)))'"
    }
}
