import JSON
import Supervision

/// An invalid document: one of the control API, or the state file.
package enum DocumentError: Error, Equatable, Sendable, CustomStringConvertible {
    case notJSON(String)
    /// A field is missing or has the wrong type. The path is written `nodes[2].state`.
    case badField(path: String, expected: String)
    /// A field has the right type but makes no sense.
    case senseless(path: String, problem: String)
    case badParameter(name: String, text: String, expected: String)
    /// The name matches no node and no role.
    case unknownNode(String)

    package var description: String {
        switch self {
        case .notJSON(let problem): "not JSON: \(problem)"
        case .badField(let path, let expected): "\(path): expected \(expected)"
        case .senseless(let path, let problem): "\(path): \(problem)"
        case .badParameter(let name, let text, let expected): "\(name) is \"\(text)\"; expected \(expected)"
        case .unknownNode(let word): "there is no node \(word)"
        }
    }
}

/// The names of the fields and parameters of a request that were ignored, because they are unknown.
package final class IgnoredFields {
    /// In the order in which they were found.
    package private(set) var names: [String] = []

    /// A request may have any number of them, and the first few are enough to find a mistake.
    private static let maxCount = 16

    package init() {}

    package func add(_ found: some Sequence<String>) {
        for name in found where names.count < Self.maxCount && !names.contains(name) { names.append(name) }
    }
}

/// Reads the fields of a JSON object. Errors name the wrong field. Unknown fields are ignored, so that an older program
/// understands a newer one, unless the reader is strict.
package struct FieldReader {
    private let value: JSONValue
    private let path: String
    /// Whether ``expect(_:)`` refuses other fields, in this object and in those within it.
    private let isStrict: Bool
    /// Where ``expect(_:)`` notes other fields if the reader is not strict.
    private let ignored: IgnoredFields?

    /// - Parameter path: the object's path in error messages; empty for a whole document.
    package init(
        _ value: JSONValue,
        path: String = "",
        isStrict: Bool = false,
        noting ignored: IgnoredFields? = nil
    ) throws(DocumentError) {
        guard case .object = value else {
            throw .badField(path: path.isEmpty ? "the document" : path, expected: "an object")
        }
        self.value = value
        self.path = path
        self.isStrict = isStrict
        self.ignored = ignored
    }

    package init(
        parsing bytes: some Sequence<UInt8>,
        isStrict: Bool = false,
        noting ignored: IgnoredFields? = nil
    ) throws(DocumentError) {
        try self.init(try JSONValue(document: bytes), isStrict: isStrict, noting: ignored)
    }

    /// The names of all fields.
    package var names: [String] {
        guard case .object(let object) = value else { return [] }
        return object.members.map(\.key)
    }

    package func has(_ name: String) -> Bool {
        value[name].map { $0 != .null } ?? false
    }

    package func bad(_ name: String, _ expected: String) -> DocumentError {
        .badField(path: path(of: name), expected: expected)
    }

    /// Names all fields that the object may have.
    ///
    /// - Throws: if the reader is strict and the object has another one.
    package func expect(_ known: [String]) throws(DocumentError) {
        ignored?.add(names.filter { !known.contains($0) }.map(path(of:)))
        guard isStrict, let other = names.first(where: { !known.contains($0) }) else { return }
        let expected = known.isEmpty ? "none" : known.joined(separator: ", ")
        throw .senseless(path: path(of: other), problem: "unknown member; expected \(expected)")
    }

    private func path(of name: String) -> String { path.isEmpty ? name : "\(path).\(name)" }

    // MARK: Required fields

    package func string(_ name: String) throws(DocumentError) -> String {
        guard let string = value[name]?.string else { throw bad(name, "a string") }
        return string
    }

    package func node(_ name: String) throws(DocumentError) -> NodeName {
        guard let node = NodeName(linkEnd: try string(name)) else { throw bad(name, "the name of a node") }
        return node
    }

    package func nodes(_ name: String) throws(DocumentError) -> [NodeName] {
        try array(name, of: "names of nodes") { $0.string.flatMap(NodeName.init(linkEnd:)) }
    }

    package func bool(_ name: String) throws(DocumentError) -> Bool {
        guard let bool = value[name]?.bool else { throw bad(name, "true or false") }
        return bool
    }

    package func integer(_ name: String, in range: ClosedRange<Int> = 0...Int(Int32.max)) throws(DocumentError) -> Int {
        guard let integer = value[name]?.number?.integer, let number = Int(exactly: integer), range.contains(number)
        else { throw bad(name, "a whole number from \(range.lowerBound) to \(range.upperBound)") }
        return number
    }

    /// Returns a number that may use all 64 bits, as some of the kernel's do.
    package func unsigned(_ name: String) throws(DocumentError) -> UInt64 {
        guard let text = value[name]?.number?.text, let number = UInt64(text) else {
            throw bad(name, "a whole number from 0 to \(UInt64.max)")
        }
        return number
    }

    package func double(_ name: String) throws(DocumentError) -> Double {
        guard let double = value[name]?.number?.double else { throw bad(name, "a number") }
        return double
    }

    package func double(_ name: String, in range: ClosedRange<Double>) throws(DocumentError) -> Double {
        let double = try double(name)
        guard range.contains(double) else {
            throw bad(name, "a number from \(range.lowerBound) to \(range.upperBound)")
        }
        return double
    }

    package func object(_ name: String) throws(DocumentError) -> FieldReader {
        guard let field = value[name] else { throw bad(name, "an object") }
        return try FieldReader(field, path: path(of: name), isStrict: isStrict, noting: ignored)
    }

    package func strings(_ name: String) throws(DocumentError) -> [String] {
        try array(name, of: "strings") { $0.string }
    }

    package func objects(_ name: String) throws(DocumentError) -> [FieldReader] {
        guard let elements = value[name]?.array else { throw bad(name, "an array of objects") }
        var readers: [FieldReader] = []
        for (index, element) in elements.enumerated() {
            let path = "\(path(of: name))[\(index)]"
            readers.append(try FieldReader(element, path: path, isStrict: isStrict, noting: ignored))
        }
        return readers
    }

    /// Returns all members, which must be strings.
    package func variables() throws(DocumentError) -> [String: String] {
        var variables: [String: String] = [:]
        // A look-up by name for each of thousands of files would take the square of their number.
        for member in value.object?.members ?? [] {
            guard let text = member.value.string else { throw bad(member.key, "a string") }
            variables[member.key] = text
        }
        return variables
    }

    package func lists(_ name: String) throws(DocumentError) -> [[String]] {
        try array(name, of: "arrays of strings") { element -> [String]? in
            let strings = element.array?.compactMap(\.string)
            return strings?.count == element.array?.count ? strings : nil
        }
    }

    /// Returns lists of two nodes each.
    func pairs(_ name: String) throws(DocumentError) -> [[String]] {
        let pairs = try lists(name)
        guard pairs.allSatisfy({ $0.count == 2 }) else { throw bad(name, "pairs of nodes") }
        return pairs
    }

    /// - Parameter read: returns nil for an element that is not of this kind.
    private func array<Item>(
        _ name: String,
        of kind: String,
        _ read: (JSONValue) -> Item?
    ) throws(DocumentError) -> [Item] {
        let elements = value[name]?.array
        guard let items = elements?.compactMap(read), items.count == elements?.count else {
            throw bad(name, "an array of \(kind)")
        }
        return items
    }

    // MARK: Fields that may be absent or null

    package func optional<Result>(
        _ name: String,
        _ read: (String) throws(DocumentError) -> Result
    ) throws(DocumentError) -> Result? {
        has(name) ? try read(name) : nil
    }

    package func optionalInteger(
        _ name: String,
        in range: ClosedRange<Int> = 0...Int(Int32.max)
    ) throws(DocumentError) -> Int? {
        has(name) ? try integer(name, in: range) : nil
    }

    package func json(_ name: String) -> JSONValue? { value[name] }
}

extension JSONValue {
    /// The limits of a document: enough for a thousand nodes, each of which names all others.
    private static let documentLimits = JSONLimits(bytes: 64 << 20, entries: 1 << 22)

    init(document bytes: some Sequence<UInt8>) throws(DocumentError) {
        let bytes = Array(bytes)
        do {
            try self.init(parsing: bytes, limits: Self.documentLimits)
        } catch {
            throw .notJSON(error.description(in: bytes))
        }
    }

    /// Returns null for nil.
    package static func optional<Value>(_ value: Value?, _ make: (Value) -> JSONValue) -> JSONValue {
        value.map(make) ?? .null
    }

    package static func integer(_ value: some BinaryInteger) -> JSONValue { .number(JSONNumber(value)) }

    package static func node(_ name: NodeName) -> JSONValue { .string(name.text) }
    package static func nodes(_ names: [NodeName]) -> JSONValue { .array(names.map(node)) }

    /// Returns this object with one more member.
    package func adding(_ name: String, _ value: JSONValue) -> JSONValue {
        guard case .object(var members) = self else { preconditionFailure("only an object has members") }
        members[name] = value
        return .object(members)
    }

    /// Returns a number of seconds, rounded to the millisecond.
    package static func seconds(_ value: Double) -> JSONValue {
        JSONNumber((value * 1000).rounded() / 1000).map(JSONValue.number) ?? .null
    }

    package static func microseconds(_ time: Duration) -> JSONValue { .integer(time.attoseconds / 1_000_000_000_000) }
}
