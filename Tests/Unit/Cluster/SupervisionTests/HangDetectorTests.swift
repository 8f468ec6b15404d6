import Basics
import Testing

@testable import Supervision

struct HangDetectorTests {
    /// Examines ten intervals of a program that keeps a connection waiting.
    private func examine(
        _ states: ThreadUse.State...,
        every interval: Duration = .seconds(1),
        change: (inout Vitals, _ step: Int) -> Void = { _, _ in }
    ) -> HangDetector {
        var vitals = Vitals()
        for (id, state) in states.enumerated() { vitals.threads[Int32(id)] = ThreadUse(state) }
        vitals.sockets = [1: SocketUse(.listener(port: 1), waiting: 1)]
        vitals.traffic = Vitals.Traffic()
        vitals.closedConnections = []
        vitals.isAwaited = true
        var detector = HangDetector()
        for step in 0...10 {
            change(&vitals, step)
            detector.sampled(vitals, at: Situation.now + interval * step)
        }
        return detector
    }

    @Test(arguments: [0, 30, 1_000])
    func aLoopCountsOnlyWhileItHasAProcessor(milliseconds: Int) {
        let detector = examine(.asleep, .runnable) { $0.processorTime = .milliseconds(milliseconds * $1) }
        #expect(detector.hungTime == .milliseconds(milliseconds * 10))
        #expect(detector.finding == (milliseconds == 1_000 ? .hangs : .waitsForProcessor))
    }

    @Test func aWaitForAProcessorBetweenSamplesDoesNotCount() {
        #expect(examine(.asleep) { $0.threads[0]?.queueTime = .milliseconds(900 * $1) }.hungTime == .seconds(1))
    }

    @Test func aLateSupervisorCountsNothing() {
        #expect(examine(.stopped).hungTime == .seconds(10))
        #expect(examine(.stopped, every: .seconds(3)).hungTime == .zero)
    }

    @Test func aThreadThatIsHeldExcusesTheOthers() {
        #expect(examine(.awaitsLock, .held).finding == .isHeld)
    }

    @Test(arguments: [ThreadUse.State.stopped, .awaitsLock, .asleep, .runnable, .awaitsNetwork, .awaitsChild])
    func withoutAWaitingCheckOnlyAStuckProgramHangs(state: ThreadUse.State) {
        let detector = examine(.awaitsChild, state) { vitals, _ in vitals.isAwaited = false }
        #expect(detector.finding == (state == .stopped || state == .awaitsLock ? .hangs : .unknown))
    }

    @Test(arguments: [true, false])
    func datagramsCountOnceTheyAreRead(areRead: Bool) {
        let detector = examine(.asleep) {
            $0.traffic?.deliveredDatagrams = $1
            $0.sockets?[2] = SocketUse(.datagrams(port: 1), waiting: areRead ? 0 : $1)
        }
        #expect(detector.finding == (areRead ? .exchangesMessages : .hangs))
    }

    @Test func oneMessageStartsTheCountAgain() {
        #expect(examine(.asleep) { $0.traffic?.sentMessages = $1 / 8 }.hungTime == .seconds(2))
    }

    @Test(arguments: [1, 2, 3] as [UInt16])
    func aThreadThatWakesUpMayServeAnotherPortThatHasClients(dialled: UInt16) {
        let detector = examine(.awaitsLock, .awaitsNetwork) {
            $0.sockets?[2] = SocketUse(.listener(port: 2))
            $0.closedConnections?.insert([UInt16(40_000 + $1), dialled])
            $0.threads[1]?.runTime = .milliseconds($1)
        }
        #expect(detector.finding == (dialled == 2 ? .unknown : .hangs))
    }

    @Test(arguments: [true, false])
    func withoutTheWireAnyShortConnectionMayBeTheProgramsOwn(hasNewOnes: Bool) {
        let detector = examine(.asleep) {
            $0.traffic = nil
            $0.closedConnections?.insert([hasNewOnes ? UInt16(40_000 + $1) : 40_000, 9])
            $0.threads[0]?.runTime = .milliseconds($1)
        }
        #expect(detector.finding == (hasNewOnes ? .unknown : .hangs))
    }

    @Test func whatTheKernelHidesIsNoEvidence() {
        #expect(examine().finding == .unknown)
        #expect(examine(.asleep) { vitals, _ in vitals.sockets = nil }.finding == .unknown)
    }

    @Test func anAdoptedProcessIsNotExcusedAsLoading() {
        var node = NodeLifecycle(policy: LifecyclePolicy())
        _ = node.adopted(Situation.process, startedAt: Situation.now, at: Situation.now)
        #expect(node.state == .starting && node.silence?.isLoading == false)
        #expect(Situation.starting.node.silence?.isLoading == true)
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
