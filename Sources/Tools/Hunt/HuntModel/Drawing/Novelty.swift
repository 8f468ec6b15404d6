import ControlAPI

/// Detects behaviour that no earlier life has shown, such as a new type of message. New behaviour suggests that the
/// story has reached rarely used code.
struct Novelty: Sendable {
    private enum Sight: Hashable {
        case type(String)
        /// Two types that one node was sent, one after the other.
        case order(String, String)
        case answer(request: String, Outcome, words: [Substring])
        case crash(reason: String)
    }

    /// A program whose answers never repeat must not fill the memory.
    private static let maxSights = 4_096

    private var seen: Set<Sight> = []

    /// Remembers what a life has shown, and returns whether any of it is new.
    ///
    /// - Parameter messages: empty if they were not read.
    mutating func note(_ history: History, _ messages: [NodeMessage]) -> Bool {
        var sights = history.calls.map {
            Sight.answer(request: $0.operation.name, $0.outcome, words: $0.answer.steadyWords)
        }
        sights += history.crashes.map { .crash(reason: $0.reason) }
        var latest: [String: String] = [:]
        for message in messages where !message.isLost {
            guard let type = message.type else { continue }
            let before = latest.updateValue(type, forKey: message.to)
            sights.append(before.map { .order($0, type) } ?? .type(type))
        }
        let count = seen.count
        for sight in sights where seen.count < Self.maxSights { seen.insert(sight) }
        return seen.count > count
    }
}
