import ClusterConfig

/// A verb of the command line, with its help text.
package struct Verb: Sendable {
    package let name: String
    package let aliases: [String]
    /// One line that begins with a small letter.
    package let summary: String
    /// The operands as the usage line shows them, such as `NODE…`.
    package let operands: String
    let operandCount: ClosedRange<Int>
    package let options: [CommandOption]
    /// The options of earlier releases that have new names. They still work, but help and completions leave them out.
    let formerOptions: [CommandOption]
    /// Whole sentences. An empty line separates paragraphs; other line breaks do not count.
    package let details: String
    /// Commands, without `supervisor`, and what each does.
    package let examples: [(command: String, meaning: String)]
    /// Whether help and completions leave the verb out, because only the daemon or `up` runs it.
    package let isHidden: Bool
    package let run: @Sendable (Invocation) throws(Failure) -> Void

    package init(
        name: String,
        aliases: [String] = [],
        summary: String,
        operands: String = "",
        operandCount: ClosedRange<Int> = 0...0,
        options: [CommandOption] = [],
        formerOptions: [CommandOption] = [],
        details: String = "",
        examples: [(command: String, meaning: String)],
        isHidden: Bool = false,
        run: @escaping @Sendable (Invocation) throws(Failure) -> Void
    ) {
        self.name = name
        self.aliases = aliases
        self.summary = summary
        self.operands = operands
        self.operandCount = operandCount
        self.options = options
        self.formerOptions = formerOptions
        self.details = details
        self.examples = examples
        self.isHidden = isHidden
        self.run = run
    }

    package static let generalUsageLine = "supervisor [OPTION…] COMMAND …"

    /// The name, then the aliases.
    package var names: [String] { [name] + aliases }

    /// `supervisor up [N] [OPTION…]`.
    package var usageLine: String {
        let words = takesCommand ? ["[OPTION…]", operands] : [operands, "[OPTION…]"]
        return (["supervisor", name] + words).filter { !$0.isEmpty }.joined(separator: " ")
    }

    /// Whether the words after the first operand are a command, whose options are not ours.
    package var takesCommand: Bool { operands.hasSuffix("COMMAND…") }

    /// Whether that first operand is a number, which may be missing.
    var takesCountAndCommand: Bool { takesCommand && operands.hasPrefix("[N]") }

    /// The words that may stand as the first operand, such as `again`. Placeholders are in capitals.
    package var literalOperands: [String] {
        operands.split { !$0.isLetter && $0 != "." }.filter { $0.allSatisfy(\.isLowercase) }.map(String.init)
    }

    /// Throws if there are too few or too many operands.
    package func check(_ arguments: ParsedArguments) throws(Failure) {
        let typed = arguments.operands
        if typed.count < operandCount.lowerBound { throw .usage("missing argument: \(operands)", of: self) }
        if typed.count > operandCount.upperBound {
            throw .usage("unexpected argument \"\(typed[operandCount.upperBound])\"", of: self)
        }
    }

    package static func named(_ word: String, among verbs: [Verb]) throws(Failure) -> Verb {
        if let verb = verbs.first(where: { $0.names.contains(word) }) { return verb }
        let known = verbs.filter { !$0.isHidden }.flatMap(\.names)
        let nearest = otherWords[word.lowercased()] ?? NearestName.find(word, in: known)
        throw .usage("unknown command \"\(word)\"" + (nearest.map { "; did you mean \($0)?" } ?? ""))
    }

    /// What other programs call a verb, for suggestions.
    static let otherWords = [
        "benchmark": "bench", "browser": "ui", "continue": "resume", "crash": "kill", "cut": "partition",
        "dashboard": "ui", "delay": "link", "delete": "remove", "destroy": "down", "exit": "down", "fix": "heal",
        "freeze": "pause", "info": "status", "inspect": "status", "isolate": "partition", "launch": "up",
        "list": "status", "ls": "status", "nodes": "status", "open": "ui", "quit": "down", "reload": "restart",
        "repair": "heal", "scale": "up", "show": "status", "shutdown": "down", "split": "partition",
        "sh": "exec", "shell": "exec", "ssh": "exec", "submit": "send", "suspend": "pause", "tail": "logs",
        "unpause": "resume", "watch": "top",
        // Faults of the hunt.
        "drop": "link", "duplicate": "link", "loss": "link", "reorder": "link", "oneway": "link",
        "message-loss": "link", "packet-loss": "link", "silence": "partition",
    ]
}

/// An option of the command line.
package struct CommandOption: Equatable, Sendable {
    /// Without the dashes: `timeout`.
    package let name: String
    /// The short form: `n` for `-n`.
    package let letter: Character?
    /// The placeholder of the value in the help text; nil for an option without a value.
    package let value: String?
    /// All possible values, if they are known.
    package let choices: [String]
    package let summary: String

    package init(
        _ name: String,
        letter: Character? = nil,
        value: String? = nil,
        choices: [String] = [],
        _ summary: String
    ) {
        self.name = name
        self.letter = letter
        self.value = value
        self.choices = choices
        self.summary = summary
    }

    /// Whether a word is the option, in its long or its short form.
    func isSpelled(_ word: String) -> Bool { word == "--\(name)" || word == letter.map { "-\($0)" } }

    /// `-n, --lines COUNT`.
    package var synopsis: String {
        (letter.map { "-\($0), " } ?? "    ") + "--\(name)" + (value.map { " \($0)" } ?? "")
    }

    package static let directory = CommandOption(
        "directory",
        letter: "C",
        value: "DIR",
        "the cluster's directory (default: the current directory)"
    )
    package static let file = CommandOption("file", value: "FILE", "the configuration file (default: cluster.yaml)")
    static let json = CommandOption("json", "print the result as JSON")
    static let quiet = CommandOption("quiet", letter: "q", "print only results and errors")
    package static let noColor = CommandOption("no-color", "print without colours, as with NO_COLOR=1")
    package static let timeout = CommandOption("timeout", value: "TIME", "give up after this time, such as 2m")
    package static let help = CommandOption("help", letter: "h", "explain the command")
    package static let version = CommandOption("version", letter: "v", "print the version; use it without a command")

    /// The options of every verb.
    package static let global = [directory, file, json, quiet, noColor, timeout, help, version]
}
