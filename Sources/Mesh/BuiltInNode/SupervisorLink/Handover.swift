import ControlAPI
import Glibc
import Gossip
import JSON
import Posix

/// Imports the pool file of a removed node. It reads one piece in each turn of the event loop, so that this node keeps
/// answering clients.
///
/// While clients write, two pools are never equal, so no comparison could show that a leaving node has nothing of its
/// own. Its file can: once its process has exited, the file has exactly what the node has acknowledged.
/// Equal fingerprints would not do either, because they hide a ``Gossip/NumberConflict``.
final class Handover {
    private enum Phase {
        /// Nodes often store the same transactions in the same order, and comparing bytes is much faster than hashing.
        case comparing(from: Int64)
        case storing(from: Int64)
        case over
    }

    private static let pieceBytes: Int64 = 64 << 10

    let path: String
    /// Why some transaction of the file may not be in this node's pool.
    private(set) var failure: String?
    private(set) var newCount = 0
    private var phase = Phase.comparing(from: 0)
    private var reader = JSONArrayReader()

    init(of path: String) {
        self.path = path
    }

    var isOver: Bool { if case .over = phase { true } else { false } }

    /// Reads the next piece, and adds its transactions to the node's batch unless they are known to be in `own`.
    func readPiece(into node: inout GossipNode, own: borrowing PoolFile) {
        let current = exchange(&phase, with: .over)
        do {
            let file = try File.open(path, .reading)
            let size = try FileInfo(of: file, path: path).sizeInBytes
            switch current {
            case .comparing(let offset):
                phase = try compare(file, size: size, with: own, from: offset)
            case .storing(let offset):
                let piece = (offset..<offset + Self.pieceBytes).clamped(to: 0..<size)
                reader.append(try file.read(piece), isLast: piece.upperBound == size)
                while let text = try reader.next() { try text.withUnsafeBytes { try node.handedOver($0) } }
                if piece.upperBound < size { phase = .storing(from: piece.upperBound) }
            case .over: break
            }
        } catch let error as JSONFileError {
            failure = error.description(in: File.split(path).name)
        } catch {
            failure = (error as? Rejection)?.descriptionInPool ?? "\(error)"
        }
    }

    /// Checks one more piece of whether this node's file begins with the other file's transactions.
    private func compare(
        _ file: borrowing FileDescriptor,
        size: Int64,
        with own: borrowing PoolFile,
        from offset: Int64
    )
        throws(SystemCallError) -> Phase
    {
        let end = size - Int64(PoolFile.closing.count)
        guard offset <= end, end <= own.end else { return .storing(from: 0) }
        if offset == end { return try file.read(end..<size) == PoolFile.closing ? .over : .storing(from: 0) }
        let piece = offset..<min(end, offset + Self.pieceBytes)
        let (theirs, ours) = (try file.read(piece), try own.read(at: offset, count: piece.count))
        return memcmp(theirs, ours, piece.count) == 0 ? .comparing(from: piece.upperBound) : .storing(from: 0)
    }

    func count(_ answer: SubmissionAnswer) {
        switch answer {
        case .stored: newCount += 1
        case .duplicate: break
        case .rejected(let rejection): failure = failure ?? rejection.description
        }
    }
}

extension Worker {
    /// Stores the next piece of the oldest handover. After the last piece, tells the supervisor the result.
    func continueHandover() {
        guard let handover = handovers.first, !isStopping else { return }
        handover.readPiece(into: &node, own: poolFile)
        if !node.batch.isEmpty { commitTransactions() }
        guard handover.isOver else { return }
        handovers.removeFirst()
        var failure = handover.failure
        do throws(SystemCallError) {
            // The supervisor is about to delete the other file, so this one has to survive a power cut.
            try ensurePoolIsIntact()
            try poolFile.synchronise(with: folder.descriptor)
        } catch {
            poolFailed(error)
            failure = "transactions.json: \(error)"
        }
        if handover.newCount > 0 {
            log.write(.info, "took over transactions of a removed node", ["transactions": "\(handover.newCount)"])
        }
        supervisor?.reportPool()
        supervisor?.send(.tookOver(path: handover.path, failure: failure))
    }
}
