/// Parses a validated document by recursive descent. The extensions hold the grammar: block collections, flow
/// collections, scalars and anchors.
struct YAMLParser {
    var cursor: YAMLCursor
    let limits: YAMLLimits
    /// Whether plain scalars inside brackets may contain `{word}`.
    var allowsPlaceholders = false
    /// The value of each anchor so far.
    var anchors: [String: YAMLNode] = [:]
    /// The length of all texts that aliases have repeated.
    var copiedBytes = 0
    private var depth = 0
    private var nodes = 0

    init(_ source: [UInt8], limits: YAMLLimits) {
        cursor = YAMLCursor(source)
        self.limits = limits
    }

    /// Parses the document to its end.
    mutating func document() throws(YAMLError) -> YAMLNode {
        try skipBlankLines()
        if cursor.isAtIndicatorOfDirective { throw error("directives (%) are not supported") }
        if cursor.isAtDocumentMarker { try skipDocumentStart() }
        guard !cursor.isAtEnd else { return .empty(at: cursor.position) }
        if cursor.isAtDocumentMarker { throw documentMarkerError() }
        let root = try blockNode(inside: -1)
        try skipBlankLines()
        if cursor.isAtDocumentMarker { try skipDocumentEnd() }
        guard cursor.isAtEnd else { throw error("this line belongs to no block above; check its indentation") }
        return root
    }

    private mutating func skipDocumentEnd() throws(YAMLError) {
        let refusal = documentMarkerError()
        guard cursor.byte == UInt8(ascii: ".") else { throw refusal }
        cursor.skip { $0 == UInt8(ascii: ".") }
        try skipBlankLines()
        guard cursor.isAtEnd else { throw refusal }
    }

    private mutating func skipDocumentStart() throws(YAMLError) {
        guard cursor.byte == UInt8(ascii: "-") else { throw documentMarkerError() }
        let marker = cursor.position
        cursor.skip { $0 == UInt8(ascii: "-") }
        cursor.skip(while: \.isBlank)
        guard cursor.isAtLineEnd || cursor.byte == UInt8(ascii: "#") || cursor.byte == UInt8(ascii: "{") else {
            throw YAMLError("nothing may follow --- on its line, except a mapping in braces", at: marker)
        }
        try skipBlankLines()
    }

    func error(_ message: String) -> YAMLError {
        YAMLError(message, at: cursor.position)
    }

    func documentMarkerError() -> YAMLError {
        cursor.byte == UInt8(ascii: "-")
            ? error("several documents (---) are not supported")
            : error("the end of document marker (...) has to follow the last value")
    }

    /// Counts a node against the limit.
    mutating func count(at position: YAMLPosition) throws(YAMLError) {
        nodes += 1
        guard nodes <= limits.nodes else {
            throw YAMLError("more than \(limits.nodes) values and keys", at: position)
        }
    }

    /// Goes one level deeper; the caller undoes it with ``leave()``.
    mutating func enter(at position: YAMLPosition) throws(YAMLError) {
        try count(at: position)
        depth += 1
        guard depth <= limits.depth else {
            throw YAMLError("collections are nested more than \(limits.depth) deep", at: position)
        }
    }

    mutating func leave() {
        depth -= 1
    }
}

extension YAMLParser {
    /// Moves to the first character of the next line with content, skipping comments and empty lines.
    mutating func skipBlankLines() throws(YAMLError) {
        while true {
            cursor.skip { $0 == .space }
            let content = cursor.position
            let tabs = cursor.skip(while: \.isBlank)
            if cursor.byte == UInt8(ascii: "#"), cursor.isAfterBlank { cursor.skipToLineEnd() }
            if cursor.byte == .lineFeed {
                cursor.advance()
            } else if cursor.isAtEnd || tabs == 0 {
                return
            } else {
                throw YAMLError("a tab in the indentation; indent with spaces", at: content)
            }
        }
    }

    /// Checks that nothing but blanks and a comment follows on the line.
    mutating func endLine() throws(YAMLError) {
        cursor.skip(while: \.isBlank)
        if cursor.isAtLineEnd || cursor.byte == UInt8(ascii: "#") && cursor.isAfterBlank { return }
        if cursor.isAtIndicator(":") {
            throw error("a mapping cannot begin here; put it on a line of its own, or quote a value that contains ': '")
        }
        throw error("unexpected text after the value; a line break or a comment (' #') is expected")
    }

    /// Skips the spaces between an indicator and its value.
    mutating func skipSeparation() throws(YAMLError) {
        cursor.skip { $0 == .space }
        guard cursor.byte == .tab else { return }
        let tab = cursor.position
        cursor.skip(while: \.isBlank)
        let isTrailing = cursor.isAtLineEnd || cursor.byte == UInt8(ascii: "#")
        guard isTrailing else { throw YAMLError("a tab where only spaces may separate", at: tab) }
    }
}

extension YAMLCursor {
    fileprivate var isAtIndicatorOfDirective: Bool {
        position.column == 1 && byte == UInt8(ascii: "%")
    }
}

/// A key and its position.
struct YAMLKey {
    var text: String
    var position: YAMLPosition
    var isMerge = false
}

/// Collects the entries of a mapping, and refuses duplicate keys.
struct YAMLEntries {
    private var own: [YAMLEntry] = []
    /// The entries that a merge key brings (yaml.org/type/merge.html), and the number of own entries before that key.
    private var merged: (entries: [YAMLEntry], index: Int) = ([], 0)
    /// The position of each key, by its bytes, because Swift's `==` ignores differences in Unicode normalisation and
    /// YAML does not.
    private var places: [[UInt8]: YAMLPosition] = [:]

    /// Records a key before its value is parsed, so that the first of two errors is reported.
    mutating func reserve(_ key: YAMLKey) throws(YAMLError) {
        if let first = places.updateValue(key.position, forKey: Array(key.text.utf8)) {
            throw YAMLError("duplicate key '\(key.text.abridged)', first given at \(first)", at: key.position)
        }
    }

    mutating func append(_ key: YAMLKey, _ value: YAMLNode) throws(YAMLError) {
        guard key.isMerge else { return own.append(YAMLEntry(key: key.text, keyPosition: key.position, value: value)) }
        merged.index = own.count
        let sources = if case .sequence(let items) = value.content { items } else { [value] }
        for source in sources {
            guard case .mapping(let entries) = source.content else {
                throw YAMLError("merge keys (<<) take a mapping or a list of them, as in `<<: *name`", at: key.position)
            }
            merged.entries += entries
        }
    }

    /// All entries. The mapping's own keys override merged ones, and an earlier merged mapping overrides a later one.
    var list: [YAMLEntry] {
        if merged.entries.isEmpty { return own }
        var seen = Set(places.keys)
        return own[..<merged.index] + merged.entries.filter { seen.insert(Array($0.key.utf8)).inserted }
            + own[merged.index...]
    }
}

extension YAMLParser {
    /// Converts a scalar between `start` and the cursor to a key.
    func key(_ scalar: YAMLScalar, at start: YAMLPosition) throws(YAMLError) -> YAMLKey {
        guard cursor.position.line == start.line else { throw YAMLError("a key must fit on one line", at: start) }
        guard scalar.text.utf8.count <= limits.keyBytes else {
            throw YAMLError("a key is longer than \(limits.keyBytes) bytes", at: start)
        }
        return YAMLKey(text: scalar.text, position: start, isMerge: scalar.style == .plain && scalar.text == "<<")
    }
}
