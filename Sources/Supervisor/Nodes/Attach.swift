import Basics
import ClusterFiles
import CommandKit
import ControlAPI
import Inspect
import Posix
import Supervision

extension Verb {
    static let attach = Verb(
        name: "attach",
        summary: "connect your terminal to a node's input and output",
        operands: "NODE",
        operandCount: 1...1,
        details: """
            Sends each line that you type to the standard input of the node's program, and shows the program's output,
            beginning with the last ten lines of its log. This needs `worker: {stdin: true}` in cluster.yaml. Press
            Ctrl-D or Ctrl-C to detach. The node keeps running.
            """,
        examples: [
            ("attach node-2", "type to node-2"), ("attach 2 < commands.txt", "send the lines of a file to node-2"),
        ],
        run: Attach.run
    )
}

enum Attach {
    /// After this much silence, a line without an end is a prompt, and the answer to the last line is complete.
    private static let silence: Duration = .milliseconds(300)
    /// How long a program that never falls silent is followed after the last line.
    private static let answerTimeout: Duration = .seconds(2)
    private static let earlierLines = 10

    @Sendable static func run(_ invocation: Invocation) throws(Failure) {
        let name = try invocation.node(named: invocation.arguments.operands[0])
        let client = try ControlClient(invocation)
        _ = try input(of: name, client)
        let logs = try reporting(LogFollower(client.layout, nodes: [name]))
        try reporting(logs.follow())
        var printer = try LogPrinter(invocation)
        var history = logs.history(last: earlierLines, since: .min)
        while let lines = history.next() { try printer.print(lines) }

        Readable.endWaitsWithReaderOfOutput()
        var typed = InputLines(of: try reporting(.standardInput()))
        while MonotonicClock.now() < invocation.endOfFollowing {
            if !typed.hasLine, try show(logs, &printer, orUntil: [typed.rawValue], before: invocation.endOfFollowing) {
                continue
            }
            guard let line = try typed.nextLine() else { break }
            // The node may have a new process since the last line.
            let pipe = try input(of: name, client)
            try reporting(pipe.writeAll(line + [UInt8(ascii: "\n")]))
        }
        _ = try show(logs, &printer, orUntil: [], before: MonotonicClock.now() + answerTimeout)
    }

    /// Prints the output until the program falls silent; returns false if a descriptor becomes readable first.
    private static func show(
        _ logs: LogFollower,
        _ printer: inout LogPrinter,
        orUntil descriptors: [Int32],
        before deadline: Instant
    ) throws(Failure) -> Bool {
        var end = MonotonicClock.now() + silence
        while MonotonicClock.now() < min(end, deadline) {
            guard let lines = try reporting(logs.next(orUntil: descriptors, before: end)) else { return false }
            try printer.print(lines)
            if !lines.isEmpty { end = MonotonicClock.now() + silence }
        }
        try printer.print(logs.finish())
        return true
    }

    private static func input(of name: NodeName, _ client: ControlClient) throws(Failure) -> FileDescriptor {
        let status = try client.status()
        guard let node = status.nodes.first(where: { $0.name == name }) else { throw .noNodes([name]) }
        let advice: Sentence = "Write `worker: {stdin: true}` into cluster.yaml, then: supervisor up --update"
        guard let pid = node.pid else {
            throw Failure(.failed, node.stateText, advice: Advice.start([node]).instruction("Start it"))
        }
        let path = "/proc/\(pid)/fd/0"
        guard try reporting(Directory.linkTarget(path)).hasPrefix("pipe:") else {
            throw Failure(
                .failed,
                "you cannot type into \(node: name), because its standard input is not open for typing",
                advice: advice
            )
        }
        return try reporting(File.open(path, .reopening))
    }
}
