import Basics
import ControlAPI
import Supervision

/// Counts the types of message that the nodes have sent, so that faults can wait for the rare ones.
package struct MessageCensus: Sendable {
    private static let maxTypes = 200

    private struct Count {
        var all = 0
        /// The messages that directly followed one of their type to another node.
        var fannedOut = 0
        var senders: Set<String> = []
        /// False while the type has been sent only before or after the stories.
        var isInStories = false
    }

    private var counts: [String: Count] = [:]
    /// Whether the nodes have sent each other anything. Otherwise a fault that waits for a message would be wasted.
    package private(set) var hasMessages = false

    /// - Parameter story: when the story was played, in the form of a message's time.
    mutating func count(_ messages: [NodeMessage], during story: ClosedRange<String>) {
        var previous: [String: NodeMessage] = [:]
        // No fault affects the messages of Maelstrom's services.
        for message in messages where [message.from, message.to].allSatisfy({ NodeName(text: $0) != nil }) {
            hasMessages = true
            let before = previous.updateValue(message, forKey: message.from)
            guard let type = message.type,
                counts[type] != nil || counts.count < Self.maxTypes && !type.isEmpty
            else { continue }
            counts[type, default: Count()].all += 1
            counts[type]?.senders.insert(message.from)
            if story.contains(message.time) { counts[type]?.isInStories = true }
            if before?.type == type, before?.to != message.to { counts[type]?.fannedOut += 1 }
        }
    }

    package var types: [String] { counts.keys.sorted() }
    /// The types for which a fault can wait, the rarest first.
    package var typesByRarity: [String] { allByRarity.filter { counts[$0]?.isInStories == true } }
    private var allByRarity: [String] { counts.sorted(on: { ($0.value.all, $0.key) }, by: <).map(\.key) }

    /// The types that several nodes send, the rarest first. Only these can race.
    package var contestedTypes: [String] { allByRarity.filter { counts[$0]?.senders.count ?? 0 > 1 } }

    /// Returns whether nodes usually broadcast this type, as candidates do with their requests for votes.
    package func isBroadcast(_ type: String) -> Bool { counts[type].map { 3 * $0.fannedOut > $0.all } ?? false }
}
