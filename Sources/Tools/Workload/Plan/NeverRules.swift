import Basics
import ClusterConfig
import HuntModel
import Posix
import YAML

/// Holds the rules under `never` in hunt.yaml: which log lines and crashes are forbidden, and how to group them.
package struct NeverRules {
    private static let keys: ConfigKeys = [
        ("crash", "True forbids any exit of a node that the hunt has not asked for. False allows even crashes."),
        ("alike", "An expression. Two forbidden lines belong to one finding if it finds the same text in both."),
    ]

    private(set) var expressions: [(text: String, compiled: RegularExpression)] = []
    private(set) var crashes = PassRule.Crashes.usual
    private var alike: [RegularExpression] = []

    init() {}

    init(in file: ConfigSection) {
        for item in file.oneOrMore("never") {
            guard let entries = item.entries else {
                addExpression(item, file.problems)
                continue
            }
            guard entries.allSatisfy({ NearestName.find($0.key, in: ["crash", "crashes", "alike"]) != nil }) else {
                file.problems.report(
                    "this item of `never` is not valid. "
                        + "An item has to be a regular expression, {crash: true} or {alike: …}. "
                        + "If your regular expression contains a colon, put it in single quotes",
                    at: item.position
                )
                continue
            }
            let section = ConfigSection(item, path: "never", keys: Self.keys, problems: file.problems)
            if let isForbidden = section.value("crash", as: .boolean) { crashes = isForbidden ? .forbidden : .allowed }
            if let text = section.value("alike", as: .verbatim), Self.compile(text, in: item, file.problems) != nil {
                // The outer group makes the whole match count, whatever groups the user has written.
                if let whole = Self.compile("(\(text))", in: item, file.problems) { alike.append(whole) }
            }
        }
        if crashes != .forbidden, let word = expressions.map(\.text).first(where: ["crash", "crashes"].contains) {
            let warning =
                "this `never` rule only forbids the word '\(word)' in the logs; "
                + "to forbid every exit, write {crash: true} instead"
            file.problems.warn(warning, at: file.position(of: "never"))
        }
    }

    private mutating func addExpression(_ item: YAMLNode, _ problems: ConfigProblems) {
        if item.items != nil {
            return problems.report(
                "an item of `never` is itself a list; if it is meant as a regular expression, put it in single quotes",
                at: item.position
            )
        }
        guard let text = ConfigValueKind.verbatim.read(item, path: "never", problems) else { return }
        if let expression = Self.compile(text, in: item, problems) { expressions.append((text, expression)) }
    }

    private static func compile(_ text: String, in item: YAMLNode, _ problems: ConfigProblems) -> RegularExpression? {
        let report = { problems.report("'\(text.abridged)' in `never` \($0 as String)", at: item.position) }
        do {
            let expression = try RegularExpression(perlStyle: text)
            if expression.matches("") {
                report("matches even an empty line; include some text that the forbidden line must contain")
            } else if text.utf8.contains(0x0A) {
                report(
                    "has a line break, but each line is matched alone; write a list with one expression for each line"
                )
            } else {
                return expression
            }
        } catch {
            report("is not a valid regular expression: \(error.reason)")
        }
        return nil
    }

    /// Returns what `alike` finds in a forbidden line, or in the reason for a crash.
    func marks(in text: String) -> [String] { alike.flatMap(AnswerText(text.utf8).captures) }

    /// Returns the line without its colours if it is forbidden, otherwise nil.
    func match(_ line: String) -> String? {
        let plain = line.utf8.contains(0x1B) ? ColouredText(line).plain : line
        return expressions.contains { $0.compiled.matches(plain) } ? plain : nil
    }
}
