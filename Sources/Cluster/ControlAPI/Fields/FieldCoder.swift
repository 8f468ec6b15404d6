import JSON

/// Reads, writes or describes the fields that an ``APIDocument`` declares.
///
/// | declaration          | is written               | if it is missing or null | the schema requires it |
/// |----------------------|--------------------------|--------------------------|------------------------|
/// | `required`           | always                   | an error                 | yes                    |
/// | `nullable`           | always, nil as null      | nil                      | yes                    |
/// | `optional`           | unless it is nil         | nil                      | no                     |
/// | `optional(default:)` | unless it is the default | the default              | no                     |
/// | `defaulted`          | always                   | the default              | no                     |
///
/// The coder keeps the first error instead of throwing it, so that a declaration needs no `try`.
package struct FieldCoder {
    enum Job {
        case read(FieldReader)
        case write
        case describe
    }

    private let job: Job
    private(set) var firstError: DocumentError?
    private(set) var written: [JSONObject.Member] = []
    private(set) var described: [DeclaredField] = []

    init(_ job: Job) {
        self.job = job
        // A status has a small object for each link. This saves two allocations for each of them.
        if case .write = job { written.reserveCapacity(4) }
    }

    // MARK: Declarations

    /// Declares a field that is always present.
    package mutating func required<Value>(_ name: String, _ value: inout Value, _ format: FieldFormat<Value>) {
        switch job {
        case .read(let reader):
            value = read(name, format, from: reader) ?? value
        case .write:
            write(name, format.write(value))
        case .describe:
            describe(name, isRequired: true, format.schema)
        }
    }

    /// Declares a field that is null if the value is nil.
    mutating func nullable<Value>(_ name: String, _ value: inout Value?, _ format: FieldFormat<Value>) {
        switch job {
        case .read(let reader):
            value = readIfPresent(name, format, from: reader)
        case .write:
            write(name, .optional(value, format.write))
        case .describe:
            describe(name, isRequired: true) { JSONSchema.orNull(format.schema()) }
        }
    }

    /// Declares a field that is left out if the value is nil.
    package mutating func optional<Value>(_ name: String, _ value: inout Value?, _ format: FieldFormat<Value>) {
        switch job {
        case .read(let reader):
            value = readIfPresent(name, format, from: reader)
        case .write:
            if let value { write(name, format.write(value)) }
        case .describe:
            describe(name, isRequired: false, format.schema)
        }
    }

    /// Declares a field that is left out if it has the default value.
    mutating func optional<Value: Equatable>(
        _ name: String,
        _ value: inout Value,
        _ format: FieldFormat<Value>,
        default defaultValue: Value
    ) {
        switch job {
        case .read(let reader):
            value = readIfPresent(name, format, from: reader) ?? defaultValue
        case .write:
            if value != defaultValue { write(name, format.write(value)) }
        case .describe:
            describe(name, isRequired: false, format.schema)
        }
    }

    /// Declares a field that we always write, but that the schema lets other programs leave out.
    mutating func defaulted<Value>(
        _ name: String,
        _ value: inout Value,
        _ format: FieldFormat<Value>,
        default defaultValue: Value
    ) {
        switch job {
        case .read(let reader):
            value = readIfPresent(name, format, from: reader) ?? defaultValue
        case .write:
            write(name, format.write(value))
        case .describe:
            describe(name, isRequired: false, format.schema)
        }
    }

    /// Declares an optional field with JSON of the user's own, which is passed on unchecked, even if it is null.
    mutating func verbatim(_ name: String, _ value: inout JSONValue?) {
        switch job {
        case .read(let reader):
            value = reader.json(name)
        case .write:
            if let value { write(name, value) }
        case .describe:
            describe(name, isRequired: false) { JSONSchema.anyObject }
        }
    }

    /// Declares a query parameter without a default.
    mutating func parameter<Value>(
        _ name: String,
        _ value: inout Value?,
        _ format: ParameterFormat<Value>,
        summary: () -> String
    ) {
        guard case .describe = job else { return optional(name, &value, format.field) }
        described.append(DeclaredField(name, isRequired: false, summary: summary(), schema: format.field.schema()))
    }

    /// Declares a query parameter whose default is the value that its property has.
    mutating func parameter<Value>(
        _ name: String,
        _ value: inout Value,
        _ format: ParameterFormat<Value>,
        summary: () -> String
    ) {
        guard case .describe = job else { return defaulted(name, &value, format.field, default: value) }
        let schema = format.field.schema().adding("default", format.field.write(value))
        described.append(DeclaredField(name, isRequired: false, summary: summary(), schema: schema))
    }

    // MARK: Rules beyond a single field's format

    /// The object that is being read; nil while writing or describing.
    var reader: FieldReader? {
        guard case .read(let reader) = job else { return nil }
        return reader
    }

    var isReading: Bool { reader != nil }

    /// Returns whether an object is being read, and has a value other than null for this field.
    func has(_ name: String) -> Bool { reader?.has(name) ?? false }

    /// Refuses the object that is being read, unless the condition holds.
    mutating func check(_ condition: Bool, _ name: String, expected: @autoclosure () -> String) {
        guard !condition, let reader else { return }
        refuse(reader.bad(name, expected()))
    }

    mutating func refuse(_ error: DocumentError) {
        if firstError == nil { firstError = error }
    }

    // MARK: The three jobs

    /// Returns nil if the field is invalid.
    private mutating func read<Value>(_ name: String, _ format: FieldFormat<Value>, from reader: FieldReader) -> Value?
    {
        do {
            return try format.read(reader, name)
        } catch {
            refuse(error)
            return nil
        }
    }

    private mutating func readIfPresent<Value>(
        _ name: String,
        _ format: FieldFormat<Value>,
        from reader: FieldReader
    ) -> Value? {
        guard reader.has(name) else { return nil }
        return read(name, format, from: reader)
    }

    private mutating func write(_ name: String, _ value: JSONValue) {
        written.append(JSONObject.Member(key: name, value: value))
    }

    private mutating func describe(_ name: String, isRequired: Bool, _ schema: @escaping () -> JSONValue) {
        described.append(DeclaredField(name, isRequired: isRequired, schema: schema()))
    }
}
