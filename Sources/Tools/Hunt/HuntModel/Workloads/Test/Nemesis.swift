import Basics
import HuntStories
import Supervision

/// Draws the faults of `maelstrom test`. Each kind alternates with a time without it, independently of the others.
package struct Nemesis: Sendable {
    package enum Kind: String, CaseIterable, Sendable {
        case partition, kill, pause

        package var fault: Fault.Kind { self == .partition ? .cut : self == .kill ? .kill : .pause }
    }

    package var kinds: [Kind] = []
    /// The mean length of a fault, and of the time between two.
    package var interval: Duration = .seconds(10)

    package init() {}

    /// Returns a story without requests, whose faults have all ended by a time.
    package func story(nodes: Int, until limit: Duration, seed: UInt64) -> Story {
        let (end, span) = (Int(limit / .milliseconds(1)), max(1, Int(2 * (interval / .milliseconds(1)))))
        var faults: [Fault] = []
        for kind in kinds where kind != .partition || nodes > 1 {
            var random = SeededGenerator(seed: "\(seed) \(kind)".stableHash)
            // The first fault comes early, so that a short test is not without one.
            var time = Int.random(in: 0...min(span, end / 4), using: &random)
            while time < end {
                let length = min(Int.random(in: 1...span, using: &random), end - time)
                faults.append(fault(kind, at: time, length: length, nodes: nodes, using: &random))
                time += length + Int.random(in: 1...span, using: &random)
            }
        }
        return Story(nodes: nodes, faults: faults)
    }

    /// A partition cuts off one node, a third of the nodes, or the larger minority.
    private func fault(
        _ kind: Kind,
        at time: Milliseconds,
        length: Milliseconds,
        nodes: Int,
        using random: inout SeededGenerator
    ) -> Fault {
        let size = kind == .partition ? max(1, [1, nodes / 3, nodes / 2][Int.random(in: 0...2, using: &random)]) : 1
        let titles = NodeName.upTo(nodes).shuffled(using: &random).prefix(size).sorted().map(Title.node)
        return Fault(kind: kind.fault, at: time, length: length, titles: titles)
    }
}
