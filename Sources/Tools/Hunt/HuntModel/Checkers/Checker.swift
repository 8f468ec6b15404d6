/// Checks one promise: a pure function from what a life has seen to a breach.
///
/// A checker is one file in this folder. Its ``needs`` tell the rest of the hunt what to do for it, so no other code asks
/// which promise it is. To let hunt.yaml name a new one, add it to ``Checkers/named``.
package protocol Checker: Sendable {
    /// The word for the promise in hunt.yaml and in reports.
    var name: String { get }
    /// The promise in words.
    var promise: String { get }
    var needs: CheckerNeeds { get }

    /// Returns whether a node shows the value that the leader has acknowledged before the story. The story begins once
    /// all nodes do.
    func showsFirstWrite(_ value: String, _ answer: NodeAnswer, leader: NodeAnswer) -> Bool
    /// Returns the first breach; nil if the promise holds. ``Judge`` decides whether to wait and look again.
    func breach(in observation: Observation) -> Breach?
    /// Returns why the observation could not have shown a breach; nil if it could.
    func reasonNotChecked(in observation: Observation) -> String?
}

extension Checker {
    package var needs: CheckerNeeds { CheckerNeeds() }
    package func showsFirstWrite(_ value: String, _ answer: NodeAnswer, leader: NodeAnswer) -> Bool { true }
    package func reasonNotChecked(in observation: Observation) -> String? { nil }
}

/// What a checker needs of the program and of the hunt.
package struct CheckerNeeds: Equatable, Sendable {
    /// Whether a write replaces the value of its key. Otherwise it adds to a set of values.
    package var replacingWrites = false
    /// Whether clients also read while the faults last.
    package var readsDuringFaults = false
    /// Whether the checker judges the messages between the nodes.
    package var messages = false
    /// The command that runs in place of the final reads.
    package var command: [String]?
}

package enum Checkers {
    /// The checkers that `keep` in hunt.yaml selects by name. The first is the default.
    package static let named: [any Checker] = [AcknowledgedChecker(), EqualChecker(), LinearizabilityChecker()]
}
