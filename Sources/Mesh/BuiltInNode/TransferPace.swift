import Basics

/// Decides when a link gets the next piece of a transfer, and how large that piece is.
///
/// A link delivers its messages in order, so a new transaction waits behind every byte of a transfer that is queued
/// already. A megabyte takes a minute on some links. So the node queues a piece only when the previous one has left, and
/// chooses a size that the link takes in a fraction of a second.
struct TransferPace {
    static let minPieceBytes = 2 << 10
    static let maxPieceBytes = 128 << 10
    private static let firstPieceBytes = 4 << 10
    /// Pieces grow while they take less than half of this time, and shrink while they take more.
    private static let targetTime: Duration = .milliseconds(500)
    /// After a pause of this length the link may have another speed, so the pieces start small again.
    private static let maxPause: Duration = .seconds(1)

    private struct Piece {
        let queuedAt: Instant
        /// How many bytes the link has written once the piece has left.
        let endInBytes: Int
        /// When a fault that limits the link's rate has transmitted the piece.
        let transmittedAt: Instant
        /// Whether the transfer had more to send.
        let hasSuccessor: Bool
    }

    private(set) var pieceBytes = firstPieceBytes
    /// The latest piece, until it is known to have left.
    private var leaving: Piece?
    /// The shortest time that a piece has taken. That part of the time is latency, which smaller pieces would not save.
    private var shortestTime: Duration?

    /// Returns whether the next piece may be queued. If so, ``pieceBytes`` is its size.
    ///
    /// - Parameter bytesWritten: how many bytes the link has written so far.
    mutating func admitPiece(bytesWritten: Int, now: Instant) -> Bool {
        guard let piece = leaving else { return true }
        guard bytesWritten >= piece.endInBytes, now >= piece.transmittedAt else { return false }
        leaving = nil
        let time = now - piece.queuedAt
        if piece.hasSuccessor {
            adjustSize(after: time)
        } else if time > Self.maxPause {
            self = TransferPace()
        }
        return true
    }

    mutating func queuedPiece(endInBytes: Int, transmittedAt: Instant, hasSuccessor: Bool, now: Instant) {
        leaving = Piece(queuedAt: now, endInBytes: endInBytes, transmittedAt: transmittedAt, hasSuccessor: hasSuccessor)
    }

    private mutating func adjustSize(after time: Duration) {
        let latency = min(shortestTime ?? time, time)
        shortestTime = latency
        if time - latency < Self.targetTime / 2 {
            pieceBytes = min(2 * pieceBytes, Self.maxPieceBytes)
        } else if time - latency > Self.targetTime {
            pieceBytes = max(pieceBytes / 2, Self.minPieceBytes)
        }
    }
}
