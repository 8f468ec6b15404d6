import Basics
import TestSupport
import Testing

@testable import Simulation

@Suite("Chaos")
struct ChaosTests {
    /// Each seed a network of its own, full or partial, with private and naive nodes or without, and everything going wrong
    /// that the simulator knows. `supervisor simulate --chaos --seeds 1000` runs many more, in a release build.
    @Test(arguments: 0..<UInt64(amount(quick: 1, full: 10)))
    func whateverBreaksNothingIsLostAndAllPoolsBecomeEqual(block: UInt64) {
        for seed in block * 3..<block * 3 + 3 {
            do {
                var run = try SimulationRun(.chaos(seed: seed))
                _ = try run.finish()
            } catch {
                Issue.record("\(error); see it again with: supervisor simulate --chaos --seed \(seed)")
            }
        }
    }
}
