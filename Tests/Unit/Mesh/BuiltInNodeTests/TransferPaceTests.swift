import Basics
import Testing

@testable import BuiltInNode

@Suite struct TransferPaceTests {
    /// Returns the size of the pieces after a long transfer over a link of this speed and latency.
    private func settledBytes(bytesPerSecond: Int, latency: Duration = .zero) -> Int {
        var pace = TransferPace()
        var now = Instant.origin
        var written = 0
        for _ in 0..<30 {
            let isAdmitted = pace.admitPiece(bytesWritten: written, now: now)
            #expect(isAdmitted)
            written += pace.pieceBytes
            pace.queuedPiece(endInBytes: written, transmittedAt: .origin, hasSuccessor: true, now: now)
            now = now + latency + .seconds(1) * pace.pieceBytes / bytesPerSecond
        }
        return pace.pieceBytes
    }

    @Test(arguments: [10_000, 50_000, 200_000])
    func aSlowLinkGetsPiecesThatTakeLessThanASecond(bytesPerSecond: Int) {
        #expect(settledBytes(bytesPerSecond: bytesPerSecond) < bytesPerSecond)
    }

    @Test(arguments: [Duration.zero, .seconds(2)])
    func aFastLinkGetsTheLargestPiecesWhateverItsLatency(latency: Duration) {
        #expect(settledBytes(bytesPerSecond: 10_000_000, latency: latency) == TransferPace.maxPieceBytes)
    }

    @Test func aPieceWaitsUntilThePreviousOneHasLeft() {
        var pace = TransferPace()
        let later = Instant.origin + .seconds(1)
        pace.queuedPiece(endInBytes: 100, transmittedAt: later, hasSuccessor: true, now: .origin)
        let answers = [(99, later), (100, .origin), (100, later)].map { pace.admitPiece(bytesWritten: $0, now: $1) }
        #expect(answers == [false, false, true])
    }
}
