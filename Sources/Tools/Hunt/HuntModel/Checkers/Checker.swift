import ClusterConfig

/// Checks one promise: a pure function from what a life has seen to a verdict.
///
/// A checker is one file in this folder. Its ``needs`` tell the rest of the hunt what to do for it, so no other code asks
/// which promise it is. To let hunt.yaml name a new one, add it to ``Checkers/named``.
package protocol Checker: Sendable {
    /// The word for the promise in hunt.yaml and in reports.
    var name: String { get }
    /// The promise in words.
    var promise: String { get }
    var needs: CheckerNeeds { get }

    /// Returns the verdict on one look at a cluster. ``Settling`` decides whether to wait and look again.
    func verdict(on observation: Observation) -> Verdict
}

extension Checker {
    package var needs: CheckerNeeds { CheckerNeeds() }
}

/// What a checker needs of the program and of the hunt.
package struct CheckerNeeds: Equatable, Sendable {
    /// What a write means.
    package enum Writes: Sendable {
        /// It adds a value to a set.
        case add
        /// It replaces the value of its key.
        case replace
        /// It adds 1 to the number of its key.
        case count
        /// It asks for an id, which the answer holds. There is nothing to read.
        case identify

        package var storesValues: Bool { self == .add || self == .replace }
    }

    package var writes = Writes.add
    /// Whether a write is only checked if no later one takes its place.
    package var lastingWrites = false
    /// Whether the checker recognises a write by its value, so that no two which may take effect can share one.
    package var distinctValues: Bool = false
    /// Whether at least two nodes have to answer reads from their own data.
    package var severalReaders = false
    /// Whether clients also read while the faults last.
    package var readsDuringFaults = false
    /// Whether the checker reads the messages between the nodes.
    package var messages = false
    /// Whether clients send transactions that append to lists and read them.
    package var transactions = false
    /// The command that runs in place of the final reads.
    package var command: [String]?

    package var finalReads: Bool { command == nil && writes != .identify }
}

package enum Checkers {
    /// The checkers that `keep` in hunt.yaml selects by name. The first is the default.
    package static let named: [any Checker] =
        [
            AcknowledgedChecker(), EqualChecker(isOrdered: false), EqualChecker(isOrdered: true),
            LinearizabilityChecker(), CounterChecker(), UniqueChecker(),
        ] + ofLists.dropFirst()
    /// The checkers for a history of lists, the weakest first.
    package static let ofLists: [any Checker] = IsolationLevel.allCases.map { ListAppendChecker(level: $0) }
    /// The checkers for any other saved history. Some need the bodies that only one of Maelstrom's workloads records.
    package static let ofValues: [any Checker] =
        named.filter { !$0.needs.transactions }
        + [EchoChecker(), LogChecker(), IsolationChecker(.readUncommitted), IsolationChecker(.readCommitted)]
    /// The checker for the forbidden event in a saved history.
    package static let never: any Checker = NeverChecker()
    /// The checker that every life has to pass last, whatever `keep` says.
    package static let afterHealing: any Checker = WritesChecker()

    /// Returns the checker for what a hunt forbids.
    package static func never(logging expressions: [String], crashes: PassRule.Crashes) -> any Checker {
        NeverChecker(expressions: expressions, crashes: crashes)
    }
}
