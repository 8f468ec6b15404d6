/// A parsed JSON text as a flat array of entries. Reuse a tape: once it has grown, parsing allocates nothing.
///
/// The tape keeps a copy of the text. It accepts I-JSON (RFC 7493), a subset of RFC 8259: UTF-8 without a byte order
/// mark, no lone surrogates, no duplicate keys. Entries are in the order of the text, a container before its content
/// and a key before its value.
package struct JSONTape {
    package let limits: JSONLimits
    private var memory = JSONTapeMemory()

    package init(limits: JSONLimits = .standard) {
        self.limits = limits
    }

    /// Parses a text, which replaces the previous one, and returns the entry of its value. After an error the tape is
    /// empty.
    @discardableResult
    package mutating func parse(_ text: UnsafeRawBufferPointer) throws(JSONError) -> JSONEntry {
        if !isKnownUniquelyReferenced(&memory) { memory = JSONTapeMemory() }
        memory.entries.removeAll()
        guard text.count <= limits.bytes else { throw .tooManyBytes(count: text.count, limit: limits.bytes) }
        memory.take(text)
        var parser = JSONParser(memory, limits: limits)
        defer { memory.entries = parser.entries }
        do {
            try parser.parseDocument()
        } catch {
            parser.entries.removeAll()
            throw error
        }
        return parser.entries[0]
    }

    /// Parses a text, which replaces the previous one, and returns the entry of its value. After an error the tape is
    /// empty.
    @discardableResult
    package mutating func parse(_ text: [UInt8]) throws(JSONError) -> JSONEntry {
        try text.withUnsafeBufferPointer { (bytes) throws(JSONError) in try parse(UnsafeRawBufferPointer(bytes)) }
    }

    /// Parses a text, which replaces the previous one, and returns the entry of its value. After an error the tape is
    /// empty.
    @discardableResult
    package mutating func parse(_ text: String) throws(JSONError) -> JSONEntry {
        try parse(Array(text.utf8))
    }

    /// Returns the memory that an entry and its content are in. Traps if they belong to another, longer text.
    @inline(__always)
    func memory(holding entry: JSONEntry) -> JSONTapeMemory {
        precondition(
            Int(entry.end) <= memory.text.count && Int(entry.next) <= memory.entries.count,
            "the JSON entry belongs to another parse"
        )
        return memory
    }

    /// Calls `body` with the whole text, padding included, which the ranges of entries refer to.
    @inline(__always)
    func withText<Result, Failure: Error>(
        holding entry: JSONEntry,
        _ body: (UnsafeBufferPointer<UInt8>) throws(Failure) -> Result
    ) throws(Failure) -> Result {
        let memory = memory(holding: entry)
        defer { extendLifetime(memory) }
        return try body(UnsafeBufferPointer(memory.text))
    }
}

extension JSONTape {
    /// Returns the value of an object's member, or nil if there is none.
    package func member(_ key: StaticString, of object: JSONEntry) -> JSONEntry? {
        member(of: object, utf8: key.utf8Bytes)
    }

    /// Returns the value of an object's member, or nil if there is none.
    ///
    /// - Parameter other: another value of the object. The search starts there, so it is short if the member usually
    ///   follows that value.
    package func member(_ key: StaticString, of object: JSONEntry, after other: JSONEntry) -> JSONEntry? {
        member(of: object, utf8: key.utf8Bytes, startingAfter: other)
    }

    /// Returns the value of an object's member, or nil if there is none.
    package func member(named key: String, of object: JSONEntry) -> JSONEntry? {
        var key = key
        return key.withUTF8 { member(of: object, utf8: UnsafeRawBufferPointer($0)) }
    }

    /// Whether the entry is a string that stands for exactly these characters.
    package func isString(_ entry: JSONEntry, _ expected: StaticString) -> Bool {
        entry.kind == .string
            && withText(holding: entry) { StringText(entry, in: $0).isEqual(toUTF8: expected.utf8Bytes) }
    }

    /// Returns a string with its escapes decoded; nil if the entry is not a string.
    package func string(of entry: JSONEntry) -> String? {
        entry.kind == .string ? withText(holding: entry) { StringText(entry, in: $0).decoded } : nil
    }

    /// Calls `body` with the UTF-8 of a string, without a copy unless it contains escapes. The pointer is valid inside
    /// `body` only.
    ///
    /// - Returns: the result of `body`; nil if the entry is not a string.
    package func withString<Result>(of entry: JSONEntry, _ body: (UnsafeRawBufferPointer) -> Result) -> Result? {
        guard entry.kind == .string else { return nil }
        return withText(holding: entry) { text in
            let string = StringText(entry, in: text)
            return string.hasEscapes ? Array(DecodedString(string.bytes)).withUnsafeBytes(body) : body(string.bytes)
        }
    }

    /// Returns a number if it is an integer that fits 64 bits, in any notation (`1e2` is 100).
    package func integer(of entry: JSONEntry) -> Int64? {
        entry.kind == .number ? withVerbatimText(of: entry) { DecimalNumber($0).integer } : nil
    }

    /// Returns the double nearest to a number; nil beyond the range of doubles or if the entry is not a number.
    package func double(of entry: JSONEntry) -> Double? {
        entry.kind == .number ? withVerbatimText(of: entry) { DecimalNumber($0).double(text: $0) } : nil
    }

    /// Returns a boolean; nil if the entry is not one.
    package func bool(of entry: JSONEntry) -> Bool? {
        entry.kind == .bool ? withText(holding: entry) { $0[entry.range.lowerBound] == UInt8(ascii: "t") } : nil
    }

    /// Returns the elements of an array; nil if the entry is not an array.
    package func elements(of array: JSONEntry) -> JSONElements? {
        array.kind == .array ? JSONElements(of: array, in: memory(holding: array)) : nil
    }

    /// Returns the members of an object in order; nil if the entry is not an object.
    package func members(of object: JSONEntry) -> JSONMembers? {
        object.kind == .object ? JSONMembers(of: object, in: memory(holding: object)) : nil
    }

    /// Calls `body` with the entry's original text, without a copy. The pointer is valid inside `body` only.
    package func withVerbatimText<Result, Failure: Error>(
        of entry: JSONEntry,
        _ body: (UnsafeRawBufferPointer) throws(Failure) -> Result
    ) throws(Failure) -> Result {
        try withText(holding: entry) { (text) throws(Failure) in
            try body(UnsafeRawBufferPointer(UnsafeBufferPointer(rebasing: text[entry.range])))
        }
    }

    /// Appends the entry's text exactly as it was received.
    package func appendVerbatimText(of entry: JSONEntry, to output: inout [UInt8]) {
        withVerbatimText(of: entry) { output.append(contentsOf: $0) }
    }

    @inline(__always)
    private func member(
        of object: JSONEntry,
        utf8 key: UnsafeRawBufferPointer,
        startingAfter other: JSONEntry? = nil
    ) -> JSONEntry? {
        let (first, end) = (Int(object.index) + 1, Int(object.next))
        guard object.kind == .object, first < end else { return nil }
        let memory = memory(holding: object)
        defer { extendLifetime(memory) }
        let (text, entries) = (UnsafeBufferPointer(memory.text), memory.entries)
        let start = other.map { Int($0.next) } ?? end
        precondition((first...end).contains(start), "the JSON entry belongs to another object")
        var index = start
        repeat {
            if index == end { index = first }
            // Most names differ in length, which the entries show without a look at the text.
            let name = entries[index]
            if !name.isCanonical || name.innerCount == key.count,
                StringText(name, in: text).isEqual(toUTF8: key)
            {
                return entries[index + 1]
            }
            index = Int(entries[index + 1].next)
        } while index != start
        return nil
    }
}

extension StaticString {
    /// The literal's bytes, which live as long as the program.
    fileprivate var utf8Bytes: UnsafeRawBufferPointer {
        UnsafeRawBufferPointer(start: utf8Start, count: utf8CodeUnitCount)
    }
}

extension JSONTape {
    /// Appends the result of JavaScript's `String(value)`: a string without quotes, a number in ECMAScript's format,
    /// `null`, `true` or `false`.
    ///
    /// - Returns: false for arrays and objects, which are not appended.
    package func appendECMAScriptString(of entry: JSONEntry, to output: inout [UInt8]) -> Bool {
        switch entry.kind {
        case .null, .bool:
            appendVerbatimText(of: entry, to: &output)
        case .number:
            withVerbatimText(of: entry) { text in
                if entry.isCanonical { return output.append(contentsOf: text) }
                // JavaScript reads a number beyond the range of doubles as infinity.
                let value = DecimalNumber(text).double(text: text)
                let infinity = text.first == UInt8(ascii: "-") ? -Double.infinity : .infinity
                ECMAScriptNumber.append(value ?? infinity, to: &output)
            }
        case .string:
            withString(of: entry) { output.append(contentsOf: $0) }
        case .array, .object:
            return false
        }
        return true
    }
}

package enum JSONKind: UInt8, Sendable {
    case null, bool, number, string, array, object
}

/// A value, or a key of an object, on a `JSONTape`. Valid until that tape parses again.
package struct JSONEntry: Sendable, Equatable {
    let start: UInt32
    var end: UInt32
    let index: UInt32
    /// The index of the next entry behind this one and its content.
    var next: UInt32
    /// The next key in canonical order: for an object its first key, for a key the one after it. 0 if there is none.
    var nextKey: UInt32
    /// The type of the value; a key is a `.string`.
    package let kind: JSONKind
    /// Whether the text of a scalar value or a key is in canonical form already (RFC 8785). Strings are unless they
    /// contain escapes; of the numbers, only integers of at most 15 characters are recognised.
    package let isCanonical: Bool

    /// The range of the value's text, including the quotes of a string.
    package var range: Range<Int> { Int(start)..<Int(end) }

    /// The length of a string's text without its quotes.
    var innerCount: Int { Int(end &- start) - 2 }
}

/// The elements of an array on a tape.
package struct JSONElements: Sequence, IteratorProtocol {
    private let memory: JSONTapeMemory
    private let end: Int
    private var index: Int

    init(of array: JSONEntry, in memory: JSONTapeMemory) {
        self.memory = memory
        end = Int(array.next)
        index = Int(array.index) + 1
    }

    package mutating func next() -> JSONEntry? {
        guard index < end else { return nil }
        let element = memory.entries[index]
        index = Int(element.next)
        return element
    }
}

/// The members of an object on a tape, in order.
package struct JSONMembers: Sequence, IteratorProtocol {
    private let memory: JSONTapeMemory
    private let end: Int
    private var index: Int

    init(of object: JSONEntry, in memory: JSONTapeMemory) {
        self.memory = memory
        end = Int(object.next)
        index = Int(object.index) + 1
    }

    package mutating func next() -> (key: JSONEntry, value: JSONEntry)? {
        guard index < end else { return nil }
        let (key, value) = (memory.entries[index], memory.entries[index + 1])
        index = Int(value.next)
        return (key, value)
    }
}
