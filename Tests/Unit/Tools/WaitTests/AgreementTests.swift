import HuntModel
import Testing

@testable import Wait

struct AgreementTests {
    private func read(_ values: [String], at node: Int = 2, _ outcome: Outcome = .acknowledged) -> Call {
        Call(.read, key: "k1", node: "node-\(node)", time: .zero ... .zero, NodeAnswer(outcome, "busy", values: values))
    }

    @Test func readsAreComparedAsThePromiseSays() {
        func differences(_ other: Call, _ writes: CheckerNeeds.Writes = .add, isOrdered: Bool = false) -> [String] {
            Agreement([read(["v1", "v2"], at: 1), other], writes, isOrdered: isOrdered).differences
        }
        #expect(differences(read(["v2", "v1"])).isEmpty)
        #expect(
            differences(read(["v2", "v1"]), isOrdered: true) == [
                "node-2 has the same values, but in a different order than node-1"
            ]
        )
        #expect(differences(read(["v2", "v3"])) == ["node-1 lacks v3", "node-2 lacks v1"])
        #expect(differences(read([]), .replace) == ["node-2 has nothing, but node-1 has v1 v2"])
        #expect(differences(read([], .unknown)) == ["cannot read from node-2: busy"])
    }
}
