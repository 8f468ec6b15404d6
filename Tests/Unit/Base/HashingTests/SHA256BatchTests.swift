import Testing

@testable import Hashing

@Suite("SHA-256 of many messages")
struct SHA256BatchTests {
    private struct Refusal: Error {}

    /// With the processor's instructions, if it has them, and without.
    private static let ways = SHA256.hasInstructions ? [true, false] : [false]

    private func message(_ count: Int) -> [UInt8] { (0..<count).map { UInt8(truncatingIfNeeded: $0 * 7 + count) } }

    @Test(arguments: ways) func allLengthsGiveTheSameDigestsAsOneByOne(usesInstructions: Bool) {
        var batch = SHA256Batch()
        batch.usesInstructions = usesInstructions
        // Lengths that differ in the number of blocks, so that the lanes end at different times.
        for messages in [(0..<200).map(message), [message(5)], [], (0..<20).map { message($0 % 3 * 1_000) }] {
            for message in messages { batch.append { $0 += message } }
            #expect(batch.takeDigests() == messages.map { SHA256.hash($0) })
        }
    }

    @Test func aRefusedMessageLeavesNothingBehind() {
        var batch = SHA256Batch()
        batch.append { $0 += message(70) }
        #expect(throws: Refusal.self) {
            try batch.append { bytes throws(Refusal) in
                bytes += message(100)
                throw Refusal()
            }
        }
        batch.append { $0 += message(130) }
        batch.removeLast()
        batch.append { $0 += message(3) }
        #expect(batch.takeDigests() == [SHA256.hash(message(70)), SHA256.hash(message(3))])
    }
}
