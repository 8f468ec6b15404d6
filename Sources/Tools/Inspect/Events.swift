import Basics
import ClusterFiles
import CommandKit
import ControlAPI
import JSON
import Posix

extension Verb {
    package static let events = Verb(
        name: "events",
        summary: "show what has happened in the cluster",
        options: [Events.follow, Events.since],
        details: """
            Shows the recorded events, such as starts, crashes and faults. This also works while the cluster is down.
            With -f, the command keeps showing new events until the cluster is taken down or --timeout has passed.

            With --json, it prints one event per line. Each event has a number in the field `cursor`, which you can pass
            to --since.
            """,
        examples: [
            ("events -f", "watch what happens"),
            ("events --json --since 120", "print the events after number 120"),
        ],
        run: Events.run
    )
}

enum Events {
    static let follow = CommandOption("follow", letter: "f", "show new events as they happen")
    static let since = CommandOption("since", value: "CURSOR", "show only the events after the one with this number")

    @Sendable static func run(_ invocation: Invocation) throws(Failure) {
        let follows = invocation.arguments.has(follow)
        if follows { Readable.endWaitsWithReaderOfOutput() }
        let layout = try invocation.layout()
        var cursor = try invocation.arguments.number(since, in: 0...(.max), of: invocation.verb) ?? (follows ? nil : 0)
        let roles = RecordedLabels(layout, includingPast: cursor != nil)
        var isConnected = false
        do throws(Failure) {
            let stream = try EventStream<ClusterEvent>(
                layout,
                DaemonWaiter(invocation, layout),
                after: cursor,
                follows: follows
            )
            isConnected = true
            let end = follows ? invocation.endOfFollowing : .distantFuture
            reading: while true {
                switch try stream.next(until: end) {
                case .event(let event):
                    try show(event, roles, invocation)
                    cursor = event.cursor
                case .timeUp: break
                case .end: break reading
                }
                // New events may go on coming.
                if MonotonicClock.now() >= end { return invocation.noteEndOfFollowing() }
            }
        } catch {
            guard error.exitCode == .noCluster else { throw error }
            // The daemon writes each event to its file before sending it, so the file has everything that is missing.
            guard let recorded = try reporting(RecentEvents.left(at: layout.eventsPath)) else { throw error }
            if let unknown = cursor, unknown > recorded.lastCursor, !isConnected {
                try show(RecentEvents.warning(ofUnknown: unknown), roles, invocation)
                cursor = 0
            }
            for event in recorded.events(after: cursor ?? .max) { try show(event, roles, invocation) }
            guard follows else {
                let directory = layout.directory
                return invocation.console.note(
                    "no daemon is running in \(directory); these events are from the last one"
                )
            }
            if !isConnected || error.kind == .daemonGone { throw error }
        }
        if follows { invocation.console.note("the cluster was taken down") }
    }

    private static func show(_ event: ClusterEvent, _ roles: RecordedLabels, _ invocation: Invocation) throws(Failure) {
        let console = invocation.console
        try console.print(invocation.wantsJSON ? event.json.text() : text(event, roles.read(), console))
    }

    private static func text(_ event: ClusterEvent, _ labels: NodeLabels, _ console: Console) -> String {
        let style = console.style
        let tone: Style.Tone? = [.warning, .hookFailed].contains(event.kind) || event.state == .failed ? .bad : nil
        let beginsWithNode = event.messageAfterNode != nil
        let label = beginsWithNode ? nil : event.node.map { labels.label(of: $0, at: event.time) }
        let node = label.map { style(.strong, $0) + "  " } ?? ""
        // The label of a removed node may belong to another node by now.
        let isAboutRemovedNode = event.node.map { labels.wasRemoved($0, after: event.time) } ?? false
        let sentence = isAboutRemovedNode ? event.message.plain : event.message.text(with: labels)
        let message = console.isScreen ? ReadableText.harmless(sentence) : sentence
        return style(.faint, event.time) + "  " + node + style(tone, message)
    }
}
