import ClusterFiles
import JSON
import Posix
import YAML

/// cluster.yaml as others may read it: without the variables for the nodes' environment, which may be secret, and without
/// comments, which may have some too.
package enum PublicConfiguration {
    private static let limitInBytes = 1 << 20
    /// The key whose value is left out, wherever it is.
    private static let environment = "env"

    /// Returns the text; nil if there is no file, or none that can be parsed.
    package static func text(in layout: Layout) -> String? {
        guard let bytes = try? File.read(layout.configFile, limitInBytes: limitInBytes) else { return nil }
        return text(of: bytes)
    }

    static func text(of bytes: [UInt8]) -> String? {
        (try? YAMLNode.parse(bytes.span)).map { lines(of: $0).map { $0 + "\n" }.joined() }
    }

    private static func lines(of node: YAMLNode) -> [String] {
        switch node.content {
        case .scalar(let scalar): [text(of: scalar)]
        case .sequence(let elements):
            elements.isEmpty ? ["[]"] : elements.flatMap { indented(lines(of: $0), first: "- ") }
        case .mapping(let entries):
            entries.isEmpty ? ["{}"] : entries.flatMap(lines)
        }
    }

    private static func lines(of entry: YAMLEntry) -> [String] {
        let key = text(of: YAMLScalar(entry.key, style: isPlain(entry.key) ? .plain : .doubleQuoted))
        if entry.key == environment { return ["# \(key): left out"] }
        let value = lines(of: entry.value)
        switch entry.value.content {
        case .scalar: return ["\(key): \(value[0])"]
        case .sequence(let elements) where elements.isEmpty: return ["\(key): []"]
        case .mapping(let entries) where entries.isEmpty: return ["\(key): {}"]
        case .sequence, .mapping: return ["\(key):"] + indented(value, first: "  ")
        }
    }

    private static func indented(_ lines: [String], first: String) -> [String] {
        lines.enumerated().map { ($0.offset == 0 ? first : "  ") + $0.element }
    }

    private static func isPlain(_ key: String) -> Bool {
        key.allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || $0 == "_" || $0 == "-") } && key.first != "-"
    }

    /// YAML takes a string of JSON as one in double quotes.
    private static func text(of scalar: YAMLScalar) -> String {
        scalar.style == .plain ? scalar.text : JSONValue.string(scalar.text).text()
    }
}
