/// Gives the verdict on a life.
///
/// After the story the life looks at its cluster again and again, and tells the judge of each look. The checkers say what is
/// wrong in an observation; ``Waits`` says whether it has been wrong for long enough.
package struct Judge: Sendable {
    package enum Ruling: Equatable, Sendable {
        case lookAgain, decided
    }

    private let checkers: [any Checker]
    private let waits: Waits
    /// What the nodes held at the previous look, and how long after healing that was first seen.
    private var holdings: [[String]?] = []
    private var changedAt = Duration.zero
    /// What was wrong at the latest look.
    private var breach: Breach?
    /// The longest time in which nothing changed although something still had to.
    package private(set) var longestLull = Duration.zero

    /// - Parameter checkers: if several find a breach, the last one counts.
    package init(_ checkers: [any Checker], _ waits: Waits) {
        self.checkers = checkers
        self.waits = waits
    }

    /// Rules on a look at the cluster.
    ///
    /// - Parameter time: from the end of the story to when the reads were sent or the command was started.
    package mutating func looked(_ observation: Observation, at time: Duration) -> Ruling {
        if observation.commandResult != nil {
            // Nobody sees what changes for a command, so the whole wait counts as a lull.
            longestLull = time
        } else if observation.finalReads.holdings != holdings {
            // A node that starts to answer again ends no lull: it was down, not slow.
            if !holdings.contains(nil) { longestLull = max(longestLull, time - changedAt) }
            (holdings, changedAt) = (observation.finalReads.holdings, time)
        }
        breach = Self.breach(in: observation, by: checkers)
        guard let breach else { return .decided }
        let isDue = waits.suffice(for: breach.property, sinceChange: time - changedAt, sinceHealing: time)
        return isDue ? .decided : .lookAgain
    }

    /// Returns the verdict, once a look has decided and the observation has got its messages.
    ///
    /// - Parameter crash: returns why a node has last crashed; nil if it has not.
    package func verdict<Problem>(on observation: Observation, crash: (Int) throws(Problem) -> String?)
        throws(Problem) -> Breach?
    {
        let ofMessages = Self.breach(in: observation, by: checkers.filter(\.needs.messages))
        guard var breach = ofMessages ?? breach else { return nil }
        if case .availability(let node) = breach.property, let reason = try crash(node) {
            breach.text += "; it has crashed: \(reason)"
        }
        return breach
    }

    private static func breach(in observation: Observation, by checkers: [any Checker]) -> Breach? {
        checkers.compactMap { $0.breach(in: observation) }.last
    }
}
