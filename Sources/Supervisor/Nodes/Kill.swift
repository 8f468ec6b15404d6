import Basics
import CommandKit
import ControlAPI

/// The verb `kill`.
enum Kill {
    static let time = CommandOption("for", value: "TIME", "keep the nodes down for this time, such as 10s; at most 24h")
    static let power = CommandOption("power", "simulate a power cut, which loses the data that was not synced to disk")
    static let torn = CommandOption(
        "torn",
        value: "SHARE",
        "with --power: simulate a partly finished write. With `--torn 50%`, a file keeps half of the data that "
            + "was appended since its last sync, and loses the rest"
    )
    static let signal = CommandOption(
        "signal",
        letter: "s",
        value: "NAME",
        "send this signal instead, such as HUP or USR1"
    )
    private static let maxDuration: Duration = .seconds(APICall.maxSeconds)

    @Sendable static func run(_ invocation: Invocation) throws(Failure) {
        let (arguments, verb) = (invocation.arguments, invocation.verb)
        let time = try arguments.duration(Self.time, of: verb)
        if let time, time > maxDuration { throw .usage("--for takes a time up to 24h", of: verb) }
        if let name = arguments[signal], Signal(text: name) != .kill { return try send(name, invocation) }
        if arguments.has(power) { return try cutPower(for: time, invocation) }
        if arguments.has(torn) { throw .usage("--torn needs --power, as in --power --torn 50%", of: verb) }
        guard let time else {
            return try NodeAction(operation: .kill, participle: "killed") { before, now in .when(now.pid != before?.pid)
            }
            .run(invocation)
        }
        // A node that had no process has none now either.
        try NodeAction(operation: .kill, parameters: { $0.downtime = time }, participle: "killed") { before, now in
            .when(now.pid == nil || now.pid != before?.pid)
        }.run(invocation)
    }

    private static func send(_ name: String, _ invocation: Invocation) throws(Failure) {
        guard let signal = Signal(text: name) else {
            throw .usage("\"\(name)\" is not a signal; expected a name such as HUP, or a number", of: invocation.verb)
        }
        if let other = [time, power, torn].first(where: invocation.arguments.has) {
            throw .usage("--signal cannot be combined with --\(other.name)", of: invocation.verb)
        }
        try NodeAction(
            operation: .kill,
            parameters: { $0.signal = signal },
            needsProcess: true,
            participle: "signalled"
        ) { _, _ in .done }
        .run(invocation)
    }

    private static func cutPower(for time: Duration?, _ invocation: Invocation) throws(Failure) {
        let share = try invocation.arguments.share(torn, of: invocation.verb)
        let selection = try NodeSelection(invocation)
        let client = try ControlClient(invocation)
        let names = selection.names(outOf: try client.status().servers.map(\.name)).map(\.text).joined(separator: ",")
        let call = APICall(.cutPower) {
            $0.nodeList = names
            $0.downtime = time
            $0.tornShare = share
        }
        let answer = try client.request(call, lacking: "the nodes have not exited")
        let result = try ControlClient.read(PowerCutResult(parsing: answer))
        if invocation.wantsJSON { return try invocation.console.print(result.json.adding("failed", [])) }
        let isIntact = result.losses.isEmpty && result.notes.isEmpty
        let nodes = invocation.console.labels.list(result.nodes)
        invocation.console.note("cut the power of \(nodes)\(isIntact ? "; nothing is lost" : "")")
        for loss in result.losses { try invocation.console.print(loss.sentence) }
        for note in result.notes { invocation.console.note(sentence: note.onOneLine) }
    }
}
