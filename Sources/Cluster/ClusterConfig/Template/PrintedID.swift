import YAML

/// What the standard output of the hook `init` amounts to.
package enum PrintedID: Equatable, Sendable {
    case valid(String)
    case invalid(reason: String)

    /// Leaves room for a whole RSA key in hexadecimal.
    package static let maxBytes = 4_096

    /// - Parameter lines: the output without its blank lines.
    package init(lines: [String]) {
        let words = lines.first?.split(whereSeparator: \.isWhitespace) ?? []
        let text = words.joined(separator: " ")
        if lines.count > 1 {
            // The lines are not quoted, because key generators print the private key, too.
            self = .invalid(reason: "it printed several lines; print only the id, and send the rest away with >&2")
        } else if text.isEmpty {
            self = .invalid(reason: "it printed no id to standard output; if the node has none, add: echo {{name}}")
        } else if text.unicodeScalars.contains(where: Self.isUnprintable) {
            self = .invalid(reason: "it printed bytes that are no text; print the id in hexadecimal or base64")
        } else if text.utf8.count > Self.maxBytes {
            self = .invalid(reason: "it printed more than \(Self.maxBytes) bytes; print only the id")
        } else if words.count > 1 {
            self = .invalid(reason: "it printed '\(text.abridged)'; print only the id, which is one word")
        } else {
            self = .valid(text)
        }
    }

    private static func isUnprintable(_ scalar: Unicode.Scalar) -> Bool {
        scalar == "\u{FFFD}" || [.control, .format].contains(scalar.properties.generalCategory)
    }
}
