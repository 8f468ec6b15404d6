import ControlAPI

/// Records when a fault happened, and what it did.
package struct PastFault: Sendable {
    package internal(set) var active: ActiveFault
    package internal(set) var time: ClosedRange<Duration>
    /// Whether the fault affected traffic or a process. Otherwise the program cannot have noticed it.
    package var hadEffect: Bool
    /// What a power cut has taken from the files.
    package var losses: [FileLoss] = []
    package var race: RaceRecord?
    /// Whether a joining node failed to get ready in time.
    var isStuck = false

    package init(_ active: ActiveFault, time: ClosedRange<Duration>, hadEffect: Bool) {
        self.active = active
        self.time = time
        self.hadEffect = hadEffect
    }

    /// A copy that states the measured length instead of the planned one, so that the times in a report add up.
    package var asMeasured: PastFault {
        var measured = active
        measured.overtime = length - .milliseconds(active.fault.length)
        return PastFault(measured, time: time, hadEffect: hadEffect)
    }

    /// Returns whether a node had the right to exit at this time.
    package func excusesExit(of node: String, at moment: Duration) -> Bool {
        // The times of exits are rounded down to milliseconds.
        allowsExit(of: node) && (time.lowerBound - .milliseconds(1)...time.upperBound).contains(moment)
    }

    /// Returns whether this fault excuses every exit of the node, as a disk error does.
    package func allowsExit(of node: String) -> Bool {
        kind.nodeEffect?.endsInRestart == true && active.node.text == node
    }

    /// Returns whether this is an earlier command of hunt.yaml, which may have told a node to shut down.
    package func mayAskForExit(before moment: Duration) -> Bool {
        kind == .command && time.lowerBound - .milliseconds(1) <= moment
    }

    /// Returns whether this fault explains a node's exit with an error code. Some programs exit on purpose when their
    /// clock jumps, or when they are removed from their cluster.
    ///
    /// - Parameter faults: all faults of the run. A process that was started after a clock fault has not seen the jump.
    package func excusesError(of node: String, at moment: Duration, among faults: [PastFault]) -> Bool {
        guard active.node.text == node, time.lowerBound - .milliseconds(1) <= moment else { return false }
        guard kind == .clock else { return kind == .leave }
        return !faults.contains { other in
            other.replacesProcess(of: node) && other.time.lowerBound < moment && other.time.upperBound > time.upperBound
        }
    }

    private func replacesProcess(of node: String) -> Bool {
        (kind.kills || kind.nodeEffect?.endsInRestart == true) && active.nodes.contains { $0.text == node }
    }

    package var kind: Fault.Kind { active.fault.kind }
    package var length: Duration { time.upperBound - time.lowerBound }
}
