import ControlAPI
import Gossip
import JSON
import Posix
import Supervision

/// Reads the pool file of a removed node into this one, a piece in each turn.
///
/// While clients write, two pools are never equal, so no comparison could show that a leaving node has nothing of its
/// own. Its file can: once its process has exited, the file has exactly what the node has acknowledged.
final class Handover {
    private static let pieceBytes: Int64 = 64 << 10

    let order: HandoverOrder
    /// Why some transaction of the file may not be in this node's pool.
    private(set) var failure: String?
    private(set) var newCount = 0
    private(set) var isOver = false
    private var reader = JSONArrayReader()
    private var offset: Int64 = 0

    init(_ order: HandoverOrder) {
        self.order = order
    }

    /// Adds the transactions of the next piece to the node's batch, which has to be empty.
    func readPiece(into node: inout GossipNode) {
        isOver = true
        if order.pool == PoolReport(node.pool.summary) { return }
        do {
            let file = try File.open(order.path, .reading)
            let size = max(offset, try FileInfo(of: file, path: order.path).sizeInBytes)
            let end = min(size, offset + Self.pieceBytes)
            reader.append(try file.read(offset..<end), isLast: end == size)
            offset = end
            while let text = try reader.next() { try text.withUnsafeBytes { try node.handedOver($0) } }
            isOver = end == size
        } catch let error as JSONFileError {
            failure = error.description(in: File.split(order.path).name)
        } catch {
            failure = (error as? Rejection)?.descriptionInPool ?? "\(error)"
        }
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
        handover.readPiece(into: &node)
        if !node.batch.isEmpty { commitTransactions() }
        guard handover.isOver else { return }
        handovers.removeFirst()
        var failure = handover.failure
        do throws(SystemCallError) {
            // The supervisor is about to delete the other file, so this one has to survive a power cut.
            try ensurePoolIsIntact()
            try poolFile.synchronise()
        } catch {
            poolFailed(error)
            failure = "transactions.json: \(error)"
        }
        if handover.newCount > 0 {
            log.write(.info, "took over transactions of a removed node", ["transactions": "\(handover.newCount)"])
        }
        supervisor?.reportPool()
        supervisor?.send(.tookOver(path: handover.order.path, failure: failure))
    }
}

extension PoolReport {
    init(_ summary: PoolSummary) {
        self.init(transactions: summary.count, fingerprint: summary.fingerprintText)
    }
}
