import Basics
import ControlAPI
import Supervision

/// Asks one built-in node about its pool, over its link, and passes each answer to the one who has asked.
package final class PoolQuestions {
    /// Takes the answer, and the bytes for the client, which are valid only during the call.
    package typealias Receiver = (PoolAnswer, UnsafeRawBufferPointer) -> Void

    /// How many questions the node gets at a time. Its heartbeats wait behind the answers, and each may be large.
    private static let maxUnanswered = 8

    private let node: NodeName
    private let send: (SupervisorMessage) -> Void
    private var unsent = FIFOQueue<(question: PoolQuestion, receiver: Receiver)>()
    private var unanswered: [Int: Receiver] = [:]
    private var nextRequest = 1
    /// The answer whose bytes come in the next binary message.
    private var awaitingBytes: (request: Int, answer: PoolAnswer)?
    /// Whether the link has ended.
    package private(set) var isClosed = false

    init(to node: NodeName, send: @escaping (SupervisorMessage) -> Void) {
        self.node = node
        self.send = send
    }

    package func ask(_ question: PoolQuestion, _ receiver: @escaping Receiver) {
        guard !isClosed else { return refuse(receiver) }
        unsent.append((question, receiver))
        sendMore()
    }

    private func sendMore() {
        while unanswered.count < Self.maxUnanswered, let (question, receiver) = unsent.popFirst() {
            unanswered[nextRequest] = receiver
            send(.ask(request: nextRequest, question))
            nextRequest += 1
        }
    }

    // MARK: From the node

    func received(_ answer: PoolAnswer, to request: Int) {
        if case .refused = answer {
            pass(answer, UnsafeRawBufferPointer(start: nil, count: 0), to: request)
        } else {
            awaitingBytes = (request, answer)
        }
    }

    /// Takes a binary message if it belongs to an answer.
    ///
    /// - Returns: false if it does not.
    func take(bytes: UnsafeRawBufferPointer) -> Bool {
        guard let (request, answer) = awaitingBytes.take() else { return false }
        pass(answer, bytes, to: request)
        return true
    }

    private func pass(_ answer: PoolAnswer, _ bytes: UnsafeRawBufferPointer, to request: Int) {
        unanswered.removeValue(forKey: request)?(answer, bytes)
        sendMore()
    }

    /// Refuses all open questions, because the link has ended.
    func close() {
        isClosed = true
        for receiver in exchange(&unanswered, with: [:]).values { refuse(receiver) }
        while let (_, receiver) = unsent.popFirst() { refuse(receiver) }
    }

    private func refuse(_ receiver: Receiver) {
        let error = APIError(.unavailable, "\(node: node) disconnected before it answered")
        receiver(.refused(error), UnsafeRawBufferPointer(start: nil, count: 0))
    }
}
