import Basics
import Supervision

/// Describes faults for users. Nodes appear by number, unless the caller names them.
extension Faults {
    /// `1,2 | 3`; empty if there is no partition.
    package var partitionText: String { partitionText(naming: Self.short) }

    private func partitionText(naming name: (NodeName) -> String) -> String {
        partition.map { $0.map(name).joined(separator: ",") }.joined(separator: " | ")
    }

    /// Returns `partitioned 1,2 | 3`, or `silently partitioned 1,2 | 3`; nil if there is no partition.
    ///
    /// - Parameter name: returns the word to show for a node such as `node-1`.
    package func partitionLine(naming name: (NodeName) -> String) -> String? {
        if partition.isEmpty { return nil }
        return (isPartitionSilent ? "silently " : "") + "partitioned \(partitionText(naming: name))"
    }

    /// A line for each fault: `partitioned 1,2 | 3`, `1 – 2: down`, `1 → 3: delayed by 50 ms, 10 % lost`.
    package var lines: [Sentence] {
        let groups = partition.isEmpty ? [] : [Sentence { partitionLine(naming: $0.shortName) ?? "" }]
        let cut = down.sorted().map { Self.line($0.first, "–", $0.second, downText($0)) }
        return groups + cut + impairmentLines
    }

    private func downText(_ pair: NodePair) -> String { silentlyDown.contains(pair) ? "silently down" : "down" }

    private var impairmentLines: [Sentence] {
        impaired.compactMap { from, to, impairment in
            let isSameBack = self.impairment(from: to, to: from) == impairment
            if isSameBack, to < from { return nil }
            return Self.line(from, isSameBack ? "–" : "→", to, impairment.text)
        }
    }

    private static func line(_ one: NodeName, _ sign: String, _ other: NodeName, _ fault: String) -> Sentence {
        Sentence { "\($0.shortName(of: one)) \(sign) \($0.shortName(of: other)): \(fault)" }
    }

    /// Returns the node's number.
    package static func short(_ node: NodeName) -> String { node == .client ? node.text : String(node.number) }
}

extension LinkImpairment {
    /// `delayed by 50 ms, 100 kB/s at most, 10 % lost, first 2 TRANSACTION messages dropped`.
    package var text: String {
        var parts: [String] = []
        if delayMilliseconds > 0 { parts.append("delayed by \(delayMilliseconds) ms") }
        if let bytesPerSecond { parts.append("\(ReadableText.rate(bytesPerSecond)) at most") }
        if loss > 0 { parts.append("\(ReadableText.trimmed(loss * 100)) % lost" + (retransmits ? " and resent" : "")) }
        for (share, word) in [(duplication, "duplicated"), (reordering, "reordered")] where share > 0 {
            parts.append("\(ReadableText.trimmed(share * 100)) % of datagrams \(word)")
        }
        return (parts + drops.map(\.text)).joined(separator: ", ")
    }
}

extension MessageDrop {
    /// `first 2 TRANSACTION messages dropped`.
    fileprivate var text: String {
        let type = ReadableText.harmless(type)
        guard let limit else { return "all \(type) messages dropped" }
        return limit == 1 ? "first \(type) message dropped" : "first \(limit) \(type) messages dropped"
    }
}

/// A fault of the link between two nodes, in words.
package struct LinkRemark: Hashable, Sendable {
    /// The direction of the affected messages.
    package enum Direction: Hashable, Sendable {
        case both
        /// From the first node to the second.
        case forth
        /// From the second node to the first.
        case back
    }

    package let direction: Direction
    /// `down`, `silently down`, or `delayed by 50 ms, 10 % lost`.
    package let text: String

    package init(_ direction: Direction, _ text: String) {
        self.direction = direction
        self.text = text
    }
}

extension Faults {
    /// Returns the faults of the link between two nodes, except the partition.
    package func remarks(on one: NodeName, _ other: NodeName) -> [LinkRemark] {
        let pair = NodePair(one, other)
        if down.contains(pair) { return [LinkRemark(.both, downText(pair))] }
        let (forth, back) = (impairment(from: one, to: other), impairment(from: other, to: one))
        if forth == back { return forth == .none ? [] : [LinkRemark(.both, forth.text)] }
        let directions: [(LinkRemark.Direction, LinkImpairment)] = [(.forth, forth), (.back, back)]
        return directions.filter { $0.1 != .none }.map { LinkRemark($0.0, $0.1.text) }
    }
}
