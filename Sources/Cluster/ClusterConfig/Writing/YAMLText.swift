import JSON
import YAML

/// Writes a document as YAML that people like to read: mappings in blocks, lists on one line, few quotes.
package enum YAMLText {
    /// The keys whose `on` and `off` need no quotes, because `true` and `false` mean the same there.
    private static let switches = ["wire", "ui", "signal_guard"]
    /// The words that YAML 1.1 reads as booleans or null, in lower case.
    private static let reservedWords = ["y", "n", "yes", "no", "on", "off", "true", "false", "null"]

    /// - Parameter document: an object whose lists contain neither lists nor objects.
    static func text(of document: JSONValue) -> String {
        var text = ""
        write(document, indentation: 0, to: &text)
        return text
    }

    private static func write(_ value: JSONValue, indentation: Int, to text: inout String) {
        guard case .object(let object) = value else { return }
        for member in object.members {
            text += String(repeating: " ", count: indentation) + scalar(member.key) + ":"
            if case .object(let inner) = member.value, !inner.members.isEmpty {
                text += "\n"
                write(member.value, indentation: indentation + 2, to: &text)
            } else if indentation == 0, switches.contains(member.key), let word = member.value.string {
                text += " \(word)\n"
            } else {
                text += " \(inline(member.value))\n"
            }
        }
    }

    private static func inline(_ value: JSONValue) -> String {
        switch value {
        // Escape `${`, which the parser of cluster.yaml would take for a variable.
        case .string(let string):
            scalar(string.split(separator: "${", omittingEmptySubsequences: false).joined(separator: "$${"))
        case .array(let items): "[" + items.map(inline).joined(separator: ", ") + "]"
        case .null, .bool, .number, .object: value.text()
        }
    }

    /// Returns the string without quotes if it is read back as the same string, also in YAML 1.1, which kubectl, Compose
    /// and PyYAML read.
    package static func scalar(_ string: String) -> String {
        let isPlain = string.unicodeScalars.allSatisfy { scalar in
            switch scalar {
            case "a"..."z", "A"..."Z", "0"..."9", "_", ".", "/", "-", "%": true
            default: false
            }
        }
        let begins = string.first.map { $0 != "-" && $0 != "%" } ?? false
        return isPlain && begins && YAMLScalar(string, style: .plain).resolved == .string(string)
            && !mayBeTypedInYAML11(string) ? string : quoted(string)
    }

    /// Whether a string resembles a boolean, a number such as `0b1`, `012` or `1_000`, or a date.
    private static func mayBeTypedInYAML11(_ string: String) -> Bool {
        let text = string.lowercased()
        if reservedWords.contains(text) { return true }
        guard text.first?.isNumber == true || text.first == "." else { return false }
        return ["0x", "0o", "0b"].contains(where: text.hasPrefix)
            || text.allSatisfy { $0.isNumber || "._-e".contains($0) }
    }

    /// Returns the string in double quotes, with everything escaped that YAML does not allow as it is (YAML 1.2.2,
    /// section 5.1) or that YAML 1.1 takes for a line break.
    package static func quoted(_ string: String) -> String {
        let escaped = string.unicodeScalars.map { scalar -> String in
            switch scalar.value {
            case 0x22, 0x5C: return "\\\(scalar)"
            case 0x0A: return "\\n"
            case 0x20...0x7E, 0xA0...0x2027, 0x202A...0xD7FF, 0xE000...0xFEFE, 0xFF00...0xFFFD, 0x1_0000...:
                return String(scalar)
            default:
                let digits = String(scalar.value, radix: 16)
                return "\\u" + String(repeating: "0", count: 4 - digits.count) + digits
            }
        }
        return "\"" + escaped.joined() + "\""
    }
}
