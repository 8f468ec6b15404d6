import ControlAPI
import JSON

/// Checks that only one node sends a type of message with each value of a member, as only one leader may for each term.
package struct OneSenderChecker: Checker {
    package let name = "one_sender"
    package let needs = CheckerNeeds(messages: true)
    private let type: String
    private let member: String

    /// - Parameter member: names from the outermost object on, joined by dots.
    package init(of type: String, per member: String) {
        (self.type, self.member) = (type, member)
    }

    package var promise: String { "only one node sends \(type) for each \(member)" }

    package func verdict(on observation: Observation) -> Verdict {
        var firsts: [String: NodeMessage] = [:]
        for message in observation.messages {
            guard let value = value(in: message) else { continue }
            let first = firsts[value] ?? message
            firsts[value] = first
            if first.from == message.from { continue }
            let text: Sentence =
                "\(node: first.from) and \(node: message.from) both send \(type) with the same `\(member)` (\(value)), "
                + "which only one node may do"
            var breach = Breach(of: name, .safety, text)
            breach.messages = [first, message]
            return .broken(breach)
        }
        return firsts.isEmpty ? .unknown("no message of type \(type) had a field named `\(member)`") : .kept
    }

    /// Returns the member's value as JSON. Returns nil if the message has another type, lacks the member, or was truncated.
    private func value(in message: NodeMessage) -> String? {
        guard message.type == type else { return nil }
        // The text of an HTTP message begins with its method and path.
        let document = try? JSONValue(parsing: Array((message.text ?? "").drop { $0 != "{" }.utf8))
        let value = member.split(separator: ".").reduce(document) { $0?[String($1)] }
        return value.map { String(decoding: $0.bytes(), as: UTF8.self) }
    }
}
