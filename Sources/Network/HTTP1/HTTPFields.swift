/// The header fields of a message, in their original order and spelling (RFC 9110, section 5).
///
/// Names are compared case-insensitively. Lookups are linear, because a head has a few dozen fields at most.
package struct HTTPFields: Equatable, Sendable {
    private var entries: [(name: String, value: String)] = []

    package init() {}

    package init(_ fields: [(String, String)]) {
        entries = fields.map { (name: $0.0, value: $0.1) }
    }

    package static func == (left: HTTPFields, right: HTTPFields) -> Bool {
        left.entries.elementsEqual(right.entries, by: ==)
    }

    /// The number of field lines; a repeated name counts each time.
    package var count: Int { entries.count }

    package var isEmpty: Bool { entries.isEmpty }

    /// The value of the first field with this name.
    package subscript(name: String) -> String? {
        entries.first { $0.name.equalsIgnoringASCIICase(name) }?.value
    }

    /// Returns the values of all fields with this name, in order.
    package func values(_ name: String) -> [String] {
        entries.compactMap { $0.name.equalsIgnoringASCIICase(name) ? $0.value : nil }
    }

    /// Appends a field, even if there is one with the same name.
    package mutating func add(_ name: String, _ value: String) {
        entries.append((name, value))
    }

    /// Replaces the fields with this name by a single one.
    package mutating func set(_ name: String, _ value: String) {
        entries.removeAll { $0.name.equalsIgnoringASCIICase(name) }
        add(name, value)
    }

    /// Makes room for `count` fields, so that adding them allocates once.
    package mutating func reserveCapacity(_ count: Int) {
        entries.reserveCapacity(count)
    }

    /// Whether the comma-separated lists in the fields called `name` contain `token`, ignoring case (RFC 9110, section
    /// 5.6.1).
    package func containsToken(_ token: String, in name: String) -> Bool {
        entries.contains { entry in
            guard entry.name.equalsIgnoringASCIICase(name) else { return false }
            // Most lists have a single element.
            if entry.value.equalsIgnoringASCIICase(token) { return true }
            return entry.value.utf8.split(separator: UInt8(ascii: ",")).contains { element in
                element.trimmingOptionalWhitespace().equalsIgnoringASCIICase(token.utf8)
            }
        }
    }
}

extension HTTPFields {
    /// Whether the sender of these fields keeps the connection open (RFC 9112, section 9.3).
    func keepAlive(minorVersion: Int) -> Bool {
        if containsToken("close", in: "Connection") { return false }
        return minorVersion >= 1 || containsToken("keep-alive", in: "Connection")
    }
}

extension HTTPFields: Sequence {
    /// Iterates over the fields in order.
    package func makeIterator() -> IndexingIterator<[(name: String, value: String)]> { entries.makeIterator() }
}

extension HTTPFields {
    /// Reads the field lines of a head (RFC 9112, section 5).
    ///
    /// Throws if there are more than `limit`, or if a line is not exactly a name, a colon and a value.
    init(_ lines: inout HeadLines, limit: Int) throws(HTTPError) {
        self.init()
        while let line = lines.next() {
            guard count < limit else { throw .tooManyFields(limit: limit) }
            if isEmpty { reserveCapacity(Swift.min(limit, 16)) }
            try add(line)
        }
    }

    private mutating func add(_ line: UnsafeRawBufferPointer) throws(HTTPError) {
        if line.first?.isOptionalWhitespace == true { throw .foldedField(line.excerpt) }
        guard let colon = line.firstIndex(of: .colon) else { throw .missingColon(line.excerpt) }
        let name = UnsafeRawBufferPointer(rebasing: line[..<colon])
        if name.last?.isOptionalWhitespace == true { throw .whitespaceBeforeColon(name.excerpt) }
        guard !name.isEmpty, name.allSatisfy(\.isTokenCharacter) else { throw .invalidFieldName(name.excerpt) }
        let bytes = UnsafeRawBufferPointer(rebasing: line[(colon + 1)...].trimmingOptionalWhitespace())
        guard let value = String(fieldContent: bytes) else { throw .invalidFieldValue(name: name.excerpt) }
        add(String(decoding: name, as: UTF8.self), value)
    }
}

extension String {
    /// The text of a field value, or nil if it is not UTF-8. Nearly all are ASCII, for which the general check is slow.
    fileprivate init?(fieldContent bytes: UnsafeRawBufferPointer) {
        if bytes.allSatisfy({ $0 < 0x80 }) {
            self.init(decoding: bytes, as: UTF8.self)
        } else {
            self.init(validating: bytes, as: UTF8.self)
        }
    }
}

extension HTTPFields {
    /// Appends the field lines and the empty line behind them.
    func serialize(into output: inout [UInt8]) {
        for (name, value) in self {
            precondition(!name.isEmpty, "a field has a name")
            output.append(name) { precondition($0.isTokenCharacter, "a field name is a token") }
            output.append(.colon)
            output.append(.space)
            output.append(value) { precondition($0.isFieldContent, "a field value has no control character") }
            output.appendLineEnd()
        }
        output.appendLineEnd()
    }
}

extension [UInt8] {
    fileprivate mutating func append(_ text: String, checking check: (UInt8) -> Void) {
        var text = text
        text.withUTF8 { bytes in
            for byte in bytes { check(byte) }
            append(contentsOf: bytes)
        }
    }

    fileprivate mutating func appendLineEnd() {
        append(.carriageReturn)
        append(.lineFeed)
    }
}
