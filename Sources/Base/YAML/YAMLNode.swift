// `YAMLNode.parse` reads a document into a tree, or throws a YAMLError with line and column.
//
//     YAMLCharacterCheck   decodes the text and checks its characters
//     YAMLParser   walks over it with a YAMLCursor; its extensions hold the grammar
//     YAMLNode     the resulting tree; a YAMLScalar keeps its text, and resolves its type on demand

/// A value of a document and its position.
package struct YAMLNode: Equatable, Sendable {
    /// The beginning of the value; for an empty value, where it would begin.
    package var position: YAMLPosition
    package var content: Content

    package enum Content: Equatable, Sendable {
        case scalar(YAMLScalar)
        case sequence([YAMLNode])
        /// The entries in order, without duplicate keys.
        case mapping([YAMLEntry])
    }

    package init(_ content: Content, at position: YAMLPosition) {
        self.position = position
        self.content = content
    }

    /// The kind of value in words, for error messages: "a mapping", "a list".
    package var kind: String {
        switch content {
        case .scalar(let scalar): scalar.kind
        case .sequence: "a list"
        case .mapping: "a mapping"
        }
    }

    /// Returns an omitted value, as after `key:` at the end of a line.
    static func empty(at position: YAMLPosition) -> YAMLNode {
        YAMLNode(.scalar(YAMLScalar("", style: .plain)), at: position)
    }
}

/// One key of a mapping and its value.
package struct YAMLEntry: Equatable, Sendable {
    /// The text of the key. Keys have no type: `1` and `"1"` are the same key.
    package var key: String
    package var keyPosition: YAMLPosition
    package var value: YAMLNode

    package init(key: String, keyPosition: YAMLPosition, value: YAMLNode) {
        self.key = key
        self.keyPosition = keyPosition
        self.value = value
    }
}

extension YAMLNode {
    /// Parses a document.
    ///
    /// The parser accepts a strict subset of YAML 1.2.2: block and flow collections, plain, quoted and block scalars,
    /// anchors and aliases of values, comments, `---` and `...` around the document, and all of JSON. It also knows the
    /// merge key of YAML 1.1. It refuses tags, complex keys, directives and further documents, and names the feature in its
    /// error. An empty document is an empty plain scalar.
    ///
    /// - Parameters:
    ///   - bytes: the text in any form that `TextDecoder` knows.
    ///   - allowingPlaceholders: reads `{word}` as text, as in `{http: GET /{key}}`, where YAML demands quotes.
    /// - Throws: the first error in the document.
    package static func parse(
        _ bytes: Span<UInt8>,
        limits: YAMLLimits = YAMLLimits(),
        allowingPlaceholders: Bool = false
    ) throws(YAMLError) -> YAMLNode {
        let source = try YAMLCharacterCheck.validated(bytes, limits: limits)
        var parser = YAMLParser(source, limits: limits)
        parser.allowsPlaceholders = allowingPlaceholders
        return try parser.document()
    }

    /// Parses a document; see ``parse(_:limits:allowingPlaceholders:)``.
    package static func parse(_ text: String, limits: YAMLLimits = YAMLLimits()) throws(YAMLError) -> YAMLNode {
        let bytes = Array(text.utf8)
        return try parse(bytes.span, limits: limits)
    }
}

/// A scalar: its decoded text and its notation.
package struct YAMLScalar: Hashable, Sendable {
    package var text: String
    package var style: Style

    /// The notation of a scalar. All but plain scalars are strings.
    package enum Style: Sendable {
        case plain, singleQuoted, doubleQuoted, literal, folded
    }

    package init(_ text: String, style: Style) {
        self.text = text
        self.style = style
    }

    package enum Value: Equatable, Sendable {
        case null
        case boolean(Bool)
        case integer(Int)
        case float(Double)
        case string(String)
        /// A number beyond the range of 64-bit integers and finite doubles.
        case outOfRange
    }

    /// The kind of value in words, for error messages: "an integer".
    package var kind: String {
        switch resolved {
        case .null: "empty"
        case .boolean: "a boolean"
        case .integer: "an integer"
        case .float: "a number"
        case .string: "a string"
        case .outOfRange: "a number out of range"
        }
    }
}

extension YAMLScalar {
    /// The value under the core schema (YAML 1.2.2, section 10.3.2).
    ///
    /// With one exception: an integer with a leading zero, such as `012`, stays a string, because many parsers read it
    /// as octal. ``ambiguity`` describes the problem.
    package var resolved: Value {
        guard style == .plain else { return .string(text) }
        switch text {
        case "", "~", "null", "Null", "NULL": return .null
        case "true", "True", "TRUE": return .boolean(true)
        case "false", "False", "FALSE": return .boolean(false)
        case ".inf", ".Inf", ".INF", "+.inf", "+.Inf", "+.INF": return .float(.infinity)
        case "-.inf", "-.Inf", "-.INF": return .float(-.infinity)
        case ".nan", ".NaN", ".NAN": return .float(.nan)
        default: return number ?? .string(text)
        }
    }

    /// Why a parser for YAML 1.1 would read another value; nil if it would not.
    package var ambiguity: String? {
        guard style == .plain else { return nil }
        switch text.lowercased() {
        case "yes", "no", "on", "off", "y", "n": return "'\(text)' is a string in YAML 1.2; write true or false"
        default: break
        }
        let digits = unsigned
        guard let first = digits.first, first.isDigit else { return nil }
        if digits.allSatisfy({ $0.isDigit || $0 == UInt8(ascii: ":") }), digits.contains(UInt8(ascii: ":")) {
            return "'\(text)' is a base-60 number in YAML 1.1"
        }
        if digits.allSatisfy({ $0.isDigit || $0 == UInt8(ascii: "_") }), digits.contains(UInt8(ascii: "_")) {
            return "'\(text)' has underscores, which YAML 1.2 does not know in numbers"
        }
        if digits.count > 1, first == UInt8(ascii: "0"), digits.allSatisfy(\.isDigit) {
            return "'\(text)' is octal to some readers and decimal to others; write it without the leading zero"
        }
        return nil
    }

    /// Whether the scalar is a number that YAML 1.1 reads as a string, such as `1e3` or `0o17`. Libraries for that version
    /// drop the quotes around it.
    package var isNumberOnlySinceYAML12: Bool {
        guard style == .plain, number != nil, !text.hasPrefix("0x") else { return false }
        return text.hasPrefix("0o") || text.lowercased().contains("e") && !text.contains(".")
    }

    private var number: Value? {
        if text.hasPrefix("0x") { return prefixed(radix: 16) }
        if text.hasPrefix("0o") { return prefixed(radix: 8) }
        let digits = unsigned
        if !digits.isEmpty, digits.allSatisfy(\.isDigit) {
            if digits.count > 1, digits.first == UInt8(ascii: "0") { return nil }
            return Int(text).map(Value.integer) ?? .outOfRange
        }
        guard Self.isDecimalFraction(digits), let value = Double(text) else { return nil }
        return value.isFinite ? .float(value) : .outOfRange
    }

    private var unsigned: Substring.UTF8View {
        let hasSign = text.hasPrefix("+") || text.hasPrefix("-")
        return text.dropFirst(hasSign ? 1 : 0).utf8
    }

    private func prefixed(radix: Int) -> Value? {
        let digits = text.dropFirst(2)
        let areDigits = digits.utf8.allSatisfy { byte in byte.digitValue.map { $0 < radix } ?? false }
        guard !digits.isEmpty, areDigits else { return nil }
        return Int(digits, radix: radix).map(Value.integer) ?? .outOfRange
    }

    /// `( "." [0-9]+ | [0-9]+ ( "." [0-9]* )? ) ( [eE] [-+]? [0-9]+ )?`, the core schema's pattern without the sign.
    private static func isDecimalFraction(_ text: Substring.UTF8View) -> Bool {
        var rest = text[...]
        let whole = rest.dropDigits()
        var fraction = 0
        if rest.first == UInt8(ascii: ".") {
            rest.removeFirst()
            fraction = rest.dropDigits()
        }
        guard whole + fraction > 0 else { return false }
        guard let exponent = rest.first else { return true }
        guard exponent | 0x20 == UInt8(ascii: "e") else { return false }
        rest.removeFirst()
        if rest.first == UInt8(ascii: "+") || rest.first == UInt8(ascii: "-") { rest.removeFirst() }
        return rest.dropDigits() > 0 && rest.isEmpty
    }
}

extension Substring.UTF8View {
    /// Removes the digits at the front and returns how many there were.
    fileprivate mutating func dropDigits() -> Int {
        let digits = prefix(while: \.isDigit).count
        self = dropFirst(digits)
        return digits
    }
}
