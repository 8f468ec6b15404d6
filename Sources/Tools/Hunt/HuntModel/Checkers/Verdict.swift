import ControlAPI
import HuntStories

/// What a checker says about an observation.
package enum Verdict: Equatable, Sendable {
    case kept
    case broken(Breach)
    /// The observation could not have shown a breach, or is too large to check. The text says why.
    case unknown(Sentence)

    package var breach: Breach? { if case .broken(let breach) = self { breach } else { nil } }
}

/// A broken promise, as one look at a cluster shows it.
package struct Breach: Equatable, Sendable {
    /// The kind of property that is violated. It decides whether a later look can withdraw the breach.
    package enum Property: Equatable, Sendable {
        /// Something wrong has happened, and no wait undoes it.
        case safety
        /// The nodes do not hold what they should, but may still catch up.
        case convergence
        /// A node does not serve clients, but may still recover. Nil stands for all nodes.
        case availability(node: String?)
    }

    /// The name of the promise in reports, such as `acknowledged`.
    package let promise: String
    package let property: Property
    package var text: Sentence
    /// The calls that show the breach.
    package let witnesses: [Call]
    /// The values that the breach is about.
    package let values: [String]
    /// The messages that show the breach.
    package var messages: [NodeMessage] = []
    /// The proof, if transactions have broken their isolation.
    package var anomaly: Anomaly?
    /// The most recent fault of the story at the time of the last of the ``messages``, or of a forbidden event.
    package var precedingFault: Fault?
    /// The time of the breach; nil if unknown. Later steps cannot have caused it.
    package var time: Duration?
    /// The time in the story of the last step that began before then.
    package var lastStep: Milliseconds?
    /// Whether the user's own code has found the breach. If a life without faults ends so, that code is suspected first.
    package var isUsersVerdict = false
    /// What Maelstrom would let pass, if the breach is of a rule that goes beyond Maelstrom's.
    package var leniency: String?

    /// Returns the words for the broken promise, marked if the rule is ours.
    package func marking(_ promise: String) -> String { promise + (leniency.map { " (a rule of ours: \($0))" } ?? "") }

    /// True if the evidence includes a request that timed out. On a busy machine, a correct program can time out too.
    package var restsOnTimeout: Bool {
        guard case .availability = property else { return false }
        return witnesses.contains { $0.outcome == .unknown && !$0.answer.isFromNode }
    }

    package init(
        of promise: String,
        _ property: Property,
        _ text: Sentence,
        witnesses: [Call] = [],
        values: [String] = []
    ) {
        (self.promise, self.property, self.text) = (promise, property, text)
        (self.witnesses, self.values) = (witnesses, values)
    }
}
