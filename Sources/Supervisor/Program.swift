import ClusterConfig
import ClusterFiles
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

/// A verb with its arguments.
struct Invocation: Sendable {
    let verb: Verb
    let arguments: ParsedArguments
    let console: Console
    /// When the whole command times out; nil without `--timeout`.
    var deadline: Instant?

    /// When to stop waiting for nodes: at the command's deadline, or 30 s from now.
    func deadlineForNodes() -> Instant { deadline ?? MonotonicClock.now() + .seconds(30) }

    /// When a command that follows something ends by itself: never without `--timeout`.
    var endOfFollowing: Instant { deadline ?? .distantFuture }

    /// Tells the user that the command follows no longer, although the cluster goes on.
    func noteEndOfFollowing() { console.note("the time of --timeout is over") }

    /// Whether standard output gets JSON instead of text.
    var wantsJSON: Bool { arguments.has(.json) }

    /// Returns the paths of the cluster that the user means: in the directory, or next to it.
    func layout() throws(Failure) -> Layout {
        ClusterSearch(from: try exactLayout()).layout(looksDown: !arguments.has(.directory))
    }

    /// Returns the same, and names the cluster if it is not in the directory.
    func announcedLayout() throws(Failure) -> Layout {
        let found = try layout()
        if found != (try exactLayout()) { console.note("using the cluster in \(found.directory)") }
        return found
    }

    /// Names the programs and configurations that lie in the cluster's directory, and that the plan does not use.
    func noteUnused(by plan: ClusterPlan, in layout: Layout) {
        for note in ClusterSearch(from: layout).unused(by: plan) { console.note(note) }
    }

    /// Returns the paths in the very directory that `--directory` and `--file` select.
    func exactLayout() throws(Failure) -> Layout {
        let typed = arguments[.directory] ?? "."
        if typed.isEmpty { throw .usage("--directory takes the path of a directory, not \"\"", of: verb) }
        let directory: String
        let isFolder: Bool
        do {
            directory = try Directory.canonicalPath(typed)
            isFolder = try FileInfo(at: directory).kind == .folder
        } catch {
            if error.isNotUTF8 { throw .notUTF8(error.subject) }
            // Swift replaces the invalid bytes of an argument by this character.
            if typed.contains("\u{FFFD}") { throw .notUTF8(typed) }
            if error.isNoSuchPath { throw Failure(.failed, "there is no directory \(typed)") }
            throw Failure(.failed, "cannot use the directory \(typed): \(error)")
        }
        guard isFolder else { throw Failure(.failed, "\(typed) is not a directory") }
        if arguments[.file] == "" { throw .usage("--file takes the path of a file, not \"\"", of: verb) }
        let layout = Layout(directory: directory, file: arguments[.file])
        if let file = layout.file, file.contains("\u{FFFD}"),
            try reporting(FileInfo.ifExists(at: layout.configFile)) == nil
        {
            throw .notUTF8(file, "file")
        }
        return layout
    }
}
