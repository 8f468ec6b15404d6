import Basics
import YAML

/// A mapping in a configuration file with a fixed set of keys, such as `restart.backoff`.
///
/// A wrong value is reported to ``problems`` and replaced by the default, so that parsing continues and finds the other
/// errors.
package struct ConfigSection {
    static let booleanKeys = [("yes", "true"), ("no", "false")]

    /// Empty for the whole file.
    package let path: String
    package let position: YAMLPosition
    package let problems: ConfigProblems
    private var values: [String: YAMLNode]

    /// Reports unknown keys, and a value that is not a mapping. A section without a value counts as an empty mapping: it
    /// is what remains when all its lines are commented out.
    ///
    /// The keys `yes` and `no` may be spelt `true` and `false`, as libraries for YAML 1.1 write them back.
    package init(_ node: YAMLNode, path: String = "", keys: ConfigKeys, problems: ConfigProblems) {
        problems.schema?.sections[path, default: []] += keys
        let keys = keys.map { $0.key }
        self.path = path
        self.problems = problems
        position = node.position
        guard var entries = node.entries else {
            values = [:]
            let subject = path.isEmpty ? "the file" : path
            let expected = "expected a mapping with keys, such as '\(keys.first ?? ""): …'"
            problems.report("\(subject) is \(node.kind); \(expected)\(node.spaceHint)", at: node.position)
            return
        }
        for (key, spelling) in Self.booleanKeys where keys.contains(key) {
            guard let index = entries.firstIndex(where: { $0.key == spelling }) else { continue }
            if node[key] != nil {
                problems.report(
                    "\(path) has both '\(key)' and '\(spelling)'; delete one",
                    at: entries[index].keyPosition
                )
            }
            entries[index].key = key
        }
        for entry in entries where !keys.contains(entry.key) {
            let place = path.isEmpty ? "" : " in \(path)"
            let advice = ComposeWords.advice(on: entry.key, among: keys) ?? NearestName.advice(entry.key, in: keys)
            problems.report("unknown key '\(entry.key.abridged)'\(place)\(advice)", at: entry.keyPosition)
        }
        values = Dictionary(entries.map { ($0.key, $0.value) }) { first, _ in first }
    }

    /// Returns the section under a key; an empty one if the key is absent.
    package func section(_ key: String, keys: ConfigKeys) -> ConfigSection {
        let node = values[key] ?? YAMLNode(.mapping([]), at: position)
        return ConfigSection(node, path: path(of: key), keys: keys, problems: problems)
    }

    package func node(_ key: String) -> YAMLNode? { values[key] }

    /// Returns the position of the key's value, or that of the section if the key is absent.
    package func position(of key: String) -> YAMLPosition { values[key]?.position ?? position }

    /// Returns the full path of a key, such as `restart.backoff.max`.
    package func path(of key: String) -> String { path.isEmpty ? key : "\(path).\(key)" }

    package func value<Value>(_ key: String, as kind: ConfigValueKind<Value>, default fallback: Value) -> Value {
        value(key, as: kind) ?? fallback
    }

    /// Returns nil if the key is absent or its value is wrong.
    package func value<Value>(_ key: String, as kind: ConfigValueKind<Value>) -> Value? {
        record(.scalar(kind.schema()), of: key)
        return values[key].flatMap { kind.read($0, path: path(of: key), problems) }
    }

    /// Tells the schema one way to write the value of a key.
    func record(_ form: @autoclosure () -> ConfigSchema.Form, of key: String) {
        problems.schema?.forms[path(of: key), default: []].append(form())
    }

    /// Returns the one of these keys that the section has. The caller reports nil, which means none or several.
    package func requiredKey(among keys: [String]) -> String? {
        problems.schema?.requirements[path, default: []].append(keys)
        let present = keys.filter { values[$0] != nil }
        return present.count == 1 ? present[0] : nil
    }

    /// Returns the items of a list, for which a single item may stand.
    package func oneOrMore(_ key: String) -> [YAMLNode] {
        problems.schema?.repeatable.insert(path(of: key))
        return values[key].map { $0.items ?? [$0] } ?? []
    }

    /// Returns the entries of a mapping whose keys the user chooses; nil if it is absent or no mapping.
    ///
    /// - Parameter keys: a regular expression for the schema. The caller checks the keys itself.
    package func mapping(_ key: String, keys: @autoclosure () -> String, example: String) -> [YAMLEntry]? {
        guard let node = values[key] else { return nil }
        if let sample = node.entries?.first?.key { record(.mapping(keys: keys(), sample: sample), of: key) }
        if let entries = node.entries { return entries }
        problems.report("\(path(of: key)) is \(node.kind); expected a mapping such as \(example)", at: node.position)
        return nil
    }

    /// - Parameter example: a valid list, for the error message.
    package func list<Value>(
        _ key: String,
        of kind: ConfigValueKind<Value>,
        example: String,
        default fallback: [Value]
    ) -> [Value] {
        record(.list(of: kind.schema()), of: key)
        return items(key, of: kind, example: example) ?? fallback
    }

    /// Returns the program and its arguments under a key, or nil if there are none.
    package func command(_ key: String = "command", example: String = "[node, index.js]") -> [String]? {
        record(.command, of: key)
        let command = items(key, of: .verbatim, example: example) ?? []
        if node(key)?.items?.isEmpty == true || command.first == "" {
            let message = "`\(path(of: key))` names no program; expected a list such as \(example)"
            problems.report(message, at: position(of: key))
        }
        return command.isEmpty ? nil : command
    }

    /// Returns the section with another value under a key.
    func replacing(_ key: String, by node: YAMLNode) -> ConfigSection {
        var section = self
        section.values[key] = node
        return section
    }

    private func items<Value>(_ key: String, of kind: ConfigValueKind<Value>, example: String) -> [Value]? {
        guard let node = values[key] else { return nil }
        guard let items = node.items else {
            problems.report(
                "`\(path(of: key))` is \(node.kind); expected a list such as \(example)",
                at: node.position
            )
            return nil
        }
        return items.enumerated().compactMap { kind.read($1, path: "\(path(of: key))[\($0)]", problems) }
    }
}

extension YAMLNode {
    /// The entries of a mapping, none for an empty value, nil for anything else.
    package var entries: [YAMLEntry]? {
        switch content {
        case .mapping(let entries): entries
        case .scalar(let scalar) where scalar.resolved == .null: []
        case .scalar, .sequence: nil
        }
    }

    /// The items of a list, nil for anything else.
    package var items: [YAMLNode]? {
        if case .sequence(let items) = content { items } else { nil }
    }

    /// The text of a scalar that is not null.
    package var scalarText: String? {
        if case .scalar(let scalar) = content, scalar.resolved != .null { scalar.text } else { nil }
    }

    /// Advice for `key:value`, which YAML reads as one string.
    fileprivate var spaceHint: String {
        guard case .scalar(let scalar) = content, scalar.style == .plain, scalar.text.contains(":") else { return "" }
        return " (write a space after ':')"
    }
}

/// The type and range of a value in cluster.yaml.
package struct ConfigValueKind<Value> {
    /// What error messages say is expected, such as "a whole number from 1 to 1000".
    var expectation: String
    /// Returns the same for the schema, as far as a schema can say it.
    var schema: () -> ConfigSchema.Scalar
    /// Returns nil for a scalar that is not as expected.
    var parse: (YAMLScalar) -> Value?
    /// Returns what to write instead of a scalar that is not as expected, if that can be guessed.
    var hint: (YAMLScalar) -> String? = { _ in nil }

    /// Returns the value, or reports why it is wrong and returns nil.
    package func read(_ node: YAMLNode, path: String, _ problems: ConfigProblems) -> Value? {
        problems.schema?.forms[path, default: []].append(.scalar(schema()))
        guard case .scalar(let scalar) = node.content else {
            problems.report("\(path) is \(node.kind); expected \(expectation)", at: node.position)
            return nil
        }
        if let value = parse(scalar) { return value }
        let found = scalar.resolved == .null ? "has no value" : "is '\(scalar.text.abridged)'"
        let hint = hint(scalar).map { " (\($0))" } ?? ""
        problems.report("\(path) \(found); expected \(expectation)\(hint)", at: node.position)
        return nil
    }
}

extension ConfigValueKind<Int> {
    package static func integer(_ range: ClosedRange<Int>) -> Self {
        Self(
            expectation: "a whole number from \(range.lowerBound) to \(range.upperBound)",
            schema: { .integer(range) },
            parse: { scalar in
                guard case .integer(let value) = scalar.resolved, range.contains(value) else { return nil }
                return value
            },
            hint: { scalar in
                if scalar.style != .plain, Int(scalar.text) != nil { return "write it without quotes" }
                return scalar.text.utf8.contains(where: (UInt8(ascii: "0")...UInt8(ascii: "9")).contains)
                    ? scalar.ambiguity : nil
            }
        )
    }

    static func byteSize(_ range: ClosedRange<Int>) -> Self {
        let bounds = "from \(ByteSizeFormat.text(range.lowerBound)) to \(ByteSizeFormat.text(range.upperBound))"
        return Self(expectation: "a size such as 512KiB or 10MiB, \(bounds)") {
            .size(range)
        } parse: { scalar in
            ByteSizeFormat.parse(scalar.text).flatMap { range.contains($0) ? $0 : nil }
        }
    }
}

extension ConfigValueKind<Double> {
    static func number(_ range: ClosedRange<Double>) -> Self {
        Self(expectation: "a number from \(range.lowerBound) to \(range.upperBound)") {
            .number(range)
        } parse: { scalar in
            switch scalar.resolved {
            case .integer(let value) where range.contains(Double(value)): Double(value)
            case .float(let value) where range.contains(value): value
            default: nil
            }
        }
    }

    static var percentage: Self {
        Self(expectation: "a percentage from 0% to 100%") {
            .string(pattern: PercentageFormat.pattern)
        } parse: {
            PercentageFormat.parse($0.text)
        }
    }
}

extension ConfigValueKind<Bool> {
    package static var boolean: Self {
        Self(
            expectation: "true or false",
            schema: { .boolean },
            parse: { scalar in
                guard case .boolean(let value) = scalar.resolved else { return nil }
                return value
            },
            hint: \.ambiguity
        )
    }
}

extension ConfigValueKind<Duration> {
    package static func duration(_ range: ClosedRange<Duration>) -> Self {
        let bounds = "from \(DurationFormat.text(range.lowerBound)) to \(DurationFormat.text(range.upperBound))"
        return Self(expectation: "a duration such as 100ms, 5s or 2m, \(bounds)") {
            .string(pattern: DurationFormat.pattern)
        } parse: { scalar in
            DurationFormat.parse(scalar.text).flatMap { range.contains($0) ? $0 : nil }
        }
    }
}

extension ConfigValueKind<String> {
    /// A string that meets a condition. A number or boolean has to be quoted.
    package static func string(
        _ expectation: String,
        schema: ConfigSchema.Scalar = .string(pattern: nil),
        where isValid: @escaping (String) -> Bool
    ) -> Self {
        Self(
            expectation: expectation,
            schema: { schema },
            parse: { scalar in
                let isString = scalar.resolved == .string(scalar.text) || scalar.isNumberOnlySinceYAML12
                return isString && isValid(scalar.text) ? scalar.text : nil
            },
            hint: { scalar in
                switch scalar.resolved {
                case .null, .string: nil
                case .boolean, .integer, .float, .outOfRange: isValid(scalar.text) ? "write \"\(scalar.text)\"" : nil
                }
            }
        )
    }

    package static func word(_ expectation: String, among words: [String], aliases: [String] = []) -> Self {
        string(expectation, schema: .words(words, aliases: aliases)) { words.contains($0) || aliases.contains($0) }
    }

    /// Text for another program, exactly as written: `1.10` stays `1.10`.
    package static var verbatim: Self {
        Self(expectation: "a string without null characters (write an empty string as \"\")") {
            .any
        } parse: { scalar in
            scalar.resolved == .null || scalar.text.utf8.contains(0) ? nil : scalar.text
        }
    }
}

extension ConfigValueKind where Value: CaseIterable & RawRepresentable, Value.RawValue == String {
    static var oneOf: Self {
        let names = Value.allCases.map(\.rawValue).joined(separator: ", ")
        return Self(expectation: "one of \(names)") {
            .words(Value.allCases.map(\.rawValue))
        } parse: {
            $0.word.flatMap(Value.init)
        }
    }
}

extension YAMLScalar {
    /// The text of a value that is one of a few words. Libraries for YAML 1.1 write `on` and `off` back as booleans.
    var word: String? {
        switch resolved {
        case .string(let text): text
        case .boolean(let isOn): isOn ? "on" : "off"
        case .null, .integer, .float, .outOfRange: nil
        }
    }
}

extension ConfigValueKind<Signal> {
    /// A signal that asks a node to exit, with or without SIG in front of its name.
    static var stopSignal: Self {
        let signals: [Signal] = [.terminate, .interrupt, .hangUp, .quit, .user1, .user2, .kill]
        return Self(expectation: "a signal (\(signals.map(\.name).joined(separator: ", ")))") {
            .words(signals.map(\.name), aliases: signals.map { "\($0)" })
        } parse: { scalar in
            signals.first { $0.name == scalar.text || "\($0)" == scalar.text }
        }
    }
}
