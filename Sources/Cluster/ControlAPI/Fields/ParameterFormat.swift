import Basics
import JSON

/// How one kind of query parameter is read, written and described. Unlike a field in JSON, it always arrives as text.
struct ParameterFormat<Value: Sendable>: Sendable {
    let field: FieldFormat<Value>

    /// - Parameters:
    ///   - expected: what the error message asks for.
    ///   - parse: returns nil for an invalid text.
    init(
        _ expected: String,
        schema: JSONValue,
        write: @escaping @Sendable (Value) -> JSONValue,
        parse: @escaping @Sendable (String) -> Value?
    ) {
        field = FieldFormat(
            read: { reader, name throws(DocumentError) in
                let text = try reader.string(name)
                guard let value = parse(text) else { throw .badParameter(name: name, text: text, expected: expected) }
                return value
            },
            write: write,
            schema: { schema }
        )
    }
}

extension ParameterFormat<String> {
    static let text = Self("text", schema: JSONSchema.text, write: JSONValue.string) { $0 }
}

extension ParameterFormat<Bool> {
    /// A name without a value, as in `?keep`, means true.
    static let flag = Self("true or false", schema: JSONSchema.flag, write: JSONValue.bool) {
        ["true": true, "1": true, "": true, "false": false, "0": false][$0]
    }
}

extension ParameterFormat where Value: FixedWidthInteger {
    static func integer(
        _ expected: String,
        in range: ClosedRange<Value> = .min ... .max,
        schema: JSONValue = ["type": "integer"]
    ) -> Self {
        Self(expected, schema: schema, write: { .integer($0) }) { Value($0).flatMap { range ~= $0 ? $0 : nil } }
    }
}

extension ParameterFormat<Signal> {
    static let signal = Self(
        "a signal such as HUP",
        schema: JSONSchema.text,
        write: { .string($0.name) },
        parse: Signal.init
    )
}

extension ParameterFormat<Int32> {
    static let thread = integer("the id of a process or thread", in: 1 ... .max)
}

extension ParameterFormat<Int> {
    static let cursor = integer("the id of an event", in: 0 ... .max, schema: JSONSchema.count)
    static let transactions = integer("a number of transactions", in: 0 ... .max, schema: JSONSchema.count)
    static let ordinal = integer(
        "1 to \(MessageDrop.counts.upperBound)",
        in: MessageDrop.counts,
        schema: ["type": "integer", "minimum": 1]
    )

    static var clockOffset: Self {
        let limit = Route.maxClockOffsetSeconds
        return integer("a whole number from \(-limit) to \(limit)", in: -limit...limit)
    }

    /// Returns the format of a count in which `all` stands for `Int.max`.
    static func countOrAll(_ schemaType: JSONValue) -> Self {
        Self("a count, or all", schema: ["type": schemaType], write: { .integer($0) }) {
            $0 == "all" ? .max : Int($0).flatMap { $0 >= 0 ? $0 : nil }
        }
    }
}

extension ParameterFormat<Double> {
    static let share = Self(
        "a share from 0 to below 1",
        schema: ["type": "number", "minimum": 0, "exclusiveMaximum": 1],
        write: { .optional(JSONNumber($0), JSONValue.number) },
        parse: { Double($0).flatMap { 0..<1 ~= $0 ? $0 : nil } }
    )
}

extension ParameterFormat<Duration> {
    static let seconds = seconds(schema: JSONSchema.number(upTo: APICall.maxSeconds))

    static func seconds(schema: JSONValue) -> Self {
        Self(
            "seconds, from 0 to \(APICall.maxSeconds)",
            schema: schema,
            write: { .optional(JSONNumber($0.seconds), JSONValue.number) },
            parse: { Double($0).flatMap { 0...Double(APICall.maxSeconds) ~= $0 ? .seconds($0) : nil } }
        )
    }
}

extension ParameterFormat<SectorPattern> {
    static let sectorPattern = Self(
        SectorPattern.expectation,
        schema: ["type": "string", "pattern": "^[01]{1,64}$"],
        write: { .string($0.text) },
        parse: { SectorPattern($0) }
    )
}

extension ParameterFormat<FileCall.Operation> {
    static var fileOperation: Self {
        let words = Value.allCases.map(\.rawValue)
        let expected = "one of \(words.joined(separator: ", "))"
        return Self(expected, schema: JSONSchema.words(words), write: { .string($0.rawValue) }) { Value(rawValue: $0) }
    }
}
