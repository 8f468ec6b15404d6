// There is one parser, and several ways to read what it finds.
//
//     JSONTape          a parsed text as a flat list of entries, for hot paths; it also writes the canonical form
//     JSONValue         a tree for small documents, built from a tape; it also writes JSON
//     JSONParser        fills a tape, and has KeyOrder sort the keys of each object
//     JSONArrayReader   splits a large file into the texts of its elements, for a tape to parse one by one
//     JSONPeek          finds one member without parsing the rest

/// A JSON value as a tree, for small documents. Read bulk data from a `JSONTape`.
package enum JSONValue: Sendable, Equatable {
    case null
    case bool(Bool)
    case number(JSONNumber)
    case string(String)
    case array([JSONValue])
    case object(JSONObject)

    /// Parses a text.
    package init(parsing text: UnsafeRawBufferPointer, limits: JSONLimits = .standard) throws(JSONError) {
        var tape = JSONTape(limits: limits)
        self.init(try tape.parse(text), of: tape)
    }

    /// Parses a text.
    package init(parsing text: [UInt8], limits: JSONLimits = .standard) throws(JSONError) {
        var tape = JSONTape(limits: limits)
        self.init(try tape.parse(text), of: tape)
    }

    /// Parses a text.
    package init(parsing text: String, limits: JSONLimits = .standard) throws(JSONError) {
        var tape = JSONTape(limits: limits)
        self.init(try tape.parse(text), of: tape)
    }

    /// Creates the tree of an entry.
    package init(_ entry: JSONEntry, of tape: borrowing JSONTape) {
        let memory = tape.memory(holding: entry)
        self = tape.withText(holding: entry) { Self.make(entry, in: memory, text: $0) }
    }

    private static func make(
        _ entry: JSONEntry,
        in memory: JSONTapeMemory,
        text: UnsafeBufferPointer<UInt8>
    ) -> JSONValue {
        switch entry.kind {
        case .null:
            return .null
        case .bool:
            return .bool(text[entry.range.lowerBound] == UInt8(ascii: "t"))
        case .number:
            return .number(
                JSONNumber(verbatim: UnsafeRawBufferPointer(rebasing: UnsafeRawBufferPointer(text)[entry.range]))
            )
        case .string:
            return .string(StringText(entry, in: text).decoded)
        case .array:
            return .array(JSONElements(of: entry, in: memory).map { make($0, in: memory, text: text) })
        case .object:
            var object = JSONObject()
            for (key, value) in JSONMembers(of: entry, in: memory) {
                let name = StringText(key, in: text).decoded
                object.append(uniqueKey: name, value: make(value, in: memory, text: text))
            }
            return .object(object)
        }
    }
}

extension JSONValue {
    /// The value of an object's member.
    package subscript(key: String) -> JSONValue? {
        object?[key]
    }

    package var bool: Bool? {
        if case .bool(let value) = self { value } else { nil }
    }

    package var number: JSONNumber? {
        if case .number(let value) = self { value } else { nil }
    }

    package var string: String? {
        if case .string(let value) = self { value } else { nil }
    }

    package var array: [JSONValue]? {
        if case .array(let value) = self { value } else { nil }
    }

    package var object: JSONObject? {
        if case .object(let value) = self { value } else { nil }
    }
}

extension JSONValue: ExpressibleByNilLiteral {
    package init(nilLiteral: ()) {
        self = .null
    }
}

extension JSONValue: ExpressibleByBooleanLiteral {
    package init(booleanLiteral value: Bool) {
        self = .bool(value)
    }
}

extension JSONValue: ExpressibleByIntegerLiteral {
    package init(integerLiteral value: Int64) {
        self = .number(JSONNumber(value))
    }
}

extension JSONValue: ExpressibleByFloatLiteral {
    /// Traps for a literal beyond the range of doubles, since JSON has no infinity.
    package init(floatLiteral value: Double) {
        guard let number = JSONNumber(value) else { preconditionFailure("JSON has no infinity") }
        self = .number(number)
    }
}

extension JSONValue: ExpressibleByStringInterpolation {
    package init(stringLiteral value: String) {
        self = .string(value)
    }
}

extension JSONValue: ExpressibleByArrayLiteral {
    package init(arrayLiteral elements: JSONValue...) {
        self = .array(elements)
    }
}

extension JSONValue: ExpressibleByDictionaryLiteral {
    /// Traps for a repeated key.
    package init(dictionaryLiteral elements: (String, JSONValue)...) {
        self = .object(JSONObject(literal: elements))
    }
}

package enum JSONStyle: Sendable {
    /// One line without white space.
    case compact
    /// One member or element a line, indented by two spaces a level, without a final line feed.
    case pretty
}

extension JSONValue {
    /// Returns the value's text as UTF-8.
    package func bytes(_ style: JSONStyle = .compact) -> [UInt8] {
        var output: [UInt8] = []
        write(into: &output, style)
        return output
    }

    package func text(_ style: JSONStyle = .compact) -> String {
        String(decoding: bytes(style), as: UTF8.self)
    }

    /// Appends the value's text as UTF-8. Numbers keep their original text.
    package func write(into output: inout [UInt8], _ style: JSONStyle = .compact) {
        write(into: &output, style, level: 0)
    }

    private func write(into output: inout [UInt8], _ style: JSONStyle, level: Int) {
        switch self {
        case .null: output.append(literal: "null")
        case .bool(let value): output.append(literal: value ? "true" : "false")
        case .number(let number): output.append(contentsOf: number.text.utf8)
        case .string(let string): output.appendJSONString(string)
        case .array(let elements): Self.write(elements, into: &output, style, level: level)
        case .object(let object): Self.write(object, into: &output, style, level: level)
        }
    }

    private static func write(_ elements: [JSONValue], into output: inout [UInt8], _ style: JSONStyle, level: Int) {
        output.append(UInt8(ascii: "["))
        for (index, element) in elements.enumerated() {
            if index > 0 { output.append(UInt8(ascii: ",")) }
            appendLineBreak(to: &output, style, level: level + 1)
            element.write(into: &output, style, level: level + 1)
        }
        if !elements.isEmpty { appendLineBreak(to: &output, style, level: level) }
        output.append(UInt8(ascii: "]"))
    }

    private static func write(_ object: JSONObject, into output: inout [UInt8], _ style: JSONStyle, level: Int) {
        output.append(UInt8(ascii: "{"))
        for (index, member) in object.members.enumerated() {
            if index > 0 { output.append(UInt8(ascii: ",")) }
            appendLineBreak(to: &output, style, level: level + 1)
            output.appendJSONString(member.key)
            output.append(literal: style == .pretty ? ": " : ":")
            member.value.write(into: &output, style, level: level + 1)
        }
        if !object.members.isEmpty { appendLineBreak(to: &output, style, level: level) }
        output.append(UInt8(ascii: "}"))
    }

    private static func appendLineBreak(to output: inout [UInt8], _ style: JSONStyle, level: Int) {
        guard style == .pretty else { return }
        output.append(UInt8(ascii: "\n"))
        output.append(contentsOf: repeatElement(UInt8(ascii: " "), count: level * 2))
    }
}

/// The members of an object in order. Equality depends on the order. Lookups are linear.
package struct JSONObject: Sendable, Equatable {
    package struct Member: Sendable, Equatable {
        package let key: String
        package var value: JSONValue

        package init(key: String, value: JSONValue) {
            self.key = key
            self.value = value
        }
    }

    package private(set) var members: [Member] = []

    package init() {}

    /// Creates an object in linear time, from members whose keys the caller knows to be distinct.
    package init(uniqueMembers: [Member]) {
        members = uniqueMembers
    }

    /// The value of a key. Setting nil removes the member; for a JSON null set `.null`.
    package subscript(key: String) -> JSONValue? {
        get {
            index(of: key).map { members[$0].value }
        }
        set {
            switch (index(of: key), newValue) {
            case (let index?, let value?): members[index].value = value
            case (let index?, nil): members.remove(at: index)
            case (nil, let value?): members.append(Member(key: key, value: value))
            case (nil, nil): break
            }
        }
    }

    /// Compares bytes, because Swift's `==` ignores differences in Unicode normalisation and JSON does not. Where
    /// ``JSONLimits/allowsDuplicateKeys`` has let a key in twice, the last counts.
    private func index(of key: String) -> Int? {
        let count = key.utf8.count
        return members.lastIndex { $0.key.utf8.count == count && $0.key.utf8.elementsEqual(key.utf8) }
    }

    mutating func append(uniqueKey key: String, value: JSONValue) {
        members.append(Member(key: key, value: value))
    }
}

extension JSONObject: ExpressibleByDictionaryLiteral {
    /// Traps for a repeated key.
    package init(dictionaryLiteral elements: (String, JSONValue)...) {
        self.init(literal: elements)
    }

    init(literal elements: [(String, JSONValue)]) {
        members.reserveCapacity(elements.count)
        for (key, value) in elements {
            precondition(self[key] == nil, "the key \"\(key)\" is repeated in a JSON literal")
            append(uniqueKey: key, value: value)
        }
    }
}

extension JSONValue {
    package static func strings(_ texts: [String]) -> JSONValue { .array(texts.map(JSONValue.string)) }

    /// Returns an object of strings, ordered by name.
    package static func variables(_ variables: [String: String]) -> JSONValue {
        let members = variables.keys.sorted().map { JSONObject.Member(key: $0, value: .string(variables[$0] ?? "")) }
        return .object(JSONObject(uniqueMembers: members))
    }
}
