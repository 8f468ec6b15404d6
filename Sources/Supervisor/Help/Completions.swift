import CommandKit

extension Verb {
    static let completions = Verb(
        name: "completions",
        summary: "print the completion script for a shell",
        operands: "bash|zsh|fish",
        operandCount: 1...1,
        details: """
            Prints a script that lets your shell complete commands, options, node names, states and file names. Add the
            script to your shell's startup file, as in the examples. If you have never started fish, first create its
            folder with `mkdir -p ~/.config/fish/completions`.
            """,
        examples: [
            ("completions bash >> ~/.bashrc", "install it for bash"),
            ("completions zsh >> ~/.zshrc", "install it for zsh; it must come after compinit"),
            ("completions fish > ~/.config/fish/completions/supervisor.fish", "install it for fish"),
        ],
        run: { invocation throws(Failure) in
            let name = invocation.arguments.operands[0]
            guard let shell = Shell(rawValue: name) else {
                throw .usage("unknown shell \"\(name)\"; expected bash, zsh or fish", of: invocation.verb)
            }
            try invocation.console.print(CompletionScript(verbs: Verb.all.filter { !$0.isHidden }).text(for: shell))
        }
    )
}

enum Shell: String, CaseIterable, Sendable {
    case bash, zsh, fish
}

/// The possible values of an option or operand.
enum Candidates: Equatable, Sendable {
    /// One of these words; an empty list if the values are unknown.
    case words([String])
    /// A node with a folder in the current directory, or one of these words.
    case nodes(besides: [String])
    case files
    case folders
    /// One of these words directly after the verb, and files after that.
    case wordThenFiles([String])
}

extension CommandOption {
    /// The possible values; nil for an option without a value.
    var candidates: Candidates? {
        switch value {
        case nil: nil
        case "DIR": .folders
        case "FILE": .files
        case "NODE": .nodes(besides: choices)
        default: .words(choices)
        }
    }
}

extension Verb {
    var takesNodes: Bool { operands.contains("NODE") }
    var takesOneNode: Bool { operands == "NODE" || takesCommand }

    /// The possible operands.
    var candidates: Candidates {
        if takesNodes { return .nodes(besides: takesOneNode ? [] : ["all"]) }
        if operands.contains("GROUP") { return .nodes(besides: []) }
        if operands.contains("FILE") { return literalOperands.isEmpty ? .files : .wordThenFiles(literalOperands) }
        if operands == "[COMMAND]" { return .words(Verb.all.filter { !$0.isHidden }.map(\.name)) }
        return .words(literalOperands)
    }
}

/// The script that teaches a shell to complete verbs, options and their values.
struct CompletionScript {
    let verbs: [Verb]

    func text(for shell: Shell) -> String {
        switch shell {
        case .bash: bash
        // zsh runs bash's function, which therefore uses only syntax that both shells share.
        case .zsh: "autoload -U +X bashcompinit && bashcompinit\n" + bash
        case .fish: FishCompletions(verbs: verbs).text
        }
    }

    /// The first word that is a verb selects the candidates; before it, only global options are completed.
    private var bash: String {
        """
        _supervisor_nodes() {
            local folder
            for folder in node-*/; do
                if [[ -d $folder ]]; then choices+=("${folder%/}"); fi
            done
        }
        _supervisor_paths() {
            local IFS=$'\\n'
            COMPREPLY=($(compgen "$1" -- "$current"))
            compopt -o filenames 2>/dev/null
        }
        _supervisor() {
            local verb= index choices=() flags= current=${COMP_WORDS[COMP_CWORD]}
            for ((index = 1; index < COMP_CWORD; index++)); do
                case "${COMP_WORDS[index]}" in
                \(CommandOption.global.filter { $0.value != nil }.flatMap(typed).joined(separator: "|"))) ((index++)) ;;
                \(verbs.flatMap(\.names).joined(separator: "|"))) verb=${COMP_WORDS[index]}; break ;;
                esac
            done
            case "$verb ${COMP_WORDS[COMP_CWORD-1]}" in
        \(values.joined(separator: "\n"))
            *) case "$verb" in
        \(verbs.map(operands(of:)).joined(separator: "\n"))
                *) choices=(\(verbs.map(\.name).joined(separator: " "))) ;;
                esac
                if [[ $current == -* ]]; then choices=($flags \(dashed(CommandOption.global))); fi ;;
            esac
            COMPREPLY=($(compgen -W "${choices[*]}" -- "$current"))
        }
        complete -F _supervisor supervisor
        """
    }

    /// The cases for words after an option with a value.
    private var values: [String] {
        let own = verbs.flatMap { verb in
            verb.options.compactMap { value(of: $0, behind: verb.names) }
        }
        let all = own + CommandOption.global.compactMap { value(of: $0, behind: ["*"]) }
        // Options with unknown values share one line.
        let unknown = all.filter { $0.choice == Self.nothing }.flatMap(\.patterns)
        return all.filter { $0.choice != Self.nothing }.map { Self.line($0.patterns, $0.choice) }
            + [Self.line(unknown, Self.nothing)]
    }

    private func value(
        of option: CommandOption,
        behind verbs: [String]
    ) -> (patterns: [String], choice: String)? {
        guard let candidates = option.candidates else { return nil }
        let patterns = verbs.flatMap { verb in typed(option).map { "\(verb)\\ \($0)" } }
        return (patterns, Self.choice(candidates))
    }

    private func operands(of verb: Verb) -> String {
        let choice = Self.choice(verb.candidates)
        // An operand that is a file ends the function, so an option has to come first.
        let operand = verb.candidates == .files ? "[[ $current == -* ]] || { \(choice); }" : choice
        return "    " + Self.line(verb.names, "\(operand); flags=\"\(dashed(verb.options))\"")
    }

    private static func line(_ patterns: [String], _ choice: String) -> String {
        "    \(patterns.joined(separator: "|"))) \(choice) ;;"
    }

    private static let nothing = "choices=()"

    /// Returns the command that assigns the candidates.
    private static func choice(_ candidates: Candidates) -> String {
        switch candidates {
        case .words(let words): "choices=(\(words.joined(separator: " ")))"
        case .nodes(let besides): "choices=(\(besides.joined(separator: " "))); _supervisor_nodes"
        case .files: "_supervisor_paths -f; return"
        case .folders: "_supervisor_paths -d; return"
        case .wordThenFiles(let words):
            "if ((COMP_CWORD == index + 1)) || [[ $current == -* ]]; then \(choice(.words(words))); else \(choice(.files)); fi"
        }
    }

    private func typed(_ option: CommandOption) -> [String] {
        ["--\(option.name)"] + (option.letter.map { ["-\($0)"] } ?? [])
    }

    private func dashed(_ options: [CommandOption]) -> String { options.map { "--\($0.name)" }.joined(separator: " ") }
}

/// The completion script for fish.
struct FishCompletions {
    let verbs: [Verb]

    var text: String {
        let global = CommandOption.global.map { line(for: $0, of: nil) }
        let own = verbs.flatMap { verb in
            ["complete -c supervisor -n __supervisor_needs_verb -a \(verb.name) -d \(quoted(verb.summary))"]
                + verb.options.map { line(for: $0, of: verb) } + operands(of: verb)
        }
        return ([functions] + global + own).joined(separator: "\n")
    }

    private var functions: String {
        """
        function __supervisor_nodes
            for folder in node-*/
                string trim --right --chars / $folder
            end
        end
        function __supervisor_needs_verb
            not __fish_seen_subcommand_from \(verbs.flatMap(\.names).joined(separator: " "))
        end
        complete -c supervisor -f
        """
    }

    private func line(for option: CommandOption, of verb: Verb?) -> String {
        let short = option.letter.map { " -s \($0)" } ?? ""
        let value = option.candidates.map(value) ?? ""
        return "complete -c supervisor\(condition(verb)) -l \(option.name)\(short)\(value) -d \(quoted(option.summary))"
    }

    /// Returns the arguments that describe an option's value.
    private func value(_ candidates: Candidates) -> String {
        switch candidates {
        case .files, .wordThenFiles: " -r -F"
        case .words, .nodes, .folders: " -x" + (list(candidates).map { " -a \($0)" } ?? "")
        }
    }

    private func list(_ candidates: Candidates) -> String? {
        switch candidates {
        case .words(let words), .wordThenFiles(let words): words.isEmpty ? nil : quoted(words.joined(separator: " "))
        case .nodes(let besides): quoted((besides + ["(__supervisor_nodes)"]).joined(separator: " "))
        case .folders: quoted("(__fish_complete_directories)")
        case .files: nil
        }
    }

    private func operands(of verb: Verb) -> [String] {
        let arguments = [verb.operands.contains("FILE") ? "-F" : nil, list(verb.candidates).map { "-a \($0)" }]
        return arguments.compactMap(\.self).map { "complete -c supervisor\(condition(verb)) \($0)" }
    }

    private func condition(_ verb: Verb?) -> String {
        verb.map { " -n " + quoted("__fish_seen_subcommand_from \($0.names.joined(separator: " "))") } ?? ""
    }

    private func quoted(_ text: String) -> String {
        "'" + text.map { $0 == "'" || $0 == "\\" ? "\\\($0)" : String($0) }.joined() + "'"
    }
}
