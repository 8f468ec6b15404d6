// A document declares each of its fields in one line. Its reader, its writer and its schema follow from these lines.
//
//     mutating func declareFields(_ fields: inout FieldCoder) {
//         fields.required("name", &name, .text)
//         fields.nullable("pid", &pid, .count)
//         fields.optional("keep_data", &keepsData, .flag, default: false)
//     }
//
//     APIDocument   the protocol, which provides `init(parsing:)`, `json` and `schema`
//     FieldCoder    reads, writes or describes each field; its methods differ in what a missing field means
//     FieldFormat   how one kind of value looks in JSON
//     JSONSchema    the pieces of a schema
//
// A synthesised `Codable` cannot express ranges, defaults or a schema. A table of key paths would read much like this
// function, but every short-lived command would first have to instantiate the key paths.

import JSON

/// A JSON object of the control API.
package protocol APIDocument: Sendable {
    /// A value for the reader to fill in. Only the properties that have no field keep what they hold here.
    static var blank: Self { get }

    static var unknownFields: UnknownFields { get }

    /// Passes each field to the coder, in the order in which the fields are written.
    ///
    /// Writing calls this on a copy, so it cannot change the document that is written.
    mutating func declareFields(_ fields: inout FieldCoder)

    /// The document's JSON Schema. Only a document with several shapes has to provide its own.
    static var schema: JSONValue { get }
}

/// What the reader of a document does with a field that the document does not declare.
package enum UnknownFields: Sendable {
    /// For responses, so that a new field does not require another ``Version/compatibility``.
    case ignored
    /// For requests. The ``FieldReader`` refuses the field if it is strict, and otherwise notes the field's name.
    case checked
    /// Like ``checked``, and ``APIDocument/init(parsing:)`` uses a strict reader.
    case refused
}

extension APIDocument {
    package static var unknownFields: UnknownFields { .ignored }

    package static var schema: JSONValue { JSONSchema.object(blank.declaredFields) }

    package init(parsing bytes: some Sequence<UInt8>) throws(DocumentError) {
        try self.init(try FieldReader(parsing: bytes, isStrict: Self.unknownFields == .refused))
    }

    /// - Throws: the error of the first invalid field, in the order of the declarations.
    package init(_ reader: FieldReader) throws(DocumentError) {
        self = Self.blank
        if Self.unknownFields != .ignored {
            try reader.expect(declaredFields.map(\.name))
        }
        var coder = FieldCoder(.read(reader))
        declareFields(&coder)
        if let error = coder.firstError { throw error }
    }

    package var json: JSONValue { .object(JSONObject(uniqueMembers: jsonMembers)) }

    var jsonMembers: [JSONObject.Member] {
        var copy = self
        var coder = FieldCoder(.write)
        copy.declareFields(&coder)
        return coder.written
    }

    package var declaredFields: [DeclaredField] {
        var copy = self
        var coder = FieldCoder(.describe)
        copy.declareFields(&coder)
        return coder.described
    }
}
