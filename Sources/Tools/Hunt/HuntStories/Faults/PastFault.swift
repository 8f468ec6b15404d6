import ControlAPI

/// A fault as it has really happened.
package struct PastFault: Sendable {
    package internal(set) var active: ActiveFault
    package internal(set) var time: ClosedRange<Duration>
    /// Whether the fault affected traffic or a process. Otherwise the program cannot have noticed it.
    package var hadEffect: Bool
    /// What a power cut has taken from the files.
    package var losses: [FileLoss] = []
    package var race: RaceRecord?
    /// Whether the hunt has given up waiting for a newcomer to get ready.
    var isStuck = false

    package init(_ active: ActiveFault, time: ClosedRange<Duration>, hadEffect: Bool) {
        self.active = active
        self.time = time
        self.hadEffect = hadEffect
    }

    /// The same fault, whose words give the time that it has really taken. A reader can add that to its beginning.
    package var asMeasured: PastFault {
        var measured = active
        measured.overtime = length - .milliseconds(active.fault.length)
        return PastFault(measured, time: time, hadEffect: hadEffect)
    }

    package var kind: Fault.Kind { active.fault.kind }
    package var length: Duration { time.upperBound - time.lowerBound }
}
