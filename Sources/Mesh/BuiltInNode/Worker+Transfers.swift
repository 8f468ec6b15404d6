import Basics
import Gossip
import Posix
import Transport

/// Streams stored transactions to the peers that lack them.
extension Worker {
    /// If two requested transactions are at most this many bytes apart in the pool file, one read fetches both. Reading
    /// and discarding the bytes between them is cheaper than a second system call.
    private static let maxGapBytes: Int64 = 1024
    /// The pause before a full link is tried again. Its next event usually comes sooner, but there is none if the write at
    /// the end of this turn empties the backlog.
    private static let fullLinkPause: Duration = .milliseconds(20)

    /// Sends one piece to each peer that is owed something and whose link has room.
    ///
    /// - Returns: when the next turn has to begin.
    func continueTransfers() -> Instant {
        if node.transfers.isEmpty { return .distantFuture }
        var hasSent = false
        for link in Array(node.transfers.keys) {
            if sendPiece(on: link) { hasSent = true }
        }
        if node.transfers.isEmpty { return .distantFuture }
        return hasSent ? loop.now : loop.now + Self.fullLinkPause
    }

    /// - Returns: false if the link has no room for a piece.
    private func sendPiece(on link: LinkID) -> Bool {
        guard let carrier = carrier(of: link), carrier.canSend else { return false }
        // A transfer stays well below the backlog that counts as congestion, so that pushes and clients need not wait.
        guard carrier.backlog < transport.limits.highMark / 2, faults?.isNearlyFull(link) != true else { return false }
        var pace = paces[link] ?? TransferPace()
        let earlierSize = pace.pieceBytes
        guard pace.admitPiece(bytesWritten: carrier.bytesWritten, now: loop.now) else { return false }
        if earlierSize < pace.pieceBytes, pace.pieceBytes == TransferPace.maxPieceBytes {
            // The transfer is large. The system would take megabytes of it, however slow the network is.
            transport.connection(link.number)?.limitUnsentBytes(to: TransferPace.maxPieceBytes)
        }
        execute(node.takePiece(for: link, bytes: pace.pieceBytes))
        // The next piece comes a little early, so that a link with a limited rate is not idle until the next turn.
        let transmittedAt = node.links[link].flatMap { faults?.endOfTransmission(on: $0) } ?? .origin
        pace.queuedPiece(
            endInBytes: carrier.bytesWritten + carrier.backlog,
            transmittedAt: transmittedAt + (.zero - Self.fullLinkPause),
            hasSuccessor: node.transfers[link] != nil,
            now: loop.now
        )
        paces[link] = pace
        return true
    }

    func sendTransactions(at positions: [Int], on link: LinkID) {
        let locations = positions.map { node.pool[$0].location }
        var start = 0
        for end in 1..<locations.count + 1 {
            if end < locations.count, locations[end].offset - locations[end - 1].end <= Self.maxGapBytes { continue }
            do {
                try sendNeighbours(at: locations[start..<end], on: link)
            } catch {
                return poolCannotBeRead(error)
            }
            start = end
        }
    }

    /// Sends transactions that are close together in the file, with one read.
    private func sendNeighbours(at locations: ArraySlice<TextLocation>, on link: LinkID) throws(SystemCallError) {
        guard let carrier = carrier(of: link), let first = locations.first, let last = locations.last else { return }
        let head = MessageEncoder.missedTransactionHead
        try readPool(at: first.offset, count: Int(last.end - first.offset)).withUnsafeBytes { bytes in
            for location in locations {
                let start = Int(location.offset - first.offset)
                let text = UnsafeRawBufferPointer(rebasing: bytes[start..<start + Int(location.count)])
                if faults != nil, sendImpaired(head, text, on: link) { continue }
                if reports != nil { report(head, text, on: link) }
                carrier.sendTransaction(head, text)
            }
        }
        metrics.copiesSent += locations.count
    }
}
