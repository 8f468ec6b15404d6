import Testing

@testable import HuntModel

@Suite struct DataLossTests {
    /// Returns the loss of a life that has written v1 to v`written`, and whose last read shows the first `kept`.
    private func loss(written: Int, kept: Int, keepsOldData: Bool = true) -> DataLoss {
        let writes = (1...written).map { call($0...$0, write: "v\($0)") }
        let held = (keepsOldData ? ["v0"] : []) + writes.prefix(kept).compactMap(\.operation.value)
        let seen = observation(writes, holding: [held.joined(separator: " ")], initial: "v0")
        return DataLoss(in: seen.history, writes: .add)
    }

    @Test func aLifeThatKeepsAllHasLostNothing() {
        #expect(loss(written: 5, kept: 5).isEmpty)
    }

    @Test func theLossOfTheLastWriteDoesNotCoverThatOfMost() {
        let known = loss(written: 3, kept: 2)
        #expect(known.includes(loss(written: 50, kept: 47)))
        #expect(!known.includes(loss(written: 50, kept: 5)))
    }

    @Test func onlyALossOfOldDataCoversAnother() {
        let wiped = loss(written: 1, kept: 0, keepsOldData: false)
        #expect(!loss(written: 1, kept: 0).includes(wiped))
        #expect(wiped.includes(loss(written: 50, kept: 0, keepsOldData: false)))
    }
}
