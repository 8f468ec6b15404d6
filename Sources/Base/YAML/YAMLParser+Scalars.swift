/// Plain scalars (YAML 1.2.2, chapter 7.3.3), which have no quotes. Libraries fold long ones into several lines.
extension YAMLParser {
    /// Parses a plain or quoted scalar outside brackets, and skips the blanks behind it.
    mutating func scalar(inside parent: Int) throws(YAMLError) -> YAMLScalar {
        let scalar: YAMLScalar
        switch cursor.byte {
        case UInt8(ascii: "\""): scalar = try doubleQuoted(inside: parent)
        case UInt8(ascii: "'"): scalar = try singleQuoted(inside: parent)
        default: return try plain(inside: parent)
        }
        let isAdjacentColon = cursor.byte == UInt8(ascii: ":") && !cursor.isSeparator(ahead: 1)
        if isAdjacentColon { throw error("a space is expected after ':'") }
        cursor.skip(while: \.isBlank)
        return scalar
    }

    /// - Parameter parent: the indentation that further lines must exceed, nil inside brackets.
    mutating func plain(inside parent: Int?) throws(YAMLError) -> YAMLScalar {
        let inFlow = parent == nil
        if placeholderLength == nil, let problem = problemWithFirstCharacter(inFlow: inFlow) { throw error(problem) }
        var text = plainLine(inFlow: inFlow)
        // Inside brackets, a comment in the style of JavaScript would swallow the next item.
        if inFlow, text.hasPrefix("//") || text.hasPrefix("/*") { return YAMLScalar(text, style: .plain) }
        while let line = continuation(inside: parent) { text += line }
        return YAMLScalar(text, style: .plain)
    }

    /// Parses the next line of a plain scalar, and returns it behind its folded line breaks; nil if the scalar ends here.
    private mutating func continuation(inside parent: Int?) -> String? {
        let end = cursor
        var (breaks, indent) = (0, 0)
        while cursor.byte == .lineFeed {
            cursor.advance()
            breaks += 1
            indent = cursor.skip { $0 == .space }
        }
        if breaks > 0, indent > parent ?? -1, !cursor.isAtDocumentMarker, cursor.byte != .tab {
            let line = plainLine(inFlow: parent == nil)
            // A line with a key is more likely indented wrongly, or lacks a comma; the caller reports that.
            if !line.isEmpty, cursor.byte != UInt8(ascii: ":") {
                return (breaks == 1 ? " " : String(repeating: "\n", count: breaks - 1)) + line
            }
        }
        cursor = end
        return nil
    }

    private mutating func plainLine(inFlow: Bool) -> String {
        let start = cursor.offset
        var end = start
        while let byte = cursor.byte, placeholderLength != nil || !endsPlain(byte, inFlow: inFlow) {
            for _ in 0..<(placeholderLength ?? 1) { cursor.advance() }
            if !byte.isBlank { end = cursor.offset }
        }
        return cursor.text(start..<end)
    }

    /// The length of the `{word}` at the cursor; nil if there is none, or none is allowed.
    var placeholderLength: Int? { placeholderLength(ahead: 0) }

    private func placeholderLength(ahead distance: Int) -> Int? {
        guard allowsPlaceholders, cursor.byte(ahead: distance) == UInt8(ascii: "{") else { return nil }
        let word = cursor.rest.dropFirst(distance + 1).prefix { byte in
            (UInt8(ascii: "a")...UInt8(ascii: "z")).contains(byte) || byte.isDigit || "._".utf8.contains(byte)
        }
        let isClosed = cursor.byte(ahead: distance + word.count + 1) == UInt8(ascii: "}")
        return isClosed && !word.isEmpty ? word.count + 2 : nil
    }

    private func endsPlain(_ byte: UInt8, inFlow: Bool) -> Bool {
        switch byte {
        case .lineFeed: true
        case UInt8(ascii: ":"): isSeparator(ahead: 1, inFlow: inFlow)
        case UInt8(ascii: "#"): cursor.isAfterBlank
        default: inFlow && byte.isFlowIndicator
        }
    }

    private func isSeparator(ahead distance: Int, inFlow: Bool) -> Bool {
        if placeholderLength(ahead: distance) != nil { return false }
        return cursor.isSeparator(ahead: distance) || inFlow && cursor.byte(ahead: distance)?.isFlowIndicator == true
    }

    /// Returns why no plain scalar can begin with the character at the cursor; nil if one can.
    private func problemWithFirstCharacter(inFlow: Bool) -> String? {
        guard let byte = cursor.byte else { return "a value is expected before the end of the document" }
        switch byte {
        case UInt8(ascii: "&"):
            return
                "& begins a YAML anchor, which is not allowed here; "
                + "put the anchor after a key or a dash, or quote a value that begins with &"
        case UInt8(ascii: "*"): return "an alias (*) cannot be a key; quote a value that begins with *"
        case UInt8(ascii: "!"): return "tags (!) are not supported; quote a value that begins with !"
        case UInt8(ascii: "%"): return "% is for directives, which are not supported; quote a value that begins with it"
        case UInt8(ascii: "@"), UInt8(ascii: "`"): return "@ and ` are reserved; quote a value that begins with them"
        case UInt8(ascii: "|"), UInt8(ascii: ">"): return "block scalars (| and >) are not allowed inside brackets"
        case UInt8(ascii: "#"): return "a comment (#) needs a space before it; quote a value that begins with #"
        case UInt8(ascii: ","), UInt8(ascii: "]"), UInt8(ascii: "}"), UInt8(ascii: "["), UInt8(ascii: "{"):
            return "unexpected '\(Unicode.Scalar(byte))'; a value is expected"
        case UInt8(ascii: "?") where isSeparator(ahead: 1, inFlow: inFlow): return "complex keys (?) are not supported"
        case UInt8(ascii: ":") where isSeparator(ahead: 1, inFlow: inFlow): return "a key is expected before ':'"
        case UInt8(ascii: "-") where isSeparator(ahead: 1, inFlow: inFlow): return "a list cannot begin here"
        default: return nil
        }
    }
}

/// Quoted scalars (YAML 1.2.2, chapters 7.3.1 and 7.3.2), which may span several lines.
extension YAMLParser {
    /// Parses `'…'`, in which two quotes mean one.
    ///
    /// - Parameter parent: the indentation that further lines must exceed, nil inside brackets.
    mutating func singleQuoted(inside parent: Int?) throws(YAMLError) -> YAMLScalar {
        let start = cursor.position
        cursor.advance()
        var text: [UInt8] = []
        while let byte = cursor.byte {
            if byte == .lineFeed {
                try foldLine(into: &text, keeping: 0, inside: parent)
                continue
            }
            cursor.advance()
            if byte == UInt8(ascii: "'") {
                guard cursor.byte == byte else {
                    return YAMLScalar(String(decoding: text, as: UTF8.self), style: .singleQuoted)
                }
                cursor.advance()
            }
            text.append(byte)
        }
        throw YAMLError("this quote is never closed", at: start)
    }

    /// Parses `"…"` with its escapes.
    ///
    /// - Parameter parent: the indentation that further lines must exceed, nil inside brackets.
    mutating func doubleQuoted(inside parent: Int?) throws(YAMLError) -> YAMLScalar {
        let start = cursor.position
        cursor.advance()
        var text: [UInt8] = []
        // Blanks before a line break are dropped, except those written as escapes.
        var protected = 0
        while let byte = cursor.byte {
            switch byte {
            case UInt8(ascii: "\""):
                cursor.advance()
                return YAMLScalar(String(decoding: text, as: UTF8.self), style: .doubleQuoted)
            case UInt8(ascii: "\\") where cursor.byte(ahead: 1) == .lineFeed:
                cursor.advance()
                try joinLine(into: &text, inside: parent)
                protected = text.count
            case UInt8(ascii: "\\"):
                text.append(contentsOf: UTF8.encode(try escape()) ?? UTF8.encodedReplacementCharacter)
                protected = text.count
            case .lineFeed:
                try foldLine(into: &text, keeping: protected, inside: parent)
            default:
                text.append(byte)
                cursor.advance()
            }
        }
        throw YAMLError("this quote is never closed", at: start)
    }

    /// Folds line breaks: a single one becomes a space, several become one less.
    private mutating func foldLine(
        into text: inout [UInt8],
        keeping protected: Int,
        inside parent: Int?
    ) throws(YAMLError) {
        while text.count > protected, text.last?.isBlank == true { text.removeLast() }
        let length = text.count
        try joinLine(into: &text, inside: parent)
        if text.count == length { text.append(.space) }
    }

    /// Skips a line break and the indentation of the next line. Empty lines between them become line breaks.
    private mutating func joinLine(into text: inout [UInt8], inside parent: Int?) throws(YAMLError) {
        cursor.advance()
        while true {
            if cursor.isAtDocumentMarker { throw documentMarkerError() }
            let indent = cursor.skip { $0 == .space }
            cursor.skip(while: \.isBlank)
            if cursor.byte == .lineFeed {
                text.append(.lineFeed)
                cursor.advance()
                continue
            }
            guard let parent, indent <= parent, !cursor.isAtEnd else { return }
            throw error("the lines of a quoted value must be indented by more than \(parent)")
        }
    }
}

/// Escape sequences (YAML 1.2.2, chapter 5.7).
extension YAMLParser {
    /// Parses the escape sequence at the cursor.
    mutating func escape() throws(YAMLError) -> Unicode.Scalar {
        let start = cursor.position
        cursor.advance()
        let letter = cursor.byte
        cursor.advance()
        switch letter {
        case UInt8(ascii: "x"): return try scalar(hexadecimal(2, from: start), from: start)
        case UInt8(ascii: "u"): return try utf16(from: start)
        case UInt8(ascii: "U"): return try scalar(hexadecimal(8, from: start), from: start)
        default: break
        }
        guard let letter, let value = Self.escapes[letter] else {
            throw YAMLError("unknown escape sequence; a backslash itself is written \\\\", at: start)
        }
        return value
    }

    private static let escapes: [UInt8: Unicode.Scalar] = [
        UInt8(ascii: "0"): "\0", UInt8(ascii: "a"): "\u{07}", UInt8(ascii: "b"): "\u{08}",
        UInt8(ascii: "t"): "\t", .tab: "\t", UInt8(ascii: "n"): "\n", UInt8(ascii: "v"): "\u{0B}",
        UInt8(ascii: "f"): "\u{0C}", UInt8(ascii: "r"): "\r", UInt8(ascii: "e"): "\u{1B}",
        .space: " ", UInt8(ascii: "\""): "\"", UInt8(ascii: "/"): "/", UInt8(ascii: "\\"): "\\",
        UInt8(ascii: "N"): "\u{85}", UInt8(ascii: "_"): "\u{A0}",
        UInt8(ascii: "L"): "\u{2028}", UInt8(ascii: "P"): "\u{2029}",
    ]

    /// Parses four digits, or twice four for a surrogate pair, as JSON has them for characters beyond U+FFFF.
    private mutating func utf16(from start: YAMLPosition) throws(YAMLError) -> Unicode.Scalar {
        let first = try hexadecimal(4, from: start)
        guard (0xD800..<0xDC00).contains(first), cursor.byte == UInt8(ascii: "\\"),
            cursor.byte(ahead: 1) == UInt8(ascii: "u")
        else { return try scalar(first, from: start) }
        cursor.advance()
        cursor.advance()
        let second = try hexadecimal(4, from: start)
        guard (0xDC00..<0xE000).contains(second) else { return try scalar(first, from: start) }
        return try scalar(0x10000 + (first - 0xD800) << 10 + (second - 0xDC00), from: start)
    }

    private mutating func hexadecimal(_ digits: Int, from start: YAMLPosition) throws(YAMLError) -> UInt32 {
        var value: UInt32 = 0
        for _ in 0..<digits {
            guard let digit = cursor.byte?.digitValue else {
                throw YAMLError("\(digits) hexadecimal digits are expected in this escape sequence", at: start)
            }
            value = value << 4 | UInt32(digit)
            cursor.advance()
        }
        return value
    }

    private func scalar(_ value: UInt32, from start: YAMLPosition) throws(YAMLError) -> Unicode.Scalar {
        guard let scalar = Unicode.Scalar(value) else {
            throw YAMLError("this escape sequence is no Unicode character", at: start)
        }
        return scalar
    }
}
