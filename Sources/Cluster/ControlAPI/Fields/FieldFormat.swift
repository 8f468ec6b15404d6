import Basics
import JSON
import Supervision

/// How one kind of value is read, written and described.
///
/// The common formats are here. A format that only one document uses is in that document's file.
package struct FieldFormat<Value>: Sendable {
    /// Reads the field with the given name.
    let read: @Sendable (FieldReader, String) throws(DocumentError) -> Value
    let write: @Sendable (Value) -> JSONValue
    let schema: @Sendable () -> JSONValue

    /// Returns the same format with another schema.
    func described(as schema: @escaping @autoclosure @Sendable () -> JSONValue) -> FieldFormat {
        FieldFormat(read: read, write: write, schema: schema)
    }

    /// Returns a format with the same JSON, for a property of another type.
    func converted<Property>(
        read toProperty: @escaping @Sendable (Value) -> Property,
        write fromProperty: @escaping @Sendable (Property) -> Value
    ) -> FieldFormat<Property> {
        FieldFormat<Property>(
            read: { reader, name throws(DocumentError) in toProperty(try read(reader, name)) },
            write: { write(fromProperty($0)) },
            schema: schema
        )
    }

    /// The same format, with null for nil. ``FieldCoder/nullable(_:_:_:)`` is simpler if the schema requires the field.
    var orNull: FieldFormat<Value?> {
        FieldFormat<Value?>(
            read: { reader, name throws(DocumentError) in try read(reader, name) },
            write: { .optional($0, write) },
            schema: { JSONSchema.orNull(schema()) }
        )
    }
}

// MARK: Text

extension FieldFormat<String> {
    package static let text = FieldFormat(
        read: { reader, name throws(DocumentError) in try reader.string(name) },
        write: { .string($0) },
        schema: { JSONSchema.text }
    )

    /// RFC 3339. The reader accepts any text.
    static let time = text.described(as: JSONSchema.time)
}

extension FieldFormat<[String]> {
    static let texts = FieldFormat(
        read: { reader, name throws(DocumentError) in try reader.strings(name) },
        write: { .strings($0) },
        schema: { JSONSchema.list(JSONSchema.text) }
    )
}

extension FieldFormat<[[String]]> {
    static let textLists = FieldFormat(
        read: { reader, name throws(DocumentError) in try reader.lists(name) },
        write: { .array($0.map(JSONValue.strings)) },
        schema: { JSONSchema.list(JSONSchema.list(JSONSchema.text)) }
    )
}

extension FieldFormat<[String: String]> {
    /// An object of strings, ordered by name.
    static let variables = FieldFormat(
        read: { reader, name throws(DocumentError) in try reader.object(name).variables() },
        write: { .variables($0) },
        schema: { JSONSchema.dictionary(JSONSchema.text) }
    )
}

// MARK: Nodes

extension FieldFormat<NodeName> {
    package static let node = FieldFormat(
        read: { reader, name throws(DocumentError) in try reader.node(name) },
        write: { .node($0) },
        schema: { JSONSchema.text }
    )
}

extension FieldFormat<[NodeName]> {
    static let nodes = FieldFormat(
        read: { reader, name throws(DocumentError) in try reader.nodes(name) },
        write: { .nodes($0) },
        schema: FieldFormat<[String]>.texts.schema
    )
}

extension FieldFormat<[[NodeName]]> {
    static let nodeLists = FieldFormat(
        read: { reader, name throws(DocumentError) in try reader.decode(name) },
        write: { .array($0.map(JSONValue.nodes)) },
        schema: FieldFormat<[[String]]>.textLists.schema
    )
}

// MARK: Flags and numbers

extension FieldFormat<Bool> {
    package static let flag = FieldFormat(
        read: { reader, name throws(DocumentError) in try reader.bool(name) },
        write: { .bool($0) },
        schema: { JSONSchema.flag }
    )
}

extension FieldFormat<Int> {
    /// A whole number from 0 to `Int32.max`.
    package static let count = count(in: 0...Int(Int32.max))
    /// A whole number from 0 to `Int.max`.
    package static let largeCount = count(in: 0...Int.max)
    static let port = count(in: 0...65_535)

    /// Returns the format of a whole number. The reader checks the range, but the schema does not state it.
    static func count(in range: ClosedRange<Int>) -> FieldFormat {
        FieldFormat(
            read: { reader, name throws(DocumentError) in try reader.integer(name, in: range) },
            write: { .integer($0) },
            schema: { JSONSchema.count }
        )
    }
}

extension FieldFormat<Int64> {
    /// A time in microseconds since 1970.
    static let microseconds = FieldFormat<Int>.largeCount.converted(read: { Int64($0) }, write: { Int($0) })
}

extension FieldFormat<Double> {
    /// A number of seconds, written to the millisecond.
    static let seconds = FieldFormat(
        read: { reader, name throws(DocumentError) in try reader.double(name) },
        write: { .seconds($0) },
        schema: { JSONSchema.seconds }
    )

    /// Returns the format of a number of seconds. The reader checks the range, but the schema does not state it.
    static func seconds(in range: ClosedRange<Double>) -> FieldFormat {
        FieldFormat(
            read: { reader, name throws(DocumentError) in try reader.double(name, in: range) },
            write: { .seconds($0) },
            schema: { JSONSchema.seconds }
        )
    }
}

extension FieldFormat<Duration> {
    /// Returns the format of a duration that is written as a number of seconds.
    static func duration(_ seconds: FieldFormat<Double>) -> FieldFormat {
        seconds.converted(read: { .seconds($0) }, write: { $0.seconds })
    }
}

// MARK: Enums

/// An enum that is written as its raw value.
typealias WordEnum = CaseIterable & RawRepresentable<String> & Sendable

extension FieldFormat where Value: WordEnum {
    private static var words: [String] { Value.allCases.map { $0.rawValue } }

    /// Returns the format of an enum. The reader refuses an unknown word.
    ///
    /// - Parameter expected: what the error message asks for; nil to list all words.
    static func word(expected: String? = nil) -> FieldFormat {
        FieldFormat(
            read: { reader, name throws(DocumentError) in
                if let value = Value(rawValue: try reader.string(name)) { return value }
                throw reader.bad(name, expected ?? "one of \(words.joined(separator: ", "))")
            },
            write: { .string($0.rawValue) },
            schema: { JSONSchema.words(words) }
        )
    }
}

extension FieldFormat {
    /// Returns the format of an enum to which a later release may add cases. An unknown word is read as nil.
    static func wordIfKnown<Word: WordEnum>() -> FieldFormat where Value == Word? {
        FieldFormat(
            read: { reader, name throws(DocumentError) in Word(rawValue: try reader.string(name)) },
            write: { .optional($0?.rawValue, JSONValue.string) },
            schema: { FieldFormat<Word>.word().schema() }
        )
    }
}

// MARK: Documents within documents

extension FieldFormat where Value: APIDocument {
    /// Returns the format of a nested document.
    ///
    /// - Parameter schemaName: the document's name in `OpenAPI.schemas`; nil to describe the document in place.
    static func object(named schemaName: String? = nil) -> FieldFormat {
        FieldFormat(
            read: { reader, name throws(DocumentError) in try Value(try reader.object(name)) },
            write: { $0.json },
            schema: { schemaName.map(JSONSchema.reference) ?? Value.schema }
        )
    }
}

extension FieldFormat {
    /// Returns the format of an array of documents.
    ///
    /// - Parameter schemaName: the documents' name in `OpenAPI.schemas`; nil to describe them in place.
    static func objects<Item: APIDocument>(named schemaName: String? = nil) -> FieldFormat where Value == [Item] {
        FieldFormat(
            read: { reader, name throws(DocumentError) in try reader.objects(name).map(Item.init) },
            write: { items in .array(items.map { $0.json }) },
            schema: { JSONSchema.list(schemaName.map(JSONSchema.reference) ?? Item.schema) }
        )
    }
}
