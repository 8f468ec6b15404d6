import Basics
import BenchRunner
import Check
import ClusterFiles
import CommandKit
import Export
import HuntRunner
import Init
import Inspect
import MaelstromRunner
import Posix
import Send
import Simulate
import Wait

// The way of a command line: ArgumentParser finds the Verb in `Verb.all`, and Program calls it with an Invocation. A
// verb that fails throws a Failure, which has the message and the exit code. These types are in CommandKit.
//
//     Cluster/, Nodes/, Faults/   the verbs that change the cluster, single nodes, and links
//     Lesson/                     the verb that runs the lesson
//     Run/                        the verb that gives a command a temporary cluster
//     Help/                       help texts and shell completions, both made from the verbs' declarations
//     HiddenVerbs                 the daemon and its other processes, which run from this executable
//
// The verbs that watch, test, measure and translate are in Sources/Tools.

/// The command `supervisor`.
enum Program {
    /// Runs a command line, given without the program's name, and returns the exit code.
    static func run(_ words: [String]) -> Int32 {
        OutsideStarter.standInIfIntercepted()
        let start = MonotonicClock.now()
        let environment = CurrentProcess.environment()
        var console = Console(environment: environment, arguments: ParsedArguments())
        do {
            let (verb, arguments) = try ArgumentParser.parse(words, verbs: Verb.all)
            console = Console(environment: environment, arguments: arguments)
            for option in arguments.respelled {
                console.note("\(option) was typed with a typographic dash instead of hyphens, but was accepted anyway")
            }
            return try run(verb, arguments, &console, typed: words, since: start).rawValue
        } catch {
            console.report(error)
            return error.exitCode.rawValue
        }
    }

    private static func run(
        _ verb: Verb?,
        _ arguments: ParsedArguments,
        _ console: inout Console,
        typed words: [String],
        since start: Instant
    ) throws(Failure) -> ExitCode {
        if arguments.has(.help) { return try explain(verb, arguments, console) }
        if let typed = arguments[.version] {
            if let verb, verb.name != Verb.version.name {
                let hint = ForeignOption.hint(for: typed, after: verb) ?? "leave it out"
                throw .usage(
                    "\(typed) only prints the version, and cannot be combined with `\(verb.name)`; \(hint)",
                    of: verb
                )
            }
            try Verb.version.run(Invocation(verb: .version, arguments: arguments, console: console))
            return .done
        }
        guard let verb else {
            // The overview goes to standard error here, because the user has not asked for it.
            console.say(HelpText(console.noteStyle, width: console.width).overview + "\n")
            return .usage
        }
        try verb.check(arguments)
        let deadline = try arguments.duration(.timeout, of: verb).map { start + $0 }
        var invocation = Invocation(verb: verb, arguments: arguments, console: console, deadline: deadline)
        if !verb.worksOnProject { invocation.copyOfRun = CurrentProcess.environment()[TemporaryRoot.clusterVariable] }
        invocation.onlyLooks = verb.onlyLooks
        if !verb.worksOnProject, !verb.onlyLooks, !verb.isHidden, !arguments.has(.directory),
            invocation.copyOfRun?.isEmpty != false
        {
            try TestMark.refuseBelowTest(invocation)
        }
        if !verb.worksOnProject, !verb.isHidden, verb.name != Verb.initialise.name {
            console.recordedLabels = (try? invocation.layout()).map { RecordedLabels($0) }
            // Read the labels in advance for `remove` and `down`, because they delete nodes from the state file
            // before they print the names of those nodes.
            if [Verb.remove.name, Verb.down.name].contains(verb.name) { console.recordedLabels?.read() }
            invocation.console = console
            // `start` counts as destructive here. If the ambiguous name happens to select a job, `start` would run that
            // job again, and the job could overwrite the user's data.
            try invocation.checkAmbiguousNames(isDestructive: verb.destroys || verb.name == Verb.start.name)
        }
        if verb.destroys { try invocation.refuseIgnoredParts() }
        if verb.usesDefaultNodes(arguments) { invocation.noteProjectAbove(typed: words) }
        do {
            try verb.run(invocation)
        } catch {
            throw invocation.aimingRestart(in: invocation.pointingToProject(error, typed: words))
        }
        return .done
    }

    /// Prints the help.
    ///
    /// - Throws: if the verb has operands or options. Exit code 0 would tell a script that the verb had run.
    private static func explain(
        _ verb: Verb?,
        _ arguments: ParsedArguments,
        _ console: Console
    ) throws(Failure) -> ExitCode {
        let help = HelpText(console)
        try console.print(verb.map(help.text) ?? help.overview)
        guard let verb, verb.name != Verb.help.name, let typed = arguments[.help] else { return .done }
        // `hunt again --help` only asks for help, while -h may have been meant as a host.
        let partsOfName = typed == "--help" ? verb.literalOperands : []
        if arguments.operands.allSatisfy(partsOfName.contains), arguments.hasOnly([.help, .directory, .file, .noColor])
        {
            return .done
        }
        throw Failure(
            .usage,
            "showed the help instead of running `\(verb.name)`, because you typed \(typed)",
            advice: "To run the command, leave out \(typed)"
        )
    }
}

extension Verb {
    /// The verbs that people type, in the order of the help text.
    static let groups: [(title: String, verbs: [Verb])] = [
        ("Run a cluster", [.up, .add, .status, .down, .remove, .undelete, .wait, .initialise, .config]),
        ("Watch it", [.ui, .top, .logs, .events, .messages, .record, .lesson]),
        ("Work with nodes", [.send, .transactions, .exec, .attach, .start, .stop, .restart, .restore]),
        ("Break it", [.kill, .pause, .resume, .partition, .link, .rebind, .heal]),
        ("Test and measure", [.runCommand, .checkNode, .hunt, .maelstrom, .bench, .simulate]),
        ("Other commands", [.export, .completions, .help, .version]),
    ]

    static let all: [Verb] =
        groups.flatMap(\.verbs) + [
            .daemon, .rotateLog, .syncFolders, .fillFolder, .copyOutput, .wire, .testInterception, .guardTerminal,
        ]

    /// Whether the verb starts from the user's files, also in a command of `run`.
    fileprivate var worksOnProject: Bool {
        [Verb.runCommand, .hunt, .checkNode, .config, .export, .simulate, .maelstrom].contains { $0.name == name }
    }

    /// Whether the verb changes nothing in the cluster.
    fileprivate var onlyLooks: Bool {
        let verbs = [Verb.status, .wait, .config, .ui, .top, .logs, .events, .messages, .record, .transactions]
        return verbs.contains { $0.name == name }
    }

    /// Whether the command falls back on built-in nodes in a directory without cluster.yaml.
    fileprivate func usesDefaultNodes(_ arguments: ParsedArguments) -> Bool {
        let typed = options.filter(arguments.has).map(\.name)
        return switch name {
        case Verb.up.name, Verb.runCommand.name, Verb.export.name: true
        case Verb.hunt.name: arguments.operands.first != "judge"
        case Verb.checkNode.name: !typed.contains("list") && !typed.contains("address")
        case Verb.bench.name: !typed.contains("in-place")
        default: false
        }
    }

    /// Whether the verb deletes, replaces or stops something in the user's cluster.
    fileprivate var destroys: Bool {
        [Verb.down, .remove, .undelete, .stop, .restart, .kill, .pause, .restore, .partition, .link, .rebind, .heal]
            .contains {
                $0.name == name
            }
    }
}
