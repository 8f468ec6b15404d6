import Basics
import ClusterConfig
import ClusterFiles
import CommandKit
import ControlAPI
import Posix
import Supervision

// `logs` reads the nodes' files itself, so it works without a daemon. LogFollower, in ClusterFiles, merges and follows
// them; LogPrinter filters the lines and prints them.

extension Verb {
    package static let logs = Verb(
        name: "logs",
        summary: "show the logs of nodes",
        operands: "[NODE…]",
        operandCount: 0...1_000,
        options: [Logs.follow, Logs.lines, Logs.since, Logs.grep, Logs.time],
        details: """
            Shows the last 100 lines of each node's log. Without NODE, it shows the logs of all nodes.

            The lines of different nodes are sorted by time. A line that begins with a timestamp is sorted by that
            timestamp. Any other line is sorted by the time at which the node wrote it.

            With -f, the command keeps showing new lines until the cluster is taken down or --timeout has passed.
            """,
        examples: [
            ("logs -f", "follow all nodes, including new ones"),
            ("logs node-2 -n 20", "show the last 20 lines of node-2"),
            ("logs --since 5m", "show the last five minutes"),
            ("logs --grep 'error|warn'", "show the lines that contain either word"),
        ],
        run: Logs.run
    )
}

enum Logs {
    static let follow = CommandOption("follow", letter: "f", "show new lines as they are written")
    static let lines = CommandOption(
        "lines",
        letter: "n",
        value: "COUNT",
        "how many lines to show for each node, or all (default: 100)"
    )
    static let since = CommandOption(
        "since",
        value: "TIME",
        "show only the lines that are newer than this, such as 30s or 5m"
    )
    static let grep = CommandOption(
        "grep",
        value: "EXPRESSION",
        "show only the lines that match this regular expression, as with grep -E"
    )
    static let time = CommandOption("time", letter: "t", "show when each line was written, in UTC")

    @Sendable static func run(_ invocation: Invocation) throws(Failure) {
        let arguments = invocation.arguments
        let since = try arguments.duration(since, of: invocation.verb)
        let isSelective = since != nil || arguments.has(grep)
        let count = try arguments.numberOrAll(Self.lines, of: invocation.verb) ?? (isSelective ? .max : 100)
        let earliest = since.map { Timestamp.now().milliseconds - $0.nanoseconds / 1_000_000 } ?? .min
        // Following a log takes several descriptors.
        CurrentProcess.raiseDescriptorLimit()
        let layout = try invocation.layout()
        let names = try arguments.operands.isEmpty ? nil : NodeSelection(invocation).typedNames
        let logs = try reporting(LogFollower(layout, nodes: names.map(Set.init)))
        let follows = arguments.has(follow)
        if follows { Readable.endWaitsWithReaderOfOutput() }
        try check(logs, layout, needing: follows ? [] : names ?? [])
        var printer = try LogPrinter(invocation, RecordedLabels(layout), nodes: names)
        let daemon = follows ? try daemon(of: layout, invocation) : nil
        if follows { try reporting(logs.follow()) }
        if follows, let names, (try? layout.loadPlan())?.roleNames.contains(where: arguments.operands.contains) == true
        {
            invocation.console.note(
                "following \(invocation.console.labels.few(names)), but no node that the role gets later"
            )
        }
        var history = logs.history(last: count, since: earliest)
        while let lines = history.next() {
            try printer.print(lines)
            if history.isUnsettled {
                _ = try reporting(Readable.wait(for: [], until: MonotonicClock.now() + LogFollower.rotationPause))
            }
        }
        if follows {
            try follow(logs, &printer, until: daemon, layout, invocation)
        } else {
            try printer.print(logs.finish())
            noteMissingLogs(of: logs.nodes, layout, invocation.console)
        }
    }

    /// Names the nodes without a log, which would look like nodes that have printed nothing.
    private static func noteMissingLogs(of nodes: [NodeName], _ layout: Layout, _ console: Console) {
        let missing = nodes.filter { (try? FileInfo(at: layout.logPath(of: $0))) == nil }
        if let owner = missing.lazy.compactMap({ try? FileInfo(at: layout.nodePath($0)).uid }).first,
            owner != CurrentProcess.uid, CurrentProcess.uid != 0
        {
            return console.note("the logs of \(console.labels.few(missing)) belong to another user")
        }
        if missing.isEmpty { return }
        console.note(
            "there is no node.log of \(console.labels.few(missing)): it was deleted or moved, or is not made yet"
        )
    }

    /// Returns the running daemon; nil if there is none, since logs can be followed without one.
    private static func daemon(of layout: Layout, _ invocation: Invocation) throws(Failure) -> ProcessHandle? {
        do {
            return try ControlClient(layout, DaemonWaiter(invocation, layout)).daemon()
        } catch {
            guard error.exitCode == .noCluster else { throw error }
            return nil
        }
    }

    /// Prints new lines until the cluster is taken down. If the daemon was killed, its nodes are still writing.
    private static func follow(
        _ logs: LogFollower,
        _ printer: inout LogPrinter,
        until daemon: borrowing ProcessHandle?,
        _ layout: Layout,
        _ invocation: Invocation
    ) throws(Failure) {
        let end = invocation.endOfFollowing
        switch daemon {
        case .some(let daemon):
            while let lines = try reporting(logs.next(orUntil: [daemon.descriptor.rawValue], before: end)) {
                try printer.print(lines)
                if MonotonicClock.now() >= end { return invocation.noteEndOfFollowing() }
            }
            if !layout.hasSocket {
                try printer.printRest(of: logs)
                return invocation.console.note("the cluster was taken down")
            }
        case .none: break
        }
        while let lines = try reporting(logs.next(before: end)) {
            try printer.print(lines)
            if MonotonicClock.now() >= end { return invocation.noteEndOfFollowing() }
        }
    }

    /// Throws if there are no logs at all, or none of a named node. Logs outlive the daemon and `down --keep`.
    private static func check(_ logs: LogFollower, _ layout: Layout, needing names: [NodeName]) throws(Failure) {
        if try reporting(LogFollower(layout, nodes: nil)).nodes.isEmpty { throw .noCluster(in: layout.directory) }
        let missing = names.filter { !logs.nodes.contains($0) }
        if !missing.isEmpty { throw .noNodes(missing, labels: RecordedLabels(layout).read()) }
    }
}

/// Prints log lines with the node's name and role in front.
package struct LogPrinter {
    private let console: Console
    private let asJSON: Bool
    private let showsTime: Bool
    /// Selects lines; nil for all.
    private let expression: RegularExpression?
    private let roles: RecordedLabels?
    /// The nodes whose lines may come; nil for all.
    private let nodes: Set<NodeName>?
    /// The length of the longest label so far.
    private var width = 0

    package init(_ invocation: Invocation, _ roles: RecordedLabels? = nil, nodes: [NodeName]? = nil) throws(Failure) {
        self.roles = roles
        self.nodes = nodes.map { Set($0) }
        console = invocation.console
        asJSON = invocation.wantsJSON
        showsTime = invocation.arguments.has(Logs.time)
        expression = try invocation.arguments.expression(Logs.grep, of: invocation.verb)
    }

    package mutating func print(_ all: [LogLine]) throws(Failure) {
        let lines = expression.map { expression in all.filter { expression.matches($0.text) } } ?? all
        if lines.isEmpty { return }
        let labels = roles?.read() ?? NodeLabels()
        // Leave room for the roles that have printed nothing yet, so that their first line does not move the column.
        let expected = labels.nodes.filter { nodes?.contains($0) ?? true }
        width = (expected + lines.map(\.node)).reduce(width) { max($0, labels.label(of: $1).count) }
        let texts = lines.map { asJSON ? $0.json.text(.compact) : text($0, label: labels.label(of: $0.node)) }
        try console.print(texts.joined(separator: "\n"))
    }

    /// Prints the remaining lines of logs whose writers have exited.
    package mutating func printRest(of logs: LogFollower) throws(Failure) {
        while true {
            let lines = try reporting(logs.readNewLines())
            if lines.isEmpty { return try print(logs.finish()) }
            try print(lines)
        }
    }

    /// Escapes a line's control characters except colours, the only escape sequences that cannot disturb the lines of
    /// other nodes.
    private func shown(_ text: ColouredText) -> String {
        console.style.hasColours ? text.coloured(escaping: ReadableText.harmless) : ReadableText.harmless(text.plain)
    }

    private func text(_ line: LogLine, label: String) -> String {
        let text = console.isScreen ? shown(ColouredText(line.text)) : line.text
        let name = console.style(.of(node: line.node.text), label.leftAligned(in: width) + " |")
        guard showsTime else { return "\(name) \(text)" }
        // Without the date and the zone.
        let time = "\(Timestamp(milliseconds: line.milliseconds))".dropFirst(11).dropLast()
        return "\(name) \(time)  \(text)"
    }
}
