import HuntStories
import Testing

@Suite struct PastFaultTests {
    private func fault(_ words: String, seconds: ClosedRange<Int>) throws -> PastFault {
        let fault = try Story(parsing: "nodes 2\n0ms \(words) for 1s").faults[0]
        let time = Duration.seconds(seconds.lowerBound)...Duration.seconds(seconds.upperBound)
        return PastFault(ActiveFault(fault, leader: 1), time: time, hadEffect: true)
    }

    @Test func clockFaultExcusesOnlyTheProcessThatSawIt() throws {
        let clock = try fault("clock node-2 by -30s", seconds: 1...2)
        let faults = [clock, try fault("kill node-1", seconds: 2...3), try fault("kill node-2", seconds: 5...6)]
        let excused = [0, 1, 4, 7].filter { clock.excusesError(of: "node-2", at: .seconds($0), among: faults) }
        #expect(excused == [1, 4])
        #expect(!clock.excusesError(of: "node-1", at: .seconds(1), among: faults))
    }
}
