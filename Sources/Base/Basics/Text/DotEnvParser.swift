/// A setting in a `.env` file, or a line that fails to be one.
package struct DotEnvStatement {
    /// The first line, counted from 1.
    package var line: Int
    /// The offsets in the text, without the last line feed.
    package var range: Range<Int>
    package var key: String?
    /// Nil if the value is unreadable.
    package var value: String?
    package var oddity: DotEnvOddity?
}

/// Why a statement may not mean what its author thinks.
package enum DotEnvOddity: String {
    case noSetting = "expected KEY=VALUE, or '#' before a comment"
    case notText = "the value is not UTF-8 text; save the file as UTF-8"
    case strayQuote = """
        the value's closing quote is missing, or more text follows it; \
        end the value with a quote, and use a kind of quote that does not occur inside the value
        """
    case colon = "only some programs accept ':' after the name; write '='"
    case hash =
        "the value contains '#', which some programs treat as the start of a comment; put the value in single quotes"
    case variable = """
        the value contains ${…}, which only some programs expand; \
        replace ${…} with the text that it stands for, or put the value in single quotes to keep it as it is
        """
    case backticks = "the value is in backticks, which only some programs treat as quotes; use single quotes"
    case unknownEscape =
        "the value has a backslash inside double quotes, which programs interpret in different ways; use single quotes"
    case escape = """
        the supervisor replaces the backslash escapes in this value, but Node.js would replace only \\n; \
        to keep the text as it is, use single quotes
        """
    case typographicQuote = "typographic quotes are part of the value; type straight ones to quote it"

    /// Whether the variable stays out of the program's environment.
    var isLeftToProgram: Bool { self != .escape && self != .typographicQuote }
}

/// Divides the decoded text of a `.env` file into statements.
package struct DotEnvParser: Sequence, IteratorProtocol {
    private typealias Text = ArraySlice<UInt8>
    private typealias Value = (text: Text?, oddity: DotEnvOddity?)

    private static let escapes = Dictionary(uniqueKeysWithValues: zip(#"nrt"\$"#.utf8, "\n\r\t\"\\$".utf8))

    private var rest: Text
    private var line = 1

    package init(_ text: [UInt8]) {
        rest = text[...]
    }

    package mutating func next() -> DotEnvStatement? {
        while !rest.isEmpty, rest.isAtEndOfStatement {
            rest = rest.dropFirst(rest.firstLine.count + 1)
            line += 1
        }
        guard !rest.isEmpty else { return nil }
        let start = rest
        let (key, value) = setting() ?? (nil, (nil, .noSetting))
        rest = rest.dropFirst(rest.firstLine.count)
        let range = start.startIndex..<rest.startIndex
        var statement = DotEnvStatement(line: line, range: range, key: key, oddity: value.oddity)
        if let text = value.text {
            statement.value = text.contains(0) ? nil : String(validating: text, as: UTF8.self)
            if statement.value == nil { statement.oddity = .notText }
        }
        line += start[range].count { $0 == UInt8(ascii: "\n") }
        return statement
    }

    private mutating func setting() -> (key: String?, value: Value)? {
        var key = name()
        if key == "export", rest.first?.isPartOfName == true { key = name() }
        let hasColon = rest.starts(with: ": ".utf8)
        guard !key.isEmpty, hasColon || rest.first == UInt8(ascii: "=") else { return nil }
        rest.removeFirst()
        let value = quoted() ?? plain()
        return (key, hasColon ? (value.text, .colon) : value)
    }

    /// Reads a name and the blanks around it.
    private mutating func name() -> String {
        let name = rest.afterBlanks.prefix(while: \.isPartOfName)
        rest = rest[name.endIndex...].afterBlanks
        return String(decoding: name, as: UTF8.self)
    }

    /// Returns the value up to the end of the line, or up to a `#` after a blank.
    private func plain() -> Value {
        var tail = rest.firstLine
        while !tail.isEmpty {
            let next = tail.afterBlanks
            if next.count < tail.count, next.isAtEndOfStatement { break }
            tail = next.dropFirst()
        }
        let text = rest[..<tail.startIndex].afterBlanks
        if text.contains(UInt8(ascii: "#")) { return (text, .hash) }
        if text.hasVariable { return (text, .variable) }
        return (text, Lookalike(startOf: text)?.kind == .quote ? .typographicQuote : nil)
    }

    /// Reads a value in quotes, which may span lines; nil if the value has none.
    private mutating func quoted() -> Value? {
        var tail = rest.afterBlanks
        guard let quote = tail.popFirst(), "\"'`".utf8.contains(quote) else { return nil }
        let (hasEscapes, isBacktick) = (quote == UInt8(ascii: "\""), quote == UInt8(ascii: "`"))
        let start = tail.startIndex
        while let byte = tail.first, byte != quote {
            tail = tail.dropFirst(hasEscapes && byte == UInt8(ascii: "\\") ? 2 : 1)
        }
        // A forgotten quote must not swallow the lines up to the next quoted value.
        guard !tail.isEmpty, tail.dropFirst().isAtEndOfStatement else { return isBacktick ? nil : (nil, .strayQuote) }
        let text = rest[start..<tail.startIndex]
        rest = tail
        return hasEscapes ? Self.unescaped(text) : (text, isBacktick ? .backticks : nil)
    }

    private static func unescaped(_ text: Text) -> Value {
        var (tail, result) = (text, Text())
        var oddity: DotEnvOddity?
        while let byte = tail.popFirst() {
            if byte == UInt8(ascii: "$"), tail.first == UInt8(ascii: "{") { oddity = .variable }
            guard byte == UInt8(ascii: "\\"), let letter = tail.popFirst() else {
                result.append(byte)
                continue
            }
            // An unknown escape most likely belongs to a Windows path or a regular expression, so keep all backslashes.
            guard let meaning = escapes[letter] else { return (text, .unknownEscape) }
            if letter != UInt8(ascii: "n") { oddity = oddity ?? .escape }
            result.append(meaning)
        }
        return (result, oddity)
    }
}

extension ArraySlice<UInt8> {
    fileprivate var firstLine: Self { prefix { $0 != UInt8(ascii: "\n") } }

    fileprivate var hasVariable: Bool {
        zip(self, dropFirst()).contains { $0 == (UInt8(ascii: "$"), UInt8(ascii: "{")) }
    }

    /// Whether only blanks and a comment are left on the line.
    fileprivate var isAtEndOfStatement: Bool { afterBlanks.first.map("#\n".utf8.contains) ?? true }

    /// The text without the spaces of any kind, tabs and invisible characters at its start.
    fileprivate var afterBlanks: Self {
        var rest = self
        while true {
            rest = rest.drop { $0 == UInt8(ascii: " ") || $0 == UInt8(ascii: "\t") }
            guard let lookalike = Lookalike(startOf: rest), lookalike.kind != .quote else { return rest }
            rest = rest.dropFirst(UTF8.width(lookalike.scalar))
        }
    }
}

extension UInt8 {
    fileprivate var isPartOfName: Bool {
        switch Unicode.Scalar(self) {
        case "a"..."z", "A"..."Z", "0"..."9", "_", ".", "-": true
        default: false
        }
    }
}
