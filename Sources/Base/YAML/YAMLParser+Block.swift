/// Block collections (YAML 1.2.2, chapter 8.2), structured by indentation.
extension YAMLParser {
    /// Parses the value at the cursor, on a line of its own or after `- `.
    ///
    /// - Parameter parent: the indentation of the block that the value belongs to, -1 at the root.
    mutating func blockNode(inside parent: Int) throws(YAMLError) -> YAMLNode {
        if cursor.isAtIndicator("-") { return try blockSequence() }
        guard !isAtCollectionOrBlockScalar, cursor.byte != UInt8(ascii: "*") else {
            return try inlineValue(inside: parent)
        }
        let start = cursor.position
        let scalar = try scalar(inside: parent)
        guard cursor.isAtIndicator(":") else {
            try count(at: start)
            try endLine()
            if isBeforeKey(indent: start.indent) { throw YAMLError("a key followed by ': ' is expected", at: start) }
            return YAMLNode(.scalar(scalar), at: start)
        }
        return try blockMapping(startingWith: key(scalar, at: start), indent: start.indent)
    }

    /// Returns whether the next line has a key with this indentation, so that this line was meant to have one, too.
    private func isBeforeKey(indent: Int) -> Bool {
        var ahead = self
        // The parser reports the errors of that line when it gets there.
        return (try? ahead.advanceToBlock(indent: indent)) == true && (try? ahead.blockKey(indent: indent)) != nil
    }

    /// Parses a value on the line of its key: anything but a block collection.
    private mutating func inlineValue(inside parent: Int) throws(YAMLError) -> YAMLNode {
        let start = cursor.position
        let value: YAMLNode
        switch cursor.byte {
        case UInt8(ascii: "["), UInt8(ascii: "{"):
            value = try flowNode()
            cursor.skip(while: \.isBlank)
            if cursor.isAtIndicator(":") { throw YAMLError("complex keys are not supported", at: start) }
        case UInt8(ascii: "|"), UInt8(ascii: ">"):
            try count(at: start)
            return YAMLNode(.scalar(try blockScalar(inside: parent)), at: start)
        case UInt8(ascii: "*"): value = try alias()
        default:
            if cursor.isAtIndicator("-") { throw error("a list cannot begin on the line of its key") }
            try count(at: start)
            value = YAMLNode(.scalar(try scalar(inside: parent)), at: start)
        }
        try endLine()
        return value
    }

    private mutating func blockMapping(
        startingWith first: YAMLKey,
        indent: Int
    ) throws(YAMLError) -> YAMLNode {
        try enter(at: first.position)
        var entries = YAMLEntries()
        var key = first
        while true {
            try entries.reserve(key)
            try count(at: key.position)
            cursor.advance()
            try entries.append(key, mappingValue(indent: indent))
            guard try advanceToBlock(indent: indent) else { break }
            key = try blockKey(indent: indent)
        }
        leave()
        return YAMLNode(.mapping(entries.list), at: first.position)
    }

    private mutating func blockKey(indent: Int) throws(YAMLError) -> YAMLKey {
        if cursor.isAtIndicator("-") { throw error("an item of a list among the keys of a mapping") }
        if isAtCollectionOrBlockScalar { throw error("a key is expected") }
        let start = cursor.position
        let scalar = try scalar(inside: indent)
        guard cursor.isAtIndicator(":") else {
            throw YAMLError("a key followed by ': ' is expected", at: start)
        }
        return try key(scalar, at: start)
    }

    private mutating func mappingValue(indent: Int) throws(YAMLError) -> YAMLNode {
        let afterColon = cursor.position
        try skipSeparation()
        let anchor = try anchor()
        return remember(try mappingValue(indent: indent, after: afterColon), as: anchor)
    }

    private mutating func mappingValue(indent: Int, after afterColon: YAMLPosition) throws(YAMLError) -> YAMLNode {
        guard cursor.isAtLineEnd || cursor.byte == UInt8(ascii: "#") else { return try inlineValue(inside: indent) }
        try skipBlankLines()
        if isAtContent, cursor.position.indent > indent { return try blockNode(inside: indent) }
        // The items of a sequence may have the same indentation as their key.
        if isAtContent, cursor.position.indent == indent, cursor.isAtIndicator("-") { return try blockSequence() }
        try count(at: afterColon)
        return .empty(at: afterColon)
    }

    private mutating func blockSequence() throws(YAMLError) -> YAMLNode {
        let start = cursor.position
        try enter(at: start)
        var items: [YAMLNode] = []
        repeat {
            cursor.advance()
            items.append(try sequenceItem(indent: start.indent))
        } while try advanceToBlock(indent: start.indent) && cursor.isAtIndicator("-")
        leave()
        return YAMLNode(.sequence(items), at: start)
    }

    private mutating func sequenceItem(indent: Int) throws(YAMLError) -> YAMLNode {
        let afterDash = cursor.position
        try skipSeparation()
        let anchor = try anchor()
        return remember(try sequenceItem(indent: indent, after: afterDash, hasAnchor: anchor != nil), as: anchor)
    }

    private mutating func sequenceItem(
        indent: Int,
        after afterDash: YAMLPosition,
        hasAnchor: Bool
    ) throws(YAMLError) -> YAMLNode {
        guard cursor.isAtLineEnd || cursor.byte == UInt8(ascii: "#") else {
            // In `- &a key: value` the anchor would belong to the key.
            return hasAnchor ? try inlineValue(inside: indent) : try blockNode(inside: indent)
        }
        try skipBlankLines()
        if isAtContent, cursor.position.indent > indent { return try blockNode(inside: indent) }
        try count(at: afterDash)
        return .empty(at: afterDash)
    }

    /// Moves to the next line with content, and returns whether it belongs to the block with that indentation.
    private mutating func advanceToBlock(indent: Int) throws(YAMLError) -> Bool {
        try skipBlankLines()
        guard isAtContent else { return false }
        let found = cursor.position.indent
        guard found <= indent else {
            throw error(
                "this line is indented by \(found), the block that it follows by \(indent); "
                    + "align it, or write a value of several lines with | or >"
            )
        }
        return found == indent
    }

    private var isAtContent: Bool { !cursor.isAtEnd && !cursor.isAtDocumentMarker }

    private var isAtCollectionOrBlockScalar: Bool {
        switch cursor.byte {
        case UInt8(ascii: "["), UInt8(ascii: "{"), UInt8(ascii: "|"), UInt8(ascii: ">"): true
        default: false
        }
    }
}

/// Block scalars (YAML 1.2.2, chapter 8.1): literal `|` and folded `>`.
extension YAMLParser {
    /// The options behind `|` or `>`.
    private struct Header {
        var style: YAMLScalar.Style
        var chomping = Chomping.clip
        /// The indentation of the content relative to its parent, 1 to 9; nil if the first line determines it.
        var indentation: Int?
    }

    /// How the final line breaks are treated.
    private enum Chomping {
        case strip, clip, keep
    }

    /// Parses the block scalar whose indicator is at the cursor.
    ///
    /// - Parameter parent: the indentation of the block that it belongs to, which its lines must exceed.
    mutating func blockScalar(inside parent: Int) throws(YAMLError) -> YAMLScalar {
        guard parent >= 0 else { throw error("a block scalar as the whole document is not supported") }
        let header = try blockScalarHeader()
        let lines = try blockScalarLines(explicit: header.indentation.map { parent + $0 }, inside: parent)
        let content = lines[..<(lines.lastIndex { !$0.isEmpty }.map { $0 + 1 } ?? 0)]
        var text = header.style == .folded ? Self.folded(content) : Array(content.joined(separator: [.lineFeed]))
        // The last line of the document may have no line break to keep.
        let isCut = !lines.isEmpty && !cursor.isAfterLineFeed
        let breaks = lines.count - content.count + (content.isEmpty ? 0 : 1) - (isCut ? 1 : 0)
        switch header.chomping {
        case .strip: break
        case .clip: if !content.isEmpty, breaks > 0 { text.append(.lineFeed) }
        case .keep: text.append(contentsOf: repeatElement(.lineFeed, count: breaks))
        }
        return YAMLScalar(String(decoding: text, as: UTF8.self), style: header.style)
    }

    private mutating func blockScalarHeader() throws(YAMLError) -> Header {
        var header = Header(style: cursor.byte == UInt8(ascii: "|") ? .literal : .folded)
        var hasChomping = false
        cursor.advance()
        while let byte = cursor.byte, !byte.isBlank, byte != .lineFeed {
            if byte == UInt8(ascii: "-") || byte == UInt8(ascii: "+"), !hasChomping {
                header.chomping = byte == UInt8(ascii: "-") ? .strip : .keep
                hasChomping = true
            } else if let digit = byte.digitValue, (1...9).contains(digit), header.indentation == nil {
                header.indentation = digit
            } else {
                throw error("after | or > only an indentation (1 to 9), '-' or '+', and a comment may follow")
            }
            cursor.advance()
        }
        try endLine()
        cursor.skipToLineEnd()
        cursor.advance()
        return header
    }

    /// Returns the lines without their indentation, including final empty ones, and moves behind them.
    private mutating func blockScalarLines(
        explicit: Int?,
        inside parent: Int
    ) throws(YAMLError) -> [ArraySlice<UInt8>] {
        var lines: [ArraySlice<UInt8>] = []
        var indent = explicit
        var widestEmptyLine = 0
        while !cursor.isAtEnd {
            let ahead = lineAhead()
            if indent == nil, !ahead.isEmpty {
                guard ahead.spaces > parent else { break }
                guard widestEmptyLine <= ahead.spaces else {
                    throw error("an empty line above is indented deeper than this first line of the block scalar")
                }
                indent = ahead.spaces
            }
            let margin = min(indent ?? ahead.spaces, ahead.spaces)
            if ahead.startsWithTab, ahead.spaces < indent ?? parent + 1 {
                cursor.skip { $0 == .space }
                throw error("a tab in the indentation; indent with spaces")
            }
            if !ahead.isEmpty, ahead.spaces < indent ?? 0 { break }
            widestEmptyLine = max(widestEmptyLine, ahead.spaces)
            lines.append(takeLine(after: margin))
        }
        return lines
    }

    private struct LineAhead {
        var spaces: Int
        var isEmpty: Bool
        var startsWithTab: Bool
    }

    private func lineAhead() -> LineAhead {
        var spaces = 0
        while cursor.byte(ahead: spaces) == .space { spaces += 1 }
        let next = cursor.byte(ahead: spaces)
        return LineAhead(spaces: spaces, isEmpty: next == nil || next == .lineFeed, startsWithTab: next == .tab)
    }

    private mutating func takeLine(after margin: Int) -> ArraySlice<UInt8> {
        for _ in 0..<margin { cursor.advance() }
        let start = cursor.offset
        cursor.skipToLineEnd()
        let line = cursor.bytes(start..<cursor.offset)
        cursor.advance()
        return line
    }

    /// Joins lines with spaces. Empty lines become line breaks, and lines that start with a blank are not joined.
    private static func folded(_ lines: ArraySlice<ArraySlice<UInt8>>) -> [UInt8] {
        var text: [UInt8] = []
        var emptyLines = 0
        var previousIsIndented: Bool?
        for line in lines {
            guard let first = line.first else {
                emptyLines += 1
                continue
            }
            if let previousIsIndented {
                let keepsBreak = previousIsIndented || first.isBlank
                let breaks = emptyLines + (keepsBreak ? 1 : 0)
                text.append(contentsOf: breaks == 0 ? [.space] : Array(repeating: .lineFeed, count: breaks))
            } else {
                text.append(contentsOf: repeatElement(.lineFeed, count: emptyLines))
            }
            text.append(contentsOf: line)
            (emptyLines, previousIsIndented) = (0, first.isBlank)
        }
        return text
    }
}
