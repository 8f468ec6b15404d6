import Basics
import Testing

@testable import Gossip

@Suite("The choice of the peer to fetch from")
final class SourceChoiceTests {
    private var choice = SourceChoice()
    private var now = origin

    private func admits(_ number: UInt64, lacking: Int = 100_000) -> Bool {
        choice.admit(link(number), lacking: lacking, timeout: .seconds(3), now: now)
    }

    /// Lets time pass, in which each link delivers so many transactions of 200 bytes.
    private func pass(_ time: Duration, delivering counts: [UInt64: Int]) {
        now = now + time
        for (number, count) in counts {
            choice.progressed(link(number), now: now)
            for _ in 0..<count { choice.delivered(on: link(number), bytes: 200) }
        }
    }

    /// Makes link 1 the source, and lets its first answer arrive.
    private func beginFetching() {
        #expect(admits(1))
        choice.progressed(link(1), now: now)
    }

    /// Makes link 1 a slow source, and lets link 2 race against it.
    private func beginRace() {
        beginFetching()
        pass(.seconds(1), delivering: [1: 50])
        #expect(admits(2))
    }

    @Test func otherPeersWaitWhileTheSourceIsMeasured() {
        beginFetching()
        pass(.milliseconds(500), delivering: [1: 1])
        #expect(!admits(2))
    }

    @Test(arguments: [(delivered: 30_000, lacking: 10_000_000), (delivered: 50, lacking: 100)])
    func aSourceThatIsFastOrNearlyDoneHasNoRace(delivered: Int, lacking: Int) {
        beginFetching()
        pass(.seconds(1), delivering: [1: delivered])
        #expect(!admits(2, lacking: lacking))
    }

    @Test func aFasterPeerReplacesTheSource() {
        beginRace()
        pass(.seconds(2), delivering: [1: 100, 2: 5_000])
        #expect(choice.endRaceIfDue(now: now) == [link(1)])
        let ignoresLateAnswers = choice.isStopped(link(1), range: .all.child(3))
        #expect(ignoresLateAnswers)
        #expect(admits(2) && !admits(1))
    }

    @Test func aSlowerPeerIsStoppedAndGetsAnotherChanceLater() {
        beginRace()
        pass(.seconds(2), delivering: [1: 100, 2: 10])
        #expect(choice.endRaceIfDue(now: now) == [link(2)])
        pass(.seconds(2), delivering: [1: 100])
        #expect(!admits(2))
        pass(.seconds(20), delivering: [1: 1_000])
        #expect(admits(2))
    }

    @Test func nobodyIsStoppedBeforeAnythingHasArrived() {
        beginRace()
        pass(.seconds(2), delivering: [:])
        #expect(choice.endRaceIfDue(now: now).isEmpty)
        #expect(choice.nextDeadline == .distantFuture)
    }

    @Test func aRaceHasFewEntrants() {
        beginRace()
        #expect(admits(3) && admits(4) && !admits(5))
    }

    @Test func aSilentOrClosedSourceIsReplacedAtOnce() {
        #expect(admits(1))
        pass(.seconds(4), delivering: [:])
        #expect(admits(2) && !admits(3))
        choice.closed(link(2))
        #expect(admits(3))
    }
}
