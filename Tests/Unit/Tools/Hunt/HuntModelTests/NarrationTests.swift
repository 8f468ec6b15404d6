import Testing

@testable import HuntModel

@Suite struct NarrationTests {
    @Test func aLifeIsToldInTheOrderOfItsSteps() {
        var history = history([
            call(0...1, write: "v1"), call(1...2, write: "v2"), call(50...51, write: "v3", .unknown),
        ])
        let kill = Fault(kind: .kill, at: 0, length: 20, roles: [.receiver], trigger: .init())
        history.faults = [
            (
                ActiveFault(kill, leader: 1, message: HeldMessage(from: 1, to: 3, type: "COPY")),
                .milliseconds(5) ... .milliseconds(25)
            )
        ]
        #expect(
            history.sentences(namingKeys: false).map(\.text) == [
                "a client writes v1 and v2 to node-1, which acknowledges them",
                "while node-1's COPY to node-3 is on its way, node-3 is killed, and starts again after a moment",
                "node-3 starts again", "a client writes v3 to node-1, which does not acknowledge it",
            ]
        )
    }
}
