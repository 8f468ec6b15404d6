import Basics
import ControlAPI
import HuntStories
import Supervision

/// What the nodes did while the hunt watched an operation.
package struct Recording: Equatable, Sendable {
    package enum Deed: Hashable, Sendable {
        case call(FileCall)
        /// A node sends its first message of this type, or a copy of that message to another node.
        case message(String)

        package var call: FileCall? { if case .call(let call) = self { call } else { nil } }

        package var text: String {
            switch self {
            case .call(let call): call.text
            case .message(let type): "send \(type)"
            }
        }
    }

    struct Event: Equatable, Sendable {
        let node: Title
        var deed: Deed
        /// The time since the operation began. In quiet running, it counts from the latest acknowledged write.
        var delay: Milliseconds = 0
        /// How many writes had been acknowledged.
        var writes = 0
    }

    /// A message without a real type is named by its first word, which may never repeat.
    private static let maxMessages = 500

    var events: [Event] = []
    /// The acknowledged writes of the whole story.
    package var writes = 0
    /// False if a command failed, or a change of members or versions was not completed.
    package var hasSucceeded = true
    /// Whether clients had finished writing before a named operation began.
    package var wasQuiet = false
    /// Whether the nodes did more than the recording could hold.
    package var isCutShort = false
}

extension Recording {
    /// - Parameters:
    ///   - messages: those since the watch began.
    ///   - start: the beginning of the story, in microseconds since 1970.
    ///   - time: converts the time of a message to that unit.
    package init(
        of operation: RareOperation,
        _ history: History,
        _ log: FileCallLog,
        _ messages: [NodeMessage],
        start: Int64,
        time: (String) -> Int64?
    ) {
        let acknowledgements = history.calls.filter { !$0.isRead && $0.isAcknowledged }.map(\.ended).sorted()
        writes = acknowledgements.count
        hasSucceeded =
            history.watch != nil && history.omittedFaults.isEmpty
            && history.faults.allSatisfy { $0.hadEffect || !$0.kind.isOfNode }
        wasQuiet = operation.isNamed && history.calls.first?.step?.isAwaited == true
        guard let (since, nodes) = history.watch else { return }
        let sent = Self.firstOfEachType(in: messages, time: time)
        isCutShort = log.isFull || sent.count >= Self.maxMessages
        // Quiet running includes the final reads, during which a snapshot may still be under way.
        let lastWrite = history.after.first { !$0.isRead }?.began
        let end = (operation.isQuiet ? lastWrite : nil) ?? history.healed ?? since
        var count = 0
        for (node, deed, stamp) in (log.entries.map { ($0.node.text, .call($0.call), $0.time) } + sent).sorted(
            on: \.time
        ) {
            let time = Duration.microseconds(stamp - start)
            guard time <= end else { break }
            while count < writes, acknowledgements[count] <= time { count += 1 }
            let titles = nodes.filter { $0.name.text == node }.map(\.title)
            let isNewcomer = titles.isEmpty && operation.subject == .newcomer
            guard let title = isNewcomer ? .newcomer : titles.first(where: { $0 == operation.subject }) ?? titles.first
            else { continue }
            let origin = operation.isQuiet && count > 0 ? acknowledgements[count - 1] : since
            let delay = max(0, Int((time - origin) / .milliseconds(1)))
            events.append(Event(node: title, deed: deed, delay: delay, writes: count))
        }
    }

    /// Returns each node's first message of each type. If that begins a broadcast, the copies for other nodes count too.
    static func firstOfEachType(in messages: [NodeMessage], time: (String) -> Int64?)
        -> [(node: String, deed: Deed, time: Int64)]
    {
        var first: [(node: String, deed: Deed, time: Int64)] = []
        // Both are keyed by sender and type. A broadcast is over when a receiver gets its second message.
        var receivers: [[String]: Set<String>] = [:]
        var finished: Set<[String]> = []
        // No fault affects the messages of Maelstrom's services.
        for message in messages where first.count < maxMessages {
            guard let type = message.type, !type.isEmpty, !finished.contains([message.from, type]),
                NodeName(text: message.to) != nil, let time = time(message.time)
            else { continue }
            if receivers[[message.from, type], default: []].insert(message.to).inserted {
                first.append((message.from, .message(type), time))
            } else {
                finished.insert([message.from, type])
            }
        }
        return first
    }
}
