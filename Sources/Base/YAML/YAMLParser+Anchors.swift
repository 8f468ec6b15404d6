/// Anchors and aliases (YAML 1.2.2, chapters 6.9.2 and 7.1). Libraries write them for a value that occurs twice.
///
/// An alias is replaced by its value, and counts against the limits as a copy would. A small document therefore cannot
/// grow into a huge one.
extension YAMLParser {
    /// Parses the `&name` at the cursor and the blanks behind it; returns nil if there is none.
    mutating func anchor() throws(YAMLError) -> String? {
        guard cursor.byte == UInt8(ascii: "&") else { return nil }
        let start = cursor.position
        let name = anchorName()
        guard !name.isEmpty, cursor.isSeparator(ahead: 0) else {
            throw YAMLError("& begins an anchor, such as &name; quote a value that begins with &", at: start)
        }
        cursor.skip(while: \.isBlank)
        return name
    }

    /// Returns the value, and keeps it for the aliases of its anchor.
    mutating func remember(_ value: YAMLNode, as anchor: String?) -> YAMLNode {
        if let anchor { anchors[anchor] = value }
        return value
    }

    /// Parses the `*name` at the cursor, and returns the value of its anchor.
    mutating func alias() throws(YAMLError) -> YAMLNode {
        let start = cursor.position
        let name = anchorName()
        guard let value = anchors[name] else {
            let advice = "quote a value that begins with *"
            throw YAMLError(
                "YAML reads *\(name.abridged) as an alias, which refers to an anchor (&), "
                    + "but the file has no anchor of that name above it; \(advice)",
                at: start
            )
        }
        try countCopy(of: value, at: start)
        return YAMLNode(value.content, at: start)
    }

    /// Skips the indicator, and parses a name of letters, digits, `-` and `_`.
    private mutating func anchorName() -> String {
        cursor.advance()
        let start = cursor.offset
        cursor.skip {
            $0.isDigit || (UInt8(ascii: "a")...UInt8(ascii: "z")).contains($0 | 0x20) || "-_".utf8.contains($0)
        }
        return cursor.text(start..<cursor.offset)
    }

    private mutating func countCopy(of value: YAMLNode, at position: YAMLPosition) throws(YAMLError) {
        switch value.content {
        case .scalar(let scalar): try countCopy(of: scalar.text, at: position)
        case .sequence(let items):
            try enter(at: position)
            for item in items { try countCopy(of: item, at: position) }
            leave()
        case .mapping(let entries):
            try enter(at: position)
            for entry in entries {
                try countCopy(of: entry.key, at: position)
                try countCopy(of: entry.value, at: position)
            }
            leave()
        }
    }

    private mutating func countCopy(of text: String, at position: YAMLPosition) throws(YAMLError) {
        try count(at: position)
        copiedBytes += text.utf8.count
        guard copiedBytes <= limits.documentBytes else {
            throw YAMLError("the aliases stand for more than \(limits.documentBytes) bytes", at: position)
        }
    }
}
