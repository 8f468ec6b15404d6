import Basics

/// The identity of a node, which is written `node-3`. It is also the name of the node's folder.
///
/// The sender and the receiver of a message are strings instead, because each may also be an address or a service.
package struct NodeName: Hashable, Comparable, Sendable, CustomStringConvertible {
    /// The command of `run --client-faults`, which has links like a node.
    package static let client = NodeName(0)
    package static let first = NodeName(1)
    package static let maxNumber = 1_000

    package let number: Int

    package init(_ number: Int) {
        self.number = number
    }

    /// Parses `node-3`. Returns nil for any other text, and for a number outside 1 to 1000.
    package init?(text: some StringProtocol) {
        guard text.hasPrefix("node-") else { return nil }
        self.init(digits: text.dropFirst(5))
    }

    /// Parses a node on the command line, where `3` is short for `node-3`.
    package init?(typed text: String) {
        guard let name = NodeName(text: text) ?? NodeName(digits: text) else { return nil }
        self = name
    }

    /// Parses `node-3` or `client`. This is the inverse of ``text``.
    package init?(linkEnd text: String) {
        if text == Self.client.text { self = .client } else { self.init(text: text) }
    }

    /// Accepts neither a sign nor a leading zero.
    private init?(digits: some StringProtocol) {
        guard let number = Int(digits), String(number) == digits, (1...Self.maxNumber).contains(number) else {
            return nil
        }
        self.number = number
    }

    /// Returns the first `count` names, starting at `node-1`.
    package static func upTo(_ count: Int) -> [NodeName] { (0..<count).map { NodeName($0 + 1) } }

    package var text: String { self == .client ? "client" : "node-" + String(number) }
    package var description: String { text }

    package static func < (one: NodeName, other: NodeName) -> Bool { one.number < other.number }

    /// Names nodes in a sentence, with runs of three or more as `node-1 to node-3`.
    package static func text(of names: [NodeName]) -> String {
        ReadableText.few(words(for: names, \.text) { "\($0) to \($1)" })
    }

    /// Returns the nodes as operands of a command. A long list uses ranges such as `1-3`.
    package static func operands(for names: [NodeName], naming word: (NodeName) -> String) -> String {
        let words =
            names.count <= maxOperands ? names.map(word) : words(for: names, word) { "\($0.number)-\($1.number)" }
        return words.joined(separator: " ")
    }

    private static let maxOperands = 10

    private static func words(
        for names: [NodeName],
        _ word: (NodeName) -> String,
        run: (_ first: NodeName, _ last: NodeName) -> String
    ) -> [String] {
        var runs: [[NodeName]] = []
        for name in names.sorted() where name != .client {
            if runs.last?.last?.number == name.number - 1 {
                runs[runs.count - 1].append(name)
            } else {
                runs.append([name])
            }
        }
        return runs.flatMap { $0.count < 3 ? $0.map(word) : [run($0[0], $0[$0.count - 1])] }
    }
}

extension String {
    /// Orders texts that differ in a number by that number: `node-9` comes before `node-10`.
    package static func areInNumberOrder(_ one: String, _ other: String) -> Bool {
        (one.utf8.count, one) < (other.utf8.count, other)
    }
}

extension NodeName: Codable {
    package init(from decoder: any Decoder) throws {
        guard let name = NodeName(linkEnd: try String(from: decoder)) else {
            throw DecodingError.dataCorrupted(.init(codingPath: [], debugDescription: "expected the name of a node"))
        }
        self = name
    }

    package func encode(to encoder: any Encoder) throws { try text.encode(to: encoder) }
}
