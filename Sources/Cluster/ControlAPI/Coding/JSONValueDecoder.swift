import JSON

extension Decodable {
    /// Decodes the JSON that `encoded` has produced.
    ///
    /// - Parameter name: what an error message calls the value.
    package init(decoding json: JSONValue, name: String = "the message") throws(DocumentError) {
        do {
            try self.init(from: JSONValueDecoder(value: json, name: name))
        } catch {
            throw error as? DocumentError ?? .senseless(path: "\(Self.self)", problem: "\(error)")
        }
    }

    package init(decodingText bytes: some Sequence<UInt8>) throws(DocumentError) {
        try self.init(decoding: try JSONValue(document: bytes))
    }
}

extension FieldReader {
    func decode<Value: Decodable>(_ name: String) throws(DocumentError) -> Value {
        try Value(decoding: json(name) ?? .null, name: name)
    }
}

/// The counterpart of ``JSONValueEncoder``.
private struct JSONValueDecoder: Decoder {
    let value: JSONValue
    /// The name of the field that is being decoded, for error messages.
    let name: String

    var codingPath: [any CodingKey] { [] }
    var userInfo: [CodingUserInfoKey: Any] { [:] }

    func container<Key>(keyedBy: Key.Type) throws -> KeyedDecodingContainer<Key> {
        KeyedDecodingContainer(Members(object: try require(value.object, "an object")))
    }

    func unkeyedContainer() throws -> any UnkeyedDecodingContainer {
        Elements(elements: try require(value.array, "an array"), name: name)
    }

    func singleValueContainer() -> any SingleValueDecodingContainer { self }

    private func require<Value>(_ value: Value?, _ expected: String) throws(DocumentError) -> Value {
        guard let value else { throw .badField(path: name, expected: expected) }
        return value
    }

    private struct Members<Key: CodingKey>: KeyedDecodingContainerProtocol {
        let object: JSONObject
        var codingPath: [any CodingKey] { [] }

        /// A dictionary reads this property to list its keys. An enum reads it to find its case, which is in the field `type`.
        var allKeys: [Key] {
            // The key type of a dictionary accepts any string, while an enum's accepts only the names of its cases.
            let isDictionary = Key(stringValue: "") != nil
            let names = isDictionary ? object.members.map(\.key) : [object[JSONValueEncoder.caseKey]?.string ?? ""]
            return names.compactMap(Key.init(stringValue:))
        }

        func contains(_ key: Key) -> Bool { object[key.stringValue] != nil }
        func decodeNil(forKey key: Key) -> Bool { object[key.stringValue] == .null }

        func decode<Value: Decodable>(_: Value.Type, forKey key: Key) throws -> Value {
            try Value(from: JSONValueDecoder(value: object[key.stringValue] ?? .null, name: key.stringValue))
        }

        /// Returns a container for the same object, because an enum's associated values are stored next to `type`.
        func nestedContainer<Nested>(keyedBy: Nested.Type, forKey: Key) -> KeyedDecodingContainer<Nested> {
            KeyedDecodingContainer(Members<Nested>(object: object))
        }

        func nestedUnkeyedContainer(forKey: Key) -> any UnkeyedDecodingContainer { neverSynthesised() }
        func superDecoder() -> any Decoder { neverSynthesised() }
        func superDecoder(forKey: Key) -> any Decoder { neverSynthesised() }
    }

    private struct Elements: UnkeyedDecodingContainer {
        let elements: [JSONValue]
        let name: String
        var currentIndex = 0
        var codingPath: [any CodingKey] { [] }
        var count: Int? { elements.count }
        var isAtEnd: Bool { currentIndex == elements.count }

        mutating func decode<Value: Decodable>(_: Value.Type) throws -> Value {
            guard !isAtEnd else { throw DocumentError.badField(path: name, expected: "more elements") }
            currentIndex += 1
            return try Value(from: JSONValueDecoder(value: elements[currentIndex - 1], name: name))
        }

        func decodeNil() -> Bool { neverSynthesised() }
        func nestedContainer<Nested>(keyedBy: Nested.Type) -> KeyedDecodingContainer<Nested> { neverSynthesised() }
        func nestedUnkeyedContainer() -> any UnkeyedDecodingContainer { neverSynthesised() }
        func superDecoder() -> any Decoder { neverSynthesised() }
    }
}

extension JSONValueDecoder: SingleValueDecodingContainer {
    func decodeNil() -> Bool { value == .null }
    func decode(_: Bool.Type) throws -> Bool { try require(value.bool, "true or false") }
    func decode(_: String.Type) throws -> String { try require(value.string, "a string") }
    func decode(_: Double.Type) throws -> Double { try require(value.number?.double, "a number") }
    func decode(_: Float.Type) throws -> Float { Float(try decode(Double.self)) }
    func decode<Value: Decodable>(_: Value.Type) throws -> Value { try Value(from: self) }

    func decode<Number: FixedWidthInteger & Decodable>(_: Number.Type) throws -> Number {
        try require(value.number.flatMap { Number($0.text) }, "a whole number that is in range")
    }
}

extension JSONValue: Decodable {
    package init(from decoder: any Decoder) {
        guard let decoder = decoder as? JSONValueDecoder else { neverSynthesised() }
        self = decoder.value
    }
}
