/// Text with the escape sequences that set colours and emphasis (SGR, ECMA-48 8.3.117), such as `ESC[32m`.
package struct ColouredText {
    private static let opening = "\u{1B}["

    private var runs: [(colour: String, text: String)] = [("", "")]

    /// All other escape sequences count as text.
    package init(_ text: String) {
        var rest = text[...]
        while let (before, after) = rest.cut(at: Self.opening) {
            runs[runs.count - 1].text += before
            let parameters = after.prefix { $0.isASCII && $0.isNumber || $0 == ";" || $0 == ":" }
            if let next = after[parameters.endIndex...].behind("m") {
                runs.append(("\(Self.opening)\(parameters)m", ""))
                rest = next
            } else {
                runs[runs.count - 1].text += Self.opening
                rest = after
            }
        }
        runs[runs.count - 1].text += rest
    }

    package var plain: String { runs.map(\.text).joined() }

    /// Returns the text with its colours, which end with it, and passes all else through `escape`.
    package func coloured(escaping escape: (String) -> String) -> String {
        runs.map { $0.colour + escape($0.text) }.joined() + (runs.count > 1 ? "\(Self.opening)0m" : "")
    }
}
