import Basics
import ControlAPI
import Testing

@testable import HuntModel
@testable import HuntStories

@Suite struct OutlineTests {
    /// A life of forty writes and forty faults, of which only the power cut at `cut` has taken data.
    private func life(cutAt cut: Int) -> History {
        var life = history((0..<40).map { call(100 * $0...100 * $0 + 1, write: "v\($0)") })
        life.faults = (0..<40).map { fault($0 == cut ? .power : .pause, 100 * $0 + 10...100 * $0 + 20) }
        life.faults[cut].losses = [FileLoss(node: "node-1", file: "log", offset: 0, bytes: 9, isTorn: false, text: nil)]
        return life
    }

    private func told(_ life: History, within lines: Int) -> [String] {
        let breach = Breach(of: "acknowledged", .convergence, "v3 is lost", witnesses: [life.calls[3]], values: ["v3"])
        return Outline.sentences(of: life, upTo: breach, writes: .add, within: lines).map(\.text.plain)
    }

    @Test(arguments: [3, 20, 39], [6, 14])
    func theNamedWriteAndTheFaultThatTookItAreTold(cut: Int, lines: Int) {
        let told = told(life(cutAt: cut), within: lines)
        #expect(told.count <= lines)
        #expect(told.contains { $0.contains("v3 ") })
        #expect(told.contains { $0.contains("power") })
        #expect(told.contains { $0.hasPrefix("log loses") })
    }

    @Test func oneLineStandsForEachRunOfOtherSteps() {
        let told = told(life(cutAt: 3), within: 5)
        #expect([told.first, told.last] == ["… 3 writes and 3 pauses", "… 36 writes and 36 pauses"])
    }

    @Test func aLifeThatFitsIsToldWhole() {
        #expect(!told(life(cutAt: 3), within: 200).contains { $0.hasPrefix("…") })
    }
}
