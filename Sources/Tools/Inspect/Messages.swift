import Basics
import ClusterFiles
import CommandKit
import ControlAPI
import Posix
import Supervision

extension Verb {
    package static let messages = Verb(
        name: "messages",
        summary: "show the messages between nodes",
        operands: "[NODE…]",
        operandCount: 0...1_000,
        options: [Messages.follow, Messages.count, Messages.type, Messages.link, Messages.grep],
        details: """
            Shows each message with its time, sender, receiver, type, size and data. A message that a fault has dropped
            or delayed is marked. With NODE, it shows only the messages that these nodes send or receive.

            Built-in nodes report their messages only while somebody is watching, with this command or with the web
            page, and for a minute afterwards. If nobody has watched recently, there may be no earlier messages to show.
            Use -f to see new messages as they are sent. The command then runs until the cluster is taken down or
            --timeout has passed.

            With --json, it prints one message per line, with the complete text.
            """,
        examples: [
            ("messages -f", "watch all messages"),
            ("messages -f node-2 --type TRANSACTION", "watch how transactions reach and leave node-2"),
            (
                "messages --link 1-2 --grep 'hello|world'",
                "show the messages between nodes 1 and 2 that contain either word"
            ),
        ],
        run: Messages.run
    )
}

enum Messages {
    static let follow = CommandOption("follow", letter: "f", "show new messages as they are sent")
    static let count = CommandOption(
        "lines",
        letter: "n",
        value: "COUNT",
        "how many of the newest messages to show, or all (default: 100)"
    )
    static let type = CommandOption("type", value: "TYPE", "show only messages of this type, such as TRANSACTION")
    static let link = CommandOption("link", value: "A-B", "show only the messages between these two nodes, such as 1-2")
    static let grep = CommandOption(
        "grep",
        value: "EXPRESSION",
        "show only messages that match this regular expression, as with grep -E"
    )

    /// How long to collect new messages, to show them in the order in which they were sent. Nodes report every 5 ms.
    private static let reorderWindow: Duration = .milliseconds(10)
    /// The most messages to collect.
    private static let maxGathered = 1_000

    @Sendable static func run(_ invocation: Invocation) throws(Failure) {
        let arguments = invocation.arguments
        let filter = try MessageFilter(arguments, of: invocation.verb, expanding: invocation.expandingRoles)
        let count = try arguments.numberOrAll(Self.count, of: invocation.verb)
        let layout = try invocation.layout()
        if !filter.nodes.isEmpty {
            let known = try ControlClient(invocation).status().linkEnds
            let missing = filter.nodes.filter { !known.contains($0) }
            // An unknown node is a usage error here, unlike in other verbs. Scripts may rely on that exit code.
            if !missing.isEmpty { throw Failure.noNodes(missing).exiting(with: .usage) }
        }
        var output = MessageOutput(invocation, filter, RecordedLabels(layout, includingPast: true))
        guard arguments.has(follow) else {
            try showRecorded(count ?? 100, &output, layout, invocation)
            return
        }
        Readable.endWaitsWithReaderOfOutput()
        let cursor = try count.map { count throws(Failure) in
            try showRecorded(count, &output, layout, invocation)
        }
        let stream = try EventStream<MessageEvent>(layout, DaemonWaiter(invocation, layout), after: cursor)
        // Print this line after all nodes have begun to report, so that a script waiting for it misses no message.
        invocation.console.note("watching the messages between nodes; press Ctrl-C to stop")
        let end = invocation.endOfFollowing
        while try showNext(of: stream, until: end, &output) {
            if MonotonicClock.now() >= end { return invocation.noteEndOfFollowing() }
        }
        invocation.console.note("the cluster was taken down")
    }

    /// Shows the newest of the recorded messages that pass the filter.
    ///
    /// - Returns: the cursor of the last recorded one.
    @discardableResult
    private static func showRecorded(
        _ count: Int,
        _ output: inout MessageOutput,
        _ layout: Layout,
        _ invocation: Invocation
    ) throws(Failure) -> Int {
        let stream = try EventStream<MessageEvent>(layout, DaemonWaiter(invocation, layout), after: 0, follows: false)
        var events: [MessageEvent] = []
        var cursor = 0
        try stream.readAll { event in
            cursor = event.cursor
            if output.filter.passes(event) { events.append(event) }
        }
        try output.show(events.suffix(count))
        if invocation.arguments.has(follow) || output.hasShownMessages { return cursor }
        if cursor > 0 {
            invocation.console.note("none of the recorded messages matches")
        } else if layout.hasWireSocket {
            invocation.console.note("the nodes have sent each other no message yet")
            invocation.console.note("Watch new ones with: supervisor messages -f")
        } else {
            invocation.console.note(
                "no message is recorded yet: built-in nodes report messages only while somebody watches"
            )
            invocation.console.note(
                "The nodes will now report their messages for one minute. "
                    + "Run this command again, or watch with: supervisor messages -f"
            )
        }
        return cursor
    }

    /// Waits for new messages and shows them; returns false at the end of the stream.
    private static func showNext(
        of stream: EventStream<MessageEvent>,
        until end: Instant,
        _ output: inout MessageOutput
    ) throws(Failure) -> Bool {
        var events: [MessageEvent] = []
        var deadline = end
        let goesOn = Result<Bool, Failure> { () throws(Failure) in
            while events.count < maxGathered {
                switch try stream.next(until: deadline) {
                case .event(let event):
                    if events.isEmpty { deadline = min(end, MonotonicClock.now() + reorderWindow) }
                    events.append(event)
                case .timeUp: return true
                case .end: return false
                }
            }
            return true
        }
        // Show the messages that arrived before the daemon was killed, then report the failure.
        try output.show(events.filter(output.filter.passes))
        return try goesOn.get()
    }
}

/// Selects messages by the options of the command line.
struct MessageFilter {
    /// Nodes that send or receive the message; nil for all.
    private let ends: [NodeName]?
    /// In small letters.
    private let type: String?
    private let link: NodePair?
    private let expression: RegularExpression?

    /// - Parameter expand: replaces roles by their nodes.
    init(_ arguments: ParsedArguments, of verb: Verb, expanding expand: ([String]) throws(Failure) -> [String] = { $0 })
        throws(Failure)
    {
        ends =
            arguments.operands.isEmpty
            ? nil : try NodeSelection(expand(arguments.operands), of: verb, orClient: true).typedNames
        type = arguments[Messages.type]?.lowercased()
        link = try arguments[Messages.link].map { text throws(Failure) in
            try Self.link(text, of: verb, expanding: expand)
        }
        expression = try arguments.expression(Messages.grep, of: verb)
    }

    /// Reads `1-2`, `node-1-node-2`, or `tracker-2` for a role with one node.
    private static func link(_ text: String, of verb: Verb, expanding expand: ([String]) throws(Failure) -> [String])
        throws(Failure) -> NodePair
    {
        func name(_ end: String) -> NodeName? {
            (try? expand([end]).first).flatMap { NodeName(linkEnd: $0) ?? NodeName(typed: $0) }
        }
        for dash in text.indices where text[dash] == "-" {
            let (one, other) = (String(text[..<dash]), String(text[text.index(after: dash)...]))
            guard let first = name(one), let second = name(other) else { continue }
            if first == second { throw .usage("\(first) has no link to itself", of: verb) }
            return NodePair(first, second)
        }
        throw .usage("--link takes two nodes such as 1-2, not \"\(text)\"", of: verb)
    }

    /// All nodes that the command line names.
    var nodes: [NodeName] { (ends ?? []) + (link.map { [$0.first, $0.second] } ?? []) }

    /// Returns whether to show an event. Users always learn of missing messages.
    func passes(_ event: MessageEvent) -> Bool {
        switch event {
        case .message(let message): passes(message)
        case .skipped, .unwatched: true
        }
    }

    private func passes(_ message: NodeMessage) -> Bool {
        lazy var from = NodeName(linkEnd: message.from)
        lazy var to = NodeName(linkEnd: message.to)
        if let ends, !ends.contains(where: { $0 == from || $0 == to }) { return false }
        if let type, (message.type ?? message.kind).lowercased() != type { return false }
        if let link, (from, to) != (link.first, link.second), (from, to) != (link.second, link.first) { return false }
        if let expression, !expression.matchesTextOrLine(message.text ?? message.readable ?? "") { return false }
        return true
    }
}

/// Prints messages, as text or JSON.
struct MessageOutput {
    let filter: MessageFilter
    private let console: Console
    private let asJSON: Bool
    private let roles: RecordedLabels
    private var lines: MessageLines
    private(set) var hasShownMessages = false

    init(_ invocation: Invocation, _ filter: MessageFilter, _ roles: RecordedLabels) {
        self.roles = roles
        self.filter = filter
        console = invocation.console
        asJSON = invocation.wantsJSON
        lines = MessageLines(console.style)
    }

    /// Prints the messages in the order in which they were sent.
    mutating func show(_ events: some Sequence<MessageEvent>) throws(Failure) {
        var messages: [NodeMessage] = []
        var skipped = 0
        for event in events {
            switch event {
            case .message(let message): messages.append(message)
            case .skipped(let count, _): skipped += count
            case .unwatched(let since, let until, _):
                console.note("nobody watched from \(since) to \(until): messages sent then are missing")
            }
        }
        if skipped > 0 {
            console.note("skipped \(ReadableText.count(skipped, "message")), too many to show in time")
        }
        if messages.isEmpty { return }
        hasShownMessages = true
        messages.sort { ($0.time, $0.cursor) < ($1.time, $1.cursor) }
        var output: [UInt8] = []
        if asJSON {
            for message in messages {
                message.write(into: &output)
                output.append(UInt8(ascii: "\n"))
            }
        } else {
            lines.labels = roles.read()
            for line in lines.text(of: messages, width: console.width) { output += (line + "\n").utf8 }
        }
        try console.write(output)
    }
}
