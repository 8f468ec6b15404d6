import Basics
import CommandKit
import ControlAPI
import JSON

extension Verb {
    static let help = Verb(
        name: "help",
        summary: "explain a command, or list all commands",
        operands: "[COMMAND]",
        operandCount: 0...1,
        examples: [("help up", "explain `up`"), ("help", "list all commands")],
        run: { invocation throws(Failure) in
            let help = HelpText(invocation.console)
            let name = invocation.arguments.operands.first
            try invocation.console.print(
                name.map { name throws(Failure) in help.text(of: try .named(name, among: Verb.all)) } ?? help.overview
            )
        }
    )

    static let version = Verb(
        name: "version",
        summary: "print the version",
        examples: [("version", "print the version of this program")],
        run: { invocation throws(Failure) in
            if invocation.wantsJSON { return try invocation.console.print(["version": .string(Version.current)]) }
            try invocation.console.print("supervisor \(Version.current)")
            invocation.console.noteQuickBuild()
        }
    )
}

/// The help texts, wrapped to the width of the terminal.
struct HelpText {
    /// The range of line widths. Wider lines are hard to read; a narrower terminal wraps them itself.
    private static let widths = 50...100
    private static let defaultWidth = 80
    private static let indent = 2
    private static let gap = 2
    /// If the right column would be narrower, its text goes below the left one.
    private static let minRightWidth = 28

    private let style: Style
    private let width: Int

    /// - Parameter width: of the terminal, in characters; nil if there is none.
    init(_ style: Style, width: Int?) {
        self.style = style
        self.width = min(max(width ?? Self.defaultWidth, Self.widths.lowerBound), Self.widths.upperBound)
    }

    init(_ console: Console) {
        self.init(console.style, width: console.width)
    }

    /// All verbs, the global options, the exit codes and the control socket.
    var overview: String {
        let examples = [
            ("supervisor up 3", "start three nodes on the ports 4001 to 4003"),
            ("supervisor help up", "explain the command `up`"),
        ]
        let beginning = [
            wrapped("Runs a cluster of processes on this machine, and lets you watch, break and test it."),
            "\(style(.strong, "Usage:")) \(Verb.generalUsageLine)",
        ]
        let longestName = Verb.groups.flatMap(\.verbs).map(\.name.count).max() ?? 0
        let verbs = Verb.groups.map { title, verbs in
            section("\(title):", verbs.map { ($0.name, $0.summary) }, leftWidth: longestName)
        }
        let end = [
            wrapped(Self.nodes),
            section("Options of every command:", CommandOption.global.map { ($0.synopsis, $0.summary) }),
            section("Exit codes:", ExitCode.allCases.map { ("\($0.rawValue)", $0.meaning) }),
            section("Control socket:", [Self.socketExample]),
            section("Examples:", examples),
        ]
        return (beginning + verbs + end).joined(separator: "\n\n")
    }

    /// Returns the help of one verb, with its options and examples.
    func text(of verb: Verb) -> String {
        let summary = verb.summary.prefix(1).uppercased() + verb.summary.dropFirst()
        var sections = [wrapped(summary + "."), "\(style(.strong, "Usage:")) \(verb.usageLine)"]
        if !verb.aliases.isEmpty { sections[1] += "\nAlso: " + verb.aliases.joined(separator: ", ") }
        sections += verb.details.split(separator: "\n\n").map(wrapped)
        if verb.takesNodes, !verb.takesOneNode { sections.append(wrapped(Self.nodes)) }
        if !verb.options.isEmpty {
            sections.append(section("Options:", verb.options.map { ($0.synopsis, $0.summary) }))
        }
        let examples = verb.examples.map { ("supervisor \($0.command)", $0.meaning) }
        sections.append(section(examples.count == 1 ? "Example:" : "Examples:", examples))
        sections.append("Options of every command, such as -C and --json: supervisor help")
        return sections.joined(separator: "\n\n")
    }

    private static let nodes = "A NODE is node-3, 3 or all, or a range such as 2-5."
    private static let socketExample = (
        "curl --unix-socket .supervisor/control.sock http://localhost/v1/status",
        "print the status as JSON; run it in the cluster's directory. /v1/openapi.json describes all routes"
    )

    private func wrapped(_ paragraph: some StringProtocol) -> String {
        ReadableText.lines(of: paragraph, width: width).joined(separator: "\n")
    }

    /// Returns a title above two columns. If the left column is too wide, each right text goes below its left one.
    ///
    /// - Parameter leftWidth: aligns several sections; by default the width of the longest left text.
    private func section(_ title: String, _ rows: [(left: String, right: String)], leftWidth: Int? = nil) -> String {
        let leftWidth = leftWidth ?? rows.map(\.left.count).max() ?? 0
        let start = Self.indent + leftWidth + Self.gap
        let longest = rows.map(\.right.count).max() ?? 0
        let isStacked = width - start < min(longest, Self.minRightWidth)
        let margin = isStacked ? 3 * Self.indent : start
        let blanks = { (count: Int) in String(repeating: " ", count: count) }
        let columns = rows.flatMap { left, right in
            let lines = ReadableText.lines(of: right, width: width - margin)
            let name = blanks(Self.indent) + style(.cyan, left)
            if isStacked { return [name] + lines.map { blanks(margin) + $0 } }
            let first = name + blanks(leftWidth - left.count + Self.gap) + (lines.first ?? "")
            return [first] + lines.dropFirst().map { blanks(margin) + $0 }
        }
        return ([style(.strong, title)] + columns).joined(separator: "\n")
    }
}
