import JSON
import YAML

/// The keys of a section, each with the description that an editor shows.
package typealias ConfigKeys = [(key: String, description: String)]

/// Derives the JSON Schema of a configuration file from its parser, so that the two cannot drift apart.
///
/// The parser reads a few sample files, and each ``ConfigSection`` records here what it is asked for. A parser asks for
/// absent keys too, so the samples only have to lead it through its branches.
package final class ConfigSchema {
    /// One way to write a value. A key may have several, as in `keep: equal` and `keep: [./check]`.
    enum Form {
        case scalar(Scalar)
        case list(of: Scalar)
        case command
        /// A mapping whose keys match a pattern. All its values look like that of the key `sample`.
        case mapping(keys: String, sample: String, allowsNull: Bool = true)
    }

    package enum Scalar {
        case boolean
        case onlyFalse
        case integer(ClosedRange<Int>)
        case number(ClosedRange<Double>)
        case string(pattern: String?)
        /// A number of bytes, or a text with a unit.
        case size(ClosedRange<Int>)
        /// The `aliases` are valid too, but an editor does not offer them.
        case words([String], aliases: [String] = [])
        case any
    }

    /// The forms of each value, by its path.
    var forms: [String: [Form]] = [:]
    /// The keys of each section, from all samples together.
    var sections: [String: ConfigKeys] = [:]
    /// Maps the path of each section to groups of keys. The section must have exactly one key from each group.
    var requirements: [String: [[String]]] = [:]
    /// The paths that take one value, or a list of them.
    var repeatable: Set<String> = []
    private let allowsVariables: Bool

    /// - Parameter allowsVariables: whether `${NAME}` may stand for any scalar, and the ``Shorthands`` apply.
    package init(allowsVariables: Bool) {
        self.allowsVariables = allowsVariables
    }

    /// Runs a parser on each sample. Its errors do not matter, because it goes on after them.
    package func read(samples: [String], with parse: (YAMLNode, ConfigProblems) -> Void) {
        for sample in samples {
            guard let root = try? YAMLNode.parse(sample) else { preconditionFailure("\(sample) is not YAML") }
            parse(root, ConfigProblems(file: "", schema: self))
        }
    }

    /// Returns the schema in draft 7, which most editors know.
    ///
    /// - Parameter defaults: a file with the default of each key that has one.
    package func document(title: String, defaults: JSONValue) -> JSONValue {
        var document: JSONObject = ["$schema": "http://json-schema.org/draft-07/schema#", "title": .string(title)]
        for member in schema(at: "", defaults: defaults).members { document[member.key] = member.value }
        return .object(document)
    }

    private func schema(at path: String, defaults: JSONValue?) -> JSONObject {
        var choices = forms[path, default: []].flatMap { self.choices(for: $0, at: path, defaults: defaults) }
        if let keys = sections[path] { choices.append(section(keys, at: path, defaults: defaults)) }
        precondition(!choices.isEmpty, "no sample makes the parser read \(path)")
        guard repeatable.contains(path) else { return Self.any(of: choices) }
        return Self.any(of: choices + [Self.list(of: choices)])
    }

    private func choices(for form: Form, at path: String, defaults: JSONValue?) -> [JSONObject] {
        switch form {
        case .scalar(let scalar): return choices(for: scalar)
        case .list(let scalar): return [Self.list(of: choices(for: scalar))]
        case .command:
            var list = Self.list(of: choices(for: .any))
            list["minItems"] = 1
            return [list] + (allowsVariables ? [["type": "string", "pattern": #"\S"#]] : [])
        case .mapping(let keys, let sample, let allowsNull):
            var mapping: JSONObject = ["type": allowsNull ? ["object", "null"] : "object"]
            mapping["propertyNames"] = .object(Self.string(matching: keys))
            mapping["additionalProperties"] = .object(schema(at: "\(path).\(sample)", defaults: defaults?[sample]))
            return [mapping]
        }
    }

    private func section(_ keys: ConfigKeys, at path: String, defaults: JSONValue?) -> JSONObject {
        let groups = Self.distinct(requirements[path] ?? [])
        var properties = JSONObject()
        for (key, description) in keys where properties.members.allSatisfy({ $0.key != key }) {
            var property = schema(at: path.isEmpty ? key : "\(path).\(key)", defaults: defaults?[key])
            property["description"] = .string(description)
            if let value = defaults?[key], value.object == nil, !groups.contains([key]) { property["default"] = value }
            properties[key] = .object(property)
        }
        for (key, spelling) in ConfigSection.booleanKeys { properties[spelling] = properties[key] }
        var section: JSONObject = ["type": groups.isEmpty ? ["object", "null"] : "object"]
        section["properties"] = .object(properties)
        section["additionalProperties"] = false
        if allowsVariables, path.isEmpty || properties["env"] != nil {
            section["patternProperties"] = ["^\(Shorthands.extensionPrefix)": true]
        }
        let rules: [JSONValue] = groups.map { ["oneOf": .array($0.map { ["required": [.string($0)]] })] }
        if !rules.isEmpty { section["allOf"] = .array(rules) }
        return section
    }

    private func choices(for scalar: Scalar) -> [JSONObject] {
        var choices: [JSONObject]
        switch scalar {
        case .any: return [["type": ["string", "number", "boolean"]]]
        case .string(nil): return [["type": "string"]]
        case .string(let pattern?): choices = [Self.string(matching: pattern)]
        case .boolean: choices = [["type": "boolean"]]
        case .onlyFalse: choices = [["enum": [false]]]
        case .integer(let range):
            choices = [Self.bounded("integer", JSONNumber(range.lowerBound), JSONNumber(range.upperBound))]
        case .number(let range):
            choices = [Self.bounded("number", JSONNumber(range.lowerBound), JSONNumber(range.upperBound))]
        case .size(let range):
            return [Self.string(matching: ByteSizeFormat.pattern)] + self.choices(for: .integer(range))
        case .words(let words, let aliases):
            choices = [["enum": .strings(words)]]
            if !aliases.isEmpty { choices.append(Self.string(matching: aliases.joined(separator: "|"))) }
            // YAML 1.1 takes `on` and `off` for booleans.
            if words.contains("on") { choices.append(["type": "boolean"]) }
        }
        if allowsVariables { choices.append(["type": "string", "pattern": #"\$\{"#]) }
        return choices
    }

    private static func bounded(_ type: JSONValue, _ minimum: JSONNumber?, _ maximum: JSONNumber?) -> JSONObject {
        var schema: JSONObject = ["type": type]
        schema["minimum"] = minimum.map(JSONValue.number)
        schema["maximum"] = maximum.map(JSONValue.number)
        return schema
    }

    private static func string(matching pattern: String) -> JSONObject {
        ["type": "string", "pattern": "^(\(pattern))$"]
    }

    private static func list(of choices: [JSONObject]) -> JSONObject {
        ["type": "array", "items": .object(any(of: choices))]
    }

    private static func any(of choices: [JSONObject]) -> JSONObject {
        let choices = distinct(choices)
        return choices.count == 1 ? choices[0] : ["anyOf": .array(choices.map(JSONValue.object))]
    }

    private static func distinct<Item: Equatable>(_ items: [Item]) -> [Item] {
        items.reduce(into: []) { if !$0.contains($1) { $0.append($1) } }
    }
}
