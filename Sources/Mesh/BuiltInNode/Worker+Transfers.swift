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
        for link in Array(node.transfers.keys) where hasRoomForPiece(link) {
            execute(node.takePiece(for: link))
            hasSent = true
        }
        if node.transfers.isEmpty { return .distantFuture }
        return hasSent ? loop.now : loop.now + Self.fullLinkPause
    }

    /// A transfer stays well below the backlog that counts as congestion, so that pushes and clients need not wait.
    private func hasRoomForPiece(_ link: LinkID) -> Bool {
        guard let carrier = carrier(of: link), carrier.canSend else { return false }
        return carrier.backlog < transport.limits.highMark / 2 && faults?.isNearlyFull(link) != true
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
        // Without a copy, the texts come from the file itself, and must not be those of somebody's edit.
        if poolFile.copyFailure != nil, try !poolFile.isIntact(at: folder.poolPath) { return }
        guard let carrier = carrier(of: link), let first = locations.first, let last = locations.last else { return }
        let head = MessageEncoder.missedTransactionHead
        try poolFile.read(at: first.offset, count: Int(last.end - first.offset)).withUnsafeBytes { bytes in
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
