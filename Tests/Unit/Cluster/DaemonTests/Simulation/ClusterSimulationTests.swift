import EventLoop
import TestSupport
import Testing

@Suite struct ClusterSimulationTests {
    @Test(arguments: 0..<amount(quick: 1, full: 3), [false, true])
    func everyInvariantHoldsInRandomRuns(block: Int, hasRoles: Bool) throws {
        let loop = try EventLoop()
        var reached: Set<String> = []
        var breaches: [String] = []
        for run in 0..<amount(quick: 200, full: 500) {
            let seed = UInt64(500 * block + run)
            let simulation = try ClusterSimulation(seed: seed, hasRoles: hasRoles, loop)
            if let breach = try simulation.run(steps: 60) { breaches.append("\(breach)\nseed \(seed)") }
            reached.formUnion(simulation.reached)
        }
        let kinds = Dictionary(grouping: breaches) { String($0.prefix { $0 != "\n" }.filter { !$0.isNumber }) }
        for (_, runs) in kinds {
            Issue.record("in \(runs.count) runs; the shortest:\n\(runs.min { $0.count < $1.count } ?? "")")
        }
        let requests = ["add", "update", "remove", "start", "stop", "restart", "reset"].flatMap {
            ["\($0) succeeds", "\($0) fails"]
        }
        let hooks = (["init", "ready", "adding", "added", "removed"] + (hasRoles ? ["setup", "found"] : [])).map {
            "the hook \($0) fails"
        }
        let order = hasRoles ? ["roles stop together"] : []
        let missed = Set(
            requests + hooks + order + ["takeover", "crash without a daemon", "children exit", "the watch updates"]
        )
        .subtracting(
            reached
        )
        // A few dozen runs do not reach these rare outcomes.
        let excused =
            isFullRun ? [] : ["remove fails", "the hook added fails", "the hook removed fails"]
        #expect(missed.subtracting(excused) == [])
    }
}
