import ClusterConfig

extension String {
    /// The text in double quotes, so that no reader takes it for a number or a boolean.
    var yamlQuoted: String { YAMLText.quoted(self) }

    /// The text as a key or a name: in double quotes only if a reader would take it for a number or a boolean.
    var yamlScalar: String { YAMLText.scalar(self) }

    /// The text with each `$` doubled, which keeps Kubernetes, Compose and systemd from replacing variables in it.
    var doublingDollars: String { unicodeScalars.map { $0 == "$" ? "$$" : String($0) }.joined() }

    /// Removes the lines that a template has left empty.
    var withoutBlankLines: String {
        split(separator: "\n").filter { !$0.allSatisfy(\.isWhitespace) }.joined(separator: "\n") + "\n"
    }
}

extension [String] {
    /// Returns these commands as the lines of a comment below a heading; no lines if there are no commands.
    func commented(_ heading: String) -> [String] {
        isEmpty ? [] : ["# \(heading)"] + flatMap { $0.split(whereSeparator: \.isNewline) }.map { "#   \($0)" }
    }

    /// Joins lines for a place in a template that is indented by this many blanks.
    func indented(_ count: Int) -> String {
        joined(separator: "\n" + String(repeating: " ", count: count))
    }
}

extension Duration {
    /// Stands for no limit, where an engine needs a number.
    static let day = Duration.seconds(86_400)

    /// At least one second.
    var roundedUpToSeconds: Int64 { max(1, components.seconds + (components.attoseconds > 0 ? 1 : 0)) }
}
