import ClusterClient
import Posix
import Time

/// The command `supervisor`.
enum Program {
    /// Runs a command line, given without the program's name, and returns the exit code.
    static func run(_ words: [String]) -> Int32 {
        let start = MonotonicClock.now()
        let environment = CurrentProcess.environment()
        var console = Console(environment: environment, arguments: ParsedArguments())
        do {
            let (verb, arguments) = try ArgumentParser.parse(words, verbs: Verb.all)
            console = Console(environment: environment, arguments: arguments)
            return try run(verb, arguments, console, since: start).rawValue
        } catch {
            console.report(error)
            return error.exitCode.rawValue
        }
    }

    private static func run(
        _ verb: Verb?,
        _ arguments: ParsedArguments,
        _ console: Console,
        since start: Instant
    ) throws(Failure) -> ExitCode {
        let help = HelpText(console)
        if arguments.has(.help) {
            try console.print(verb.map(help.text) ?? help.overview)
            return .done
        }
        if arguments.has(.version) {
            try Verb.version.run(Invocation(verb: .version, arguments: arguments, console: console))
            return .done
        }
        guard let verb else {
            // Standard output is for what was asked for.
            console.say(HelpText(console.noteStyle, width: console.width).overview + "\n")
            return .usage
        }
        try verb.check(arguments)
        let deadline = try arguments.duration(.timeout, of: verb).map { start + $0 }
        try verb.run(Invocation(verb: verb, arguments: arguments, console: console, deadline: deadline))
        return .done
    }
}

extension Verb {
    /// All verbs, in the order of the help text.
    static let all: [Verb] = [
        .initialise, .config, .checkNode, .hunt, .up, .ui, .lesson, .add, .remove, .down, .status, .top, .start, .stop,
        .restart, .kill,
        .pause, .resume, .restore, .attach,
        .logs, .events, .messages, .record, .send, .wait, .partition, .heal, .link, .bench, .simulate, .export,
        .completions, .help, .version, .daemon, .rotateLog, .syncFolders, .copyTerminal, .wire, .guardTerminal,
    ]
}
