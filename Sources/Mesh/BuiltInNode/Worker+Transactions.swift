import Gossip
import Posix
import Transport
import WebSocket

/// Stores, pushes and answers the transactions of a turn, in the order of ``Gossip/BatchShell/finishBatch(now:)``.
extension Worker: BatchShell {
    /// Finishes the turn's batch, schedules the synchronisation of the pool file, and tells the supervisor.
    func commitTransactions() {
        // The protocol's method is mutating, and `self` is a constant in a class.
        var shell = self
        let rejectedBefore = metrics.transactionsRejected
        switch shell.finishBatch(now: loop.now) {
        case .stored([]), .interrupted: if metrics.transactionsRejected == rejectedBefore { return }
        case .stored: armSynchronisation()
        case .refused: break
        }
        supervisor?.poolChanged()
    }

    func storeBatch() -> StoreResult {
        do throws(SystemCallError) {
            if poolFile.failure == nil { try ensurePoolIsIntact() }
            return .stored(try poolFile.append(node.batch, settings.durability))
        } catch {
            poolFailed(error)
            return .refused("transactions.json: \(error)")
        }
    }

    func push(_ pushes: [Push]) {
        if readers.hasPeers { leaveOutOwnTransactions() }
        for push in pushes {
            var frames = SharedFrames(transport)
            for link in push.links {
                guard let carrier = carrier(of: link) else { continue }
                if carrier.isCongested, !flow.isAwaiting(link) {
                    node.payloadSkipped(on: link)
                    metrics.pushesHeldBack += push.texts.count
                    continue
                }
                metrics.copiesSent += push.texts.count
                if faults != nil, pushImpaired(push.texts, on: link) { continue }
                if reports != nil { report(push.texts, on: link) }
                switch carrier {
                case .webSocket(let connection):
                    connection.send(frames: frames.chunk(isMasked: connection.isDialled, push.texts, of: node.batch))
                    if connection.isCongested { peerFellBehind(link) }
                case .http(let link):
                    link.sendTransactions(push.texts, of: node.batch)
                }
            }
        }
    }

    /// Queues the answers. ``sendAnswers()`` sends them when the batch is on the disk.
    func answerSubmitters(failure: String?) {
        var answers: [PendingAnswers.Answer] = []
        for item in node.batch.items {
            guard case .submitter(let submitter) = item.source else { continue }
            let answer: SubmissionAnswer
            switch item.outcome {
            case .new(let id, _): answer = failure.map { .rejected(.notStored($0)) } ?? .stored(id)
            case .duplicate(let id, let text): answer = answerToDuplicate(of: id, text, failure: failure)
            case .rejected(let rejection): answer = .rejected(rejection)
            }
            switch submitter {
            case .link(let link): holdIfAhead(link)
            case .request: break
            // A handover synchronises the file once, at its end.
            case .handover:
                handovers.first?.count(answer)
                continue
            }
            if answers.isEmpty { answers.reserveCapacity(node.batch.items.count) }
            answers.append((submitter, answer))
        }
        if !answers.isEmpty { pendingAnswers.append(answers, poolEnd: poolFile.end) }
        if failure == nil { metrics.count(node.batch) }
    }

    /// Acknowledges a duplicate only if its original is in the file, with the same numbers.
    private func answerToDuplicate(of id: TransactionID, _ text: Range<Int>, failure: String?) -> SubmissionAnswer {
        guard let location = node.pool.location(of: id), location.isStored, !problems.isPoolDisplaced else {
            return .rejected(.notStored(failure ?? "it is not in transactions.json"))
        }
        do {
            let stored = try poolFile.read(at: location.offset, count: Int(location.count))
            let conflict = NumberConflict.find(in: node.batch.bytes[text], stored: stored)
            return conflict.map { .rejected(.numberConflict($0)) } ?? .duplicate(id)
        } catch {
            poolCannotBeRead(error)
            return .rejected(.notStored("transactions.json: \(error)"))
        }
    }
}

/// The TRANSACTION frames of a push, encoded at most twice: unmasked for accepted links, masked for dialled ones.
struct SharedFrames {
    private let transport: Transport
    private var unmasked: OutputChunk?
    private var masked: OutputChunk?

    init(_ transport: Transport) {
        self.transport = transport
    }

    mutating func chunk(isMasked: Bool, _ texts: [Range<Int>], of batch: borrowing TransactionBatch) -> OutputChunk {
        if let chunk = isMasked ? masked : unmasked { return chunk }
        let chunk = encode(texts, of: batch, isMasked: isMasked)
        if isMasked { masked = chunk } else { unmasked = chunk }
        return chunk
    }

    private func encode(_ texts: [Range<Int>], of batch: borrowing TransactionBatch, isMasked: Bool) -> OutputChunk {
        let framing = MessageEncoder.transactionHead.count + FrameHeader.maxBytes + 1
        let chunk = OutputChunk(capacity: texts.reduce(0) { $0 + $1.count + framing })
        batch.bytes.withUnsafeBytes { bytes in
            for text in texts {
                chunk.appendTextFrame(
                    MessageEncoder.transactionHead,
                    UnsafeRawBufferPointer(rebasing: bytes[text]),
                    MessageEncoder.transactionTail,
                    mask: isMasked ? transport.makeMaskingKey() : nil
                )
            }
        }
        return chunk
    }
}
