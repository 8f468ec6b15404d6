import Basics
import ControlAPI
import JSON

/// A broken promise.
package struct Breach: Equatable, Sendable {
    package enum Kind: String, Sendable {
        case acknowledged, equal, register, command
        case oneSender = "one_sender"
        /// A node does not answer although all faults are over.
        case answers
    }

    package let kind: Kind
    package var text: String
    /// The requests that show it.
    package let witnesses: [ClientRequest]

    package init(_ kind: Kind, _ text: String, witnesses: [ClientRequest] = []) {
        (self.kind, self.text, self.witnesses) = (kind, text, witnesses)
    }

    /// Finds a node that lacks an acknowledged write. Other writes may be there or not.
    ///
    /// - Parameter holdings: the values of each node, in the order of the nodes.
    package static func ofAcknowledged(in history: History, holdings: [[String]]) -> Breach? {
        let holdings = holdings.map(Set.init)
        for call in history.calls where call.outcome == .acknowledged {
            guard let value = call.request.value else { continue }
            let lacking = holdings.indices.filter { !holdings[$0].contains(value) }.map { name($0 + 1) }
            if lacking.isEmpty { continue }
            let verb = lacking.count == 1 ? "lacks" : "lack"
            let subject = lacking.count == holdings.count ? "no node has" : "\(ReadableText.few(lacking)) \(verb)"
            let text = "\(subject) \(value), which \(name(call.node)) had acknowledged"
            return Breach(.acknowledged, text, witnesses: [call.request])
        }
        guard let value = history.initial, let node = holdings.firstIndex(where: { !$0.contains(value) }) else {
            return nil
        }
        return Breach(.acknowledged, "\(name(node + 1)) has lost \(value), which it had at the beginning")
    }

    /// Finds two nodes with different values. Their order does not count, but their number does.
    package static func ofEqual(in history: History, holdings: [[String]]) -> Breach? {
        let counts = holdings.map { Dictionary($0.map { ($0, 1) }, uniquingKeysWith: +) }
        for value in Set(holdings.joined()).sorted() {
            let copies = counts.map { $0[value] ?? 0 }
            guard let other = copies.firstIndex(where: { $0 != copies[0] }) else { continue }
            let (more, fewer) = copies[0] > copies[other] ? (0, other) : (other, 0)
            let rest = copies[fewer] == 0 ? ", and \(name(fewer + 1)) has not" : " more often than \(name(fewer + 1))"
            let witnesses = history.calls.map(\.request).filter { $0.value == value }
            return Breach(.equal, "\(name(more + 1)) has \(value)\(rest)", witnesses: witnesses)
        }
        return nil
    }

    /// Finds two nodes that have sent messages of a type with the same value of a member, such as two leaders of a term.
    ///
    /// - Parameter member: names from the outermost object on, joined by dots.
    package static func ofOneSender(of type: String, per member: String, in messages: [NodeMessage]) -> Breach? {
        var senders: [String: String] = [:]
        for message in messages where message.type == type {
            guard let value = message.value(of: member), let first = senders.updateValue(message.from, forKey: value),
                first != message.from
            else { continue }
            return Breach(.oneSender, "\(first) and \(message.from) both send \(type) with \(member) \(value)")
        }
        return nil
    }
}

extension NodeMessage {
    /// Returns a member as JSON; nil if it is missing, or if the message was too long to be recorded whole.
    package func value(of member: String) -> String? {
        // The text of an HTTP message begins with its method and path.
        let document = try? JSONValue(parsing: Array((text ?? "").drop { $0 != "{" }.utf8))
        let value = member.split(separator: ".").reduce(document) { $0?[String($1)] }
        return value.map { String(decoding: $0.bytes(), as: UTF8.self) }
    }
}
