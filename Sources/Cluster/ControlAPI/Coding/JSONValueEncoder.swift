// Messages between our own processes are `Codable`, so the declaration of the type is their only description. Both ends
// are the same build (see `Version.compatibility`), so these messages need none of the ranges, defaults and schemas
// that `FieldCoder` gives to the documents of the API.
//
// An enum is encoded as one flat object. The field `type` holds the name of the case, and each associated value gets its
// own field:
//
//     WireOrder.sync(request: 3)      {"type":"sync","request":3}

import JSON

extension Encodable {
    /// The value as a message to another of our processes.
    package var encoded: JSONValue {
        let encoder = JSONValueEncoder()
        do {
            try encode(to: encoder)
        } catch {
            preconditionFailure("cannot encode \(Self.self): \(error)")
        }
        return encoder.value
    }
}

/// Builds the JSON of one value. It supports what the compiler synthesises for structs and enums.
final class JSONValueEncoder: Encoder {
    /// The JSON field that holds the name of an enum case.
    static let caseKey = "type"

    fileprivate var scalar: JSONValue?
    private var members: [JSONObject.Member]?
    private var elements: [JSONValue] = []

    fileprivate var value: JSONValue {
        scalar ?? members.map { .object(JSONObject(uniqueMembers: $0)) } ?? .array(elements)
    }

    var codingPath: [any CodingKey] { [] }
    var userInfo: [CodingUserInfoKey: Any] { [:] }

    func container<Key>(keyedBy: Key.Type) -> KeyedEncodingContainer<Key> {
        if members == nil { members = [] }
        return KeyedEncodingContainer(Members(encoder: self))
    }

    func unkeyedContainer() -> any UnkeyedEncodingContainer { Elements(encoder: self) }
    func singleValueContainer() -> any SingleValueEncodingContainer { self }

    private struct Members<Key: CodingKey>: KeyedEncodingContainerProtocol {
        let encoder: JSONValueEncoder
        var codingPath: [any CodingKey] { [] }

        func encodeNil(forKey key: Key) { encode(JSONValue.null, forKey: key) }

        func encode(_ value: some Encodable, forKey key: Key) {
            encoder.members?.append(JSONObject.Member(key: key.stringValue, value: value.encoded))
        }

        /// Writes the name of an enum case to `type`, and returns a container for its associated values.
        func nestedContainer<Nested>(keyedBy keys: Nested.Type, forKey key: Key) -> KeyedEncodingContainer<Nested> {
            encoder.members = [JSONObject.Member(key: caseKey, value: .string(key.stringValue))]
            return encoder.container(keyedBy: keys)
        }

        func nestedUnkeyedContainer(forKey: Key) -> any UnkeyedEncodingContainer { neverSynthesised() }
        func superEncoder() -> any Encoder { neverSynthesised() }
        func superEncoder(forKey: Key) -> any Encoder { neverSynthesised() }
    }

    private struct Elements: UnkeyedEncodingContainer {
        let encoder: JSONValueEncoder
        var codingPath: [any CodingKey] { [] }
        var count: Int { encoder.elements.count }

        func encodeNil() { encode(JSONValue.null) }
        func encode(_ value: some Encodable) { encoder.elements.append(value.encoded) }
        func nestedContainer<Nested>(keyedBy: Nested.Type) -> KeyedEncodingContainer<Nested> { neverSynthesised() }
        func nestedUnkeyedContainer() -> any UnkeyedEncodingContainer { neverSynthesised() }
        func superEncoder() -> any Encoder { neverSynthesised() }
    }
}

extension JSONValueEncoder: SingleValueEncodingContainer {
    func encodeNil() { scalar = .null }
    func encode(_ value: Bool) { scalar = .bool(value) }
    func encode(_ value: String) { scalar = .string(value) }
    func encode(_ value: Double) { scalar = .optional(JSONNumber(value), JSONValue.number) }
    func encode(_ value: Float) { encode(Double(value)) }
    func encode(_ value: some FixedWidthInteger & Encodable) { scalar = .integer(value) }
    func encode(_ value: some Encodable) { scalar = value.encoded }
}

extension JSONValue: Encodable {
    package func encode(to encoder: any Encoder) throws {
        guard let encoder = encoder as? JSONValueEncoder else {
            throw EncodingError.invalidValue(self, .init(codingPath: [], debugDescription: "needs a JSONValueEncoder"))
        }
        encoder.scalar = self
    }
}

/// Traps for a part of `Codable` that only a class or a hand-written conformance would use.
func neverSynthesised(_ function: StaticString = #function) -> Never {
    preconditionFailure("messages between processes do not support \(function)")
}
