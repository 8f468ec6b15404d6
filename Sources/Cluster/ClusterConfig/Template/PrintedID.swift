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
            self = .invalid(
                reason: "it printed several lines; print only the id, and send the rest to standard error with >&2"
            )
        } else if text.isEmpty {
            self = .invalid(
                reason:
                    "it has to print the node's id to standard output, but printed no id there. "
                    + "If your nodes have no ids, add `echo {{name}}` to the hook"
            )
        } else if text.unicodeScalars.contains(where: Self.isUnprintable) {
            self = .invalid(reason: "it printed binary data; print the id in hexadecimal or base64")
        } else if text.utf8.count > Self.maxBytes {
            self = .invalid(reason: "it printed more than \(Self.maxBytes) bytes; print only the id")
        } else if words.count > 1 {
            self = .invalid(reason: "it printed '\(text.abridged)'; print only the id, which is one word")
        } else {
            self = .valid(text)
        }
    }

    /// The options after which interpreters, `su` and `flock` take code.
    private static let codeOptions = ["-c", "-e", "--command", "--eval"]

    /// Returns the indices of those words of a command that a shell or another interpreter runs.
    package static func scripts(in command: [String]) -> [Int] {
        let shell = ShellScript.index(in: command)
        return command.indices.dropFirst().filter { $0 == shell || codeOptions.contains(command[$0 - 1]) }
    }

    /// Returns why an id must not stand in a script; nil if it is text there, with or without quotes.
    ///
    /// Quoting it instead would take a parser for each language, and for each script that starts another.
    package static func objection(toScriptWith id: String) -> String? {
        // A URL may keep `?` and `[`: it needs them, and a shell finds no file that matches it as a pattern.
        let signs = #"$`'"\;&|<>(){}*"# + (id.contains("://") ? "" : "?[")
        let first = id.unicodeScalars.prefix(1).filter("#~".unicodeScalars.contains)
        guard let sign = first.first ?? id.unicodeScalars.first(where: signs.unicodeScalars.contains) else {
            return nil
        }
        return
            "a shell command uses {{id}}, but the id `\(id.abridged)` contains the character `\(sign)`, which "
            + "the shell would treat as code. Pass the id in an environment variable instead. "
            + #"Add `worker: {env: {ID: "{{id}}"}}` to cluster.yaml, and write "$ID" instead of {{id}} in that command"#
    }

    private static func isUnprintable(_ scalar: Unicode.Scalar) -> Bool {
        scalar == "\u{FFFD}" || [.control, .format].contains(scalar.properties.generalCategory)
    }
}
