import Basics
import ControlAPI

/// Decides when `maelstrom test` reads from its nodes after the faults, and gives the verdict.
///
/// ``Waits`` and ``Load`` have the rules. This type adds what seq-kv needs. Times count from the end of the faults.
package struct TestEnding: Sendable {
    private let waits = Waits.maelstrom
    /// The traffic before and after the latest reads.
    private var before: PipeTraffic
    private var after = PipeTraffic()
    private var haveAllAnswered = false
    private var hasBacklog = false

    package private(set) var verdict = Verdict.unknown("the test has not ended")
    /// When the latest reads were sent.
    package private(set) var settling = Duration.zero
    /// Whether seq-kv answered from an old state the last time that the reads were wrong.
    package private(set) var hasReadStaleState = false
    /// Whether the nodes were still busy at the deadline.
    package private(set) var wasOverloaded = false
    /// The messages between nodes and services, up to the end of the latest reads.
    package var messages: Int { after.messages }

    package init(_ traffic: PipeTraffic = PipeTraffic()) {
        before = traffic
    }

    /// Returns whether reads that are sent at this time are the last ones.
    package func isLastRound(at time: Duration) -> Bool {
        waits.suffice(for: .convergence, sinceChange: time, sinceProgress: time, sinceHealing: time)
    }

    /// Checks the record's final reads, which were sent at `time`. Returns when to read again; nil if never.
    package mutating func looked(_ record: TestRecord, _ traffic: PipeTraffic, at time: Duration, now: Duration)
        -> Duration?
    {
        haveAllAnswered = record.history.after.allSatisfy(\.answer.isFromNode)
        // Nodes have caught up if they answer reads and send no other messages, even if a thread still spins.
        hasBacklog = !haveAllAnswered || traffic.messages > after.messages
        after = traffic
        settling = time
        verdict = record.verdictOfChecker()
        guard let breach = verdict.breach, breach.property != .safety else { return nil }
        hasReadStaleState = after.staleAnswers > before.staleAnswers
        if record.successCount == 0 || isLastRound(at: time) { return nil }
        // Each read moves a node on in seq-kv, so polling would repair a program that fails Maelstrom's single read.
        return hasReadStaleState ? waits.settle : min(now + Waits.pause(afterWaiting: time), waits.settle)
    }

    /// Notes the traffic after the pause, and returns whether to read again.
    ///
    /// A stale read counts as Maelstrom's if the store was final before it began, and the nodes have been silent since.
    package mutating func waited(_ traffic: PipeTraffic) -> Bool {
        let isUnchanged = traffic.changes == before.changes && traffic.messages == after.messages
        before = traffic
        return !(hasReadStaleState && haveAllAnswered && isUnchanged)
    }

    /// Sets the final verdict.
    ///
    /// - Parameters:
    ///   - availability: the share of the requests that have to succeed.
    ///   - loads: the measurements around the last round; empty if the test has ended sooner.
    package mutating func conclude(_ record: TestRecord, availability: Double, loads: [Load]) {
        if let breach = record.misspeltNumber {
            verdict = .broken(breach)
        } else if let breach = record.unavailability(below: availability),
            verdict.breach == nil || record.successCount == 0
        {
            verdict = .broken(breach)
        } else if record.requestCount == 0, verdict == .kept {
            verdict = .unknown("no request was made")
        } else if let breach = verdict.breach, loads.contains(where: { $0.mayExplain(breach, hasBacklog: hasBacklog) })
        {
            wasOverloaded = true
            verdict = .unknown(
                "the nodes were still at work \(Int(settling.seconds)) s after the last request, "
                    + "so the following problem may only be a delay: \(breach.text)"
            )
        }
    }
}
