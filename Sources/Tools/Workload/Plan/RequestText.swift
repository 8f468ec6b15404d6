import ClusterConfig
import Hashing
import HuntModel

/// A text with placeholders such as `{value}`. Other braces stay, because JSON and shell scripts are full of them.
struct RequestText {
    private enum Part: Equatable {
        case literal(String)
        case placeholder(String)
    }

    private var parts: [Part] = []
    /// The words in braces that are no placeholders.
    private(set) var otherWords: [String] = []

    /// Returns the values of all placeholders by name.
    static func values(of operation: ClientOperation, key: String, node: NodeSettings, port: Int) -> [String: String] {
        var values = [
            "host": node.host, "port": String(port), "name": node.name.text, "number": String(node.name.number),
            "address": node.address,
        ]
        for case (let name, let text?) in [
            ("value", operation.value ?? ""), ("key", key), ("from", operation.expected),
        ] {
            (values[name], values["\(name).base64"]) = (text, Base64.encode(Array(text.utf8)))
        }
        values["id"] = node.id.placeholderValue
        for named in node.namedPorts { values["port.\(named.name)"] = String(named.port) }
        return values
    }

    /// - Parameter names: the placeholders. They may also have double braces, as in cluster.yaml.
    init(_ text: String, names: [String]) {
        var rest = text[...]
        var literal = ""
        while let character = rest.first {
            if literal.last != "$", let (word, length) = Self.wordInBraces(startOf: rest) {
                if names.contains(word) {
                    parts += [.literal(literal), .placeholder(word)]
                    literal = ""
                    rest.removeFirst(length)
                    continue
                }
                if !otherWords.contains(word) { otherWords.append(word) }
            }
            literal.append(character)
            rest.removeFirst()
        }
        parts.append(.literal(literal))
    }

    private static func wordInBraces(startOf text: Substring) -> (word: String, length: Int)? {
        let braces = text.prefix(2).prefix { $0 == "{" }.count
        guard braces > 0 else { return nil }
        let word = text.dropFirst(braces).prefix { $0.isLetter || $0.isNumber || $0 == "." || $0 == "_" }
        guard !word.isEmpty, text[word.endIndex...].hasPrefix(String(repeating: "}", count: braces)) else { return nil }
        return (String(word), word.count + 2 * braces)
    }

    func uses(_ name: String) -> Bool {
        parts.contains(.placeholder(name)) || parts.contains(.placeholder("\(name).base64"))
    }

    func filled(with values: [String: String]) -> String {
        parts.reduce(into: "") { text, part in
            switch part {
            case .literal(let literal): text += literal
            case .placeholder(let name):
                guard let value = values[name] else { preconditionFailure("{\(name)} belongs to another cluster") }
                text += value
            }
        }
    }
}
