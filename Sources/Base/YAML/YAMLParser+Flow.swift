import Basics

/// Flow collections (YAML 1.2.2, chapter 7.4), structured by brackets. They include JSON.
extension YAMLParser {
    /// Parses the value at the cursor, which is inside brackets or an opening bracket.
    mutating func flowNode() throws(YAMLError) -> YAMLNode {
        guard let anchor = try anchor() else { return try flowValue() }
        try skipFlowBlanks()
        return remember(try flowValue(), as: anchor)
    }

    private mutating func flowValue() throws(YAMLError) -> YAMLNode {
        switch cursor.byte {
        case UInt8(ascii: "*"): return try alias()
        case UInt8(ascii: "["): return try flowSequence()
        case UInt8(ascii: "{") where placeholderLength == nil: return try flowMapping()
        default:
            let start = cursor.position
            try count(at: start)
            return YAMLNode(.scalar(try flowScalar()), at: start)
        }
    }

    private mutating func flowSequence() throws(YAMLError) -> YAMLNode {
        let start = cursor.position
        try enter(at: start)
        cursor.advance()
        var items: [YAMLNode] = []
        while try !skipClosingBracket("]", openedAt: start) {
            items.append(try flowNode())
            try skipFlowBlanks()
            if cursor.byte == UInt8(ascii: ":"), quotingAdvice.isEmpty {
                throw error("a key inside [ ] is not supported; write the pair in braces, {key: value}")
            }
            try separate(before: "]", openedAt: start)
        }
        leave()
        return YAMLNode(.sequence(items), at: start)
    }

    private mutating func flowMapping() throws(YAMLError) -> YAMLNode {
        let start = cursor.position
        try enter(at: start)
        cursor.advance()
        var entries = YAMLEntries()
        while try !skipClosingBracket("}", openedAt: start) {
            let key = try flowKey()
            try entries.reserve(key)
            try count(at: key.position)
            try skipFlowBlanks()
            guard cursor.byte == UInt8(ascii: ":") else { throw error("': ' is expected after a key") }
            cursor.advance()
            try skipFlowBlanks()
            if cursor.byte == UInt8(ascii: ",") || cursor.byte == UInt8(ascii: "}") {
                throw error("a value is expected; write null for none")
            }
            try entries.append(key, flowNode())
            try separate(before: "}", openedAt: start)
        }
        leave()
        return YAMLNode(.mapping(entries.list), at: start)
    }

    private mutating func flowKey() throws(YAMLError) -> YAMLKey {
        if cursor.byte == UInt8(ascii: "{") { throw error("a text with '{{' needs quotes, as in \"{{port}}\"") }
        if cursor.byte == UInt8(ascii: "[") || cursor.byte == UInt8(ascii: "{") {
            throw error("complex keys are not supported")
        }
        let start = cursor.position
        return try key(try flowScalar(), at: start)
    }

    /// Moves to the next item; at the closing bracket, skips it and returns true.
    private mutating func skipClosingBracket(
        _ bracket: Unicode.Scalar,
        openedAt start: YAMLPosition
    ) throws(YAMLError) -> Bool {
        try skipFlowBlanks()
        guard !cursor.isAtEnd else { throw unclosed(bracket, openedAt: start) }
        guard cursor.byte == UInt8(ascii: bracket) else { return false }
        cursor.advance()
        return true
    }

    /// Skips the comma after an item, unless the closing bracket follows.
    private mutating func separate(
        before bracket: Unicode.Scalar,
        openedAt start: YAMLPosition
    ) throws(YAMLError) {
        try skipFlowBlanks()
        guard !cursor.isAtEnd else { throw unclosed(bracket, openedAt: start) }
        if cursor.byte == UInt8(ascii: bracket) { return }
        guard cursor.byte == UInt8(ascii: ",") else { throw error("',' or '\(bracket)' is expected\(quotingAdvice)") }
        cursor.advance()
    }

    /// The advice for a plain value that an opening bracket at the cursor has cut short; otherwise empty.
    private var quotingAdvice: String {
        if ["{{", ":{{"].contains(where: { cursor.rest.starts(with: $0.utf8) }) {
            return "; quote a value with a placeholder, as in \"--port={{port}}\""
        }
        guard cursor.byte == UInt8(ascii: "{") || cursor.byte == UInt8(ascii: "["), !cursor.isAfterBlank else {
            return ""
        }
        return cursor.byte(ahead: -1) == UInt8(ascii: "$")
            ? "; quote a value with a variable, as in \"${NAME}\"" : "; quote a value that contains brackets"
    }

    private func unclosed(_ bracket: Unicode.Scalar, openedAt start: YAMLPosition) -> YAMLError {
        YAMLError("'\(bracket)' is missing: the bracket that is opened here is never closed", at: start)
    }

    private mutating func skipFlowBlanks() throws(YAMLError) {
        while let byte = cursor.byte {
            if cursor.isAtDocumentMarker { throw documentMarkerError() }
            if byte.isBlank || byte == .lineFeed {
                cursor.advance()
            } else if byte == UInt8(ascii: "#"), cursor.isAfterBlank {
                cursor.skipToLineEnd()
            } else if let lookalike = Lookalike(startOf: cursor.rest), lookalike.kind == .space {
                // Skip a character that looks like a space. YAML would make it the first character of the next value,
                // where nobody would see it.
                for _ in 0..<UTF8.width(lookalike.scalar) { cursor.advance() }
            } else {
                return
            }
        }
    }

    private mutating func flowScalar() throws(YAMLError) -> YAMLScalar {
        switch cursor.byte {
        case UInt8(ascii: "\""): try doubleQuoted(inside: nil)
        case UInt8(ascii: "'"): try singleQuoted(inside: nil)
        default: try plain(inside: nil)
        }
    }
}
