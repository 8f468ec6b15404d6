import Basics
import Supervision
import Testing

@testable import Daemon

@Suite struct ExitHistoryTests {
    @Test func aBugWhileStoppingIsACrashButTheStopSignalIsNot() {
        var history = ExitHistory()
        history.wasAskedToStop = true
        #expect(history.crash(in: .stopped(.signal(.terminate)), countingStops: true) == nil)
        #expect(history.crash(in: .stopped(.code(1)), countingStops: true) == nil)
        let abort = Basics.ExitStatus.signal(Signal(rawValue: 6))
        #expect(history.crash(in: .stopped(abort), countingStops: true) == "SIGABRT while stopping")
        #expect(history.crash(in: .stopped(abort), countingStops: false) == nil)
    }

    @Test func aRequestedKillIsNoCrashUnlessTheProcessHadExitedBefore() {
        var history = ExitHistory()
        #expect(history.crash(in: exit(.signal(.kill)), countingStops: true) != nil)
        history.note(.killing(SpawnID(1), .requested))
        #expect(history.crash(in: exit(.signal(.kill)), countingStops: true) == nil)
        #expect(history.crash(in: exit(.code(2)), countingStops: true) != nil)
    }

    private func exit(_ status: Basics.ExitStatus) -> LifecycleReport { .exited(status, nextTry: nil) }
}
