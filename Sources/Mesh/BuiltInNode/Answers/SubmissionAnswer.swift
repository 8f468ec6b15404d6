import ControlAPI
import Gossip
import Transport

/// The answer to a submitted transaction.
enum SubmissionAnswer {
    case stored(TransactionID)
    case duplicate(TransactionID)
    case rejected(Rejection)

    var isSuccess: Bool { if case .rejected = self { false } else { true } }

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
        case .rejected(.notStored), .rejected(.notSynchronised): 503
        case .rejected(.tooLarge): 413
        case .rejected(.numberConflict): 409
        case .rejected(.byValidator): 422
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
