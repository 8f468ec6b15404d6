import Basics
import Testing

@testable import Supervision

struct HangDetectorTests {
    /// Returns the hung time after eleven samples.
    private func examine(
        every interval: Duration = .seconds(1),
        isStuck: (_ step: Int) -> Bool = { _ in true },
        processorTime: (_ step: Int) -> Duration = { _ in .zero }
    ) -> Duration {
        var detector = HangDetector()
        for step in 0...10 {
            let now = Situation.now + interval * step
            detector.sampled(isStuck: isStuck(step), processorTime: processorTime(step), at: now)
        }
        return detector.hungTime
    }

    @Test func onlyAProgramThatIsStuckWithoutABreakHangs() {
        #expect(examine() == .seconds(10))
        #expect(examine(isStuck: { _ in false }) == .zero)
        #expect(examine(isStuck: { $0 != 7 }) == .seconds(2))
    }

    @Test func aProgramThatRunsBetweenTheSamplesDoesNotHang() {
        #expect(examine(processorTime: { .microseconds($0) }) == .zero)
    }

    @Test func timeInWhichTheSupervisorWasSuspendedDoesNotCount() {
        #expect(examine(every: .seconds(3)) == .zero)
    }

    @Test(arguments: [Situation.starting, .ready, .unready])
    func theLifecycleWaitsForEnoughEvidence(_ situation: Situation) throws {
        var node = situation.node
        let deadline = try #require(node.deadline)
        let next = Deadline(deadline.purpose, at: deadline.at + .seconds(1))
        #expect(node.deadlineReached(at: deadline.at, hungTime: .seconds(4)) == [.arm(next)])
        #expect(node.deadlineReached(at: next.at, hungTime: .seconds(5)).first == .killGroup(Situation.process))
    }
}
