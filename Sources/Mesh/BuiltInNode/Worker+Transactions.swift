import Basics
import ControlAPI
import Gossip
import HTTP1
import Posix
import Transport
import WebSocket

/// Stores, pushes and answers the transactions of a turn, in the order of ``Gossip/BatchShell/finishBatch(now:)``.
extension Worker: BatchShell {
    /// Finishes the turn's batch, schedules the synchronisation of the pool file, and tells the supervisor.
    func commitTransactions() {
        // The protocol's method is mutating, and `self` is a constant in a class.
        var shell = self
        switch shell.finishBatch(now: loop.now) {
        case .stored([]), .interrupted: return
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

    func answerSubmitters(failure: String?) {
        var client: Connection?
        var message: [UInt8] = []
        for item in node.batch.items {
            guard case .submitter(let submitter) = item.source else { continue }
            let answer: SubmissionAnswer
            switch item.outcome {
            case .new(let id, _): answer = failure.map { .rejected(.notStored($0)) } ?? .stored(id)
            case .duplicate(let id, let text): answer = answerToDuplicate(of: id, text, failure: failure)
            case .rejected(let rejection): answer = .rejected(rejection)
            }
            switch submitter {
            case .link(let link):
                if client?.id != link.number { client = transport.connection(link.number) }
                message.removeAll(keepingCapacity: true)
                answer.appendMessage(to: &message)
                client?.send(text: message)
                holdIfAhead(link)
            case .request(let number):
                waiting.removeValue(forKey: number)?.answer(answer, worker: self)
            case .handover:
                handovers.first?.count(answer)
            }
        }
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

/// The answer to a submitted transaction.
enum SubmissionAnswer {
    case stored(TransactionID)
    case duplicate(TransactionID)
    case rejected(Rejection)

    /// Appends the answer as a SUCCESS or ERROR message.
    func appendMessage(to output: inout [UInt8]) {
        switch self {
        case .stored(let id): MessageEncoder.appendSuccess(id: id, isDuplicate: false, to: &output)
        case .duplicate(let id): MessageEncoder.appendSuccess(id: id, isDuplicate: true, to: &output)
        case .rejected(let rejection): MessageEncoder.appendError(rejection, to: &output)
        }
    }

    /// The answer as an HTTP status.
    var status: Int {
        switch self {
        case .stored, .duplicate: 200
        case .rejected(.notStored): 503
        case .rejected(.tooLarge): 413
        case .rejected(.numberConflict): 409
        case .rejected: 400
        }
    }

    /// The answer for the supervisor.
    var result: SubmissionResult {
        switch self {
        case .stored(let id): .stored(id: id.description)
        case .duplicate(let id): .stored(id: id.description, isDuplicate: true)
        case .rejected(let rejection): .failed(code: rejection.code, message: rejection.description)
        }
    }
}

/// Who has submitted a transaction, other than a WebSocket client.
enum RequestOrigin {
    /// The HTTP request on this connection.
    case http(UInt64)
    /// The supervisor's request of this number.
    case supervisor(Int)

    func answer(_ answer: SubmissionAnswer, worker: Worker) {
        switch self {
        case .http(let id):
            var body: [UInt8] = []
            answer.appendMessage(to: &body)
            body.append(0x0A)
            worker.transport.connection(id)?.respond(.json, body, status: answer.status)
        case .supervisor(let request):
            worker.supervisor?.answer(request, answer.result)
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
