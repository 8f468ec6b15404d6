import ControlAPI
import HuntStories

/// Decides when a healed cluster has had enough time, and gives the verdict on its life.
///
/// After its story, a life polls the cluster and passes each observation to this type. The checkers find breaches, and
/// ``Waits`` decides whether a breach has lasted long enough. Once the promise holds, the cluster has to take a write.
/// That comes so late because a new write can repair or hide what the faults have done. Then the promise has to hold for
/// that write too, which gets its own time to settle.
package struct Settling: Sendable {
    package enum Step: Equatable, Sendable {
        case look, write, decided
    }

    private let checkers: [any Checker]
    package var nodes: Int
    package var waits: Waits
    /// What the nodes held at the previous look, and how long after healing that was first seen.
    private var holdings: [String: [String]] = [:]
    private var changedAt = Duration.zero
    /// The most values that the nodes have held together, and when that was first seen.
    private var mostValues = 0
    private var progressedAt = Duration.zero
    private var wasSilent = true
    private var writes = 0
    /// Whether the cluster has acknowledged a write after healing.
    package private(set) var hasWritten = false
    /// When the first look after that write began. The waits count from then.
    private var writtenAt: Duration?
    /// What was wrong at the latest look or write.
    package private(set) var breach: Breach?
    /// The longest time in which nothing changed although something still had to.
    package private(set) var longestLull = Duration.zero
    /// What the life has to do next, unless the verdict is final.
    package private(set) var next = Step.look

    /// - Parameter checkers: if several find a breach, the last one counts.
    package init(_ checkers: [any Checker], nodes: Int, _ waits: Waits) {
        (self.checkers, self.nodes, self.waits) = (checkers, nodes, waits)
    }

    /// Returns the step after a look at the cluster.
    ///
    /// - Parameter time: from the end of the story to when the reads were sent or the command was started.
    package mutating func looked(_ observation: Observation, at time: Duration) -> Step {
        if hasWritten, writtenAt == nil {
            writtenAt = time
            changedAt = time
            progressedAt = time
        }
        let reads = FinalReads(observation.history)
        let seen = Dictionary(
            uniqueKeysWithValues: reads.holders.map { ($0.node, $0.reads.flatMap(\.answer.values).sorted()) }
        )
        if observation.commandResult != nil {
            // Nobody sees what changes for a command, so the whole wait counts as a lull.
            longestLull = time
        } else if seen != holdings {
            // A node that starts to answer again ends no lull: it was down, not slow.
            if !wasSilent { longestLull = max(longestLull, time - changedAt) }
            (holdings, changedAt, wasSilent) = (seen, time, reads.silence != nil)
            let values = seen.values.reduce(0) { $0 + Set($1).count(where: ClientRequest.isValue) }
            if values > mostValues {
                mostValues = values
                progressedAt = time
            }
        }
        breach = checkers.filter { !$0.needs.messages }.compactMap { $0.verdict(on: observation).breach }.last
        if breach != nil || hasWritten { return step(at: time) }
        (next, changedAt) = (.write, time)
        return next
    }

    /// Returns the step after a write after healing.
    ///
    /// - Parameter time: from the end of the story to when the write was sent.
    package mutating func wrote(_ observation: Observation, at time: Duration) -> Step {
        writes += 1
        breach = Checkers.afterHealing.verdict(on: observation).breach
        hasWritten = breach == nil
        // A user's command does not run again, because it may expect exactly the values of the story.
        if hasWritten, checkers.allSatisfy(\.needs.finalReads) {
            next = .look
            return next
        }
        // Each attempt begins at another node, and only one of them may lead.
        return breach != nil && writes < nodes ? next : step(at: time)
    }

    /// Lets the waits go on for the second chance of a cluster that was accused so long after healing.
    package mutating func extendWaits(from time: Duration) {
        waits = waits.extended(from: time - (writtenAt ?? .zero))
    }

    /// Lets a second chance end so long after healing, if it would last longer.
    package mutating func endWaits(at time: Duration) { waits.end(at: time - (writtenAt ?? .zero)) }

    private func step(at time: Duration) -> Step {
        guard let breach else { return .decided }
        let waited = time - (writtenAt ?? .zero)
        return waits.suffice(
            for: breach.property,
            sinceChange: time - changedAt,
            sinceProgress: time - progressedAt,
            sinceHealing: waited
        )
            ? .decided : next
    }

    /// Returns the verdict of each checker and the breach, once the wait is over and the observation has got its
    /// messages and crashes.
    package func verdicts(on observation: Observation) -> (all: [Verdict], breach: Breach?) {
        let all = checkers.map { checker -> Verdict in
            let verdict = checker.verdict(on: observation)
            guard let failure = observation.history.hookFailure, verdict.breach?.property != .safety else {
                return verdict
            }
            return .unknown("even after healing, \(failure)")
        }
        guard var breach = all.compactMap(\.breach).last ?? breach else { return (all, nil) }
        if case .availability(let node) = breach.property,
            let crash = observation.history.crashes.last(where: { $0.node == node ?? $0.node })
        {
            let subject: Sentence = node == nil ? .node(crash.node) : "it"
            breach.text += "; \(subject) has crashed: \(crash.reason)"
        }
        return (all, breach)
    }
}
