import Basics
import ControlAPI
import EventLoop
import Gossip
import JSON
import Posix
import Submitting
import Supervision
import Transport
import WebSocket

/// Queues transactions for the user's program, and detects when the program has received each one.
///
/// Over WebSocket, a ping follows the transactions. Its pong shows that the program's end of the connection has received
/// them. Some programs also answer with SUCCESS or ERROR, which may come later. The first transaction on a
/// connection shows whether this program does.
final class ProgramClient {
    /// How long the first answer may take before the program counts as one that does not answer.
    private static let firstAnswerTime: Duration = .milliseconds(100)
    /// How long a program that has answered before may take.
    private static let answerTime: Duration = .seconds(10)
    /// How long an idle connection is kept for more transactions.
    private static let idleTime: Duration = .seconds(1)
    private static let maxQuoteLength = 500

    private struct Submission {
        let message: [UInt8]
        let id: String
        let answer: NodeDriver.Answer
        /// Whether a ping was sent after it, and whether that was answered.
        var isPinged = false
        var isReceived = false
    }

    private enum AnswerStyle {
        case unknown
        case answers
        /// Answers nothing, or too late to tell which transaction is meant.
        case isSilent
    }

    private let name: NodeName
    private let url: WebSocketURL
    private let addresses: [SocketAddress]
    private let transport: Transport
    private let token: () -> String?
    private var client: TransactionClient?
    private var answerStyle = AnswerStyle.unknown
    /// Submissions that are not yet sent, and those that are sent and not settled, each in order.
    private var waiting: [Submission] = []
    private var sent: [Submission] = []
    private lazy var timer = DeadlineTimer(transport.loop) { [unowned self] in timeIsUp() }
    /// When a program that has not answered yet counts as silent; nil until it has received a transaction.
    private var silenceAt: Instant?

    /// - Parameters:
    ///   - addresses: where the program actually listens.
    ///   - token: returns the node's token, if it has one. The program may be a script around the built-in node.
    init(
        _ name: NodeName,
        at address: String,
        via addresses: [SocketAddress],
        _ transport: Transport,
        token: @escaping () -> String?
    ) {
        guard let url = try? WebSocketURL(address) else {
            preconditionFailure("the plan has made the address \(address)")
        }
        self.name = name
        self.url = url
        self.addresses = addresses
        self.transport = transport
        self.token = token
    }

    /// Submits a TRANSACTION message, and answers when the program has received it and has not refused it.
    func submit(_ message: String, answer: @escaping NodeDriver.Answer) throws(APIError) {
        // Over HTTP a message is one line; no string in JSON contains a line break.
        let message = message.utf8.map { $0 == UInt8(ascii: "\n") || $0 == UInt8(ascii: "\r") ? UInt8(ascii: " ") : $0 }
        do throws(JSONError) {
            var tape = JSONTape(limits: JSONLimits(bytes: 2 << 20))
            let root = try tape.parse(message)
            var identities = TransactionIdentities()
            let id = try identities.identity(of: tape.member("data", of: root) ?? root, on: tape)
            waiting.append(Submission(message: message, id: "\(id)", answer: answer))
        } catch {
            throw APIError(.badRequest, "the transaction has no identity: \(error.description(in: message))")
        }
        sendWaiting()
    }

    private var speaksWebSocket: Bool { url.scheme == .webSocket }

    /// Sends the waiting submissions, or dials first. If the connection is closing, they wait until it has ended.
    private func sendWaiting() {
        guard !waiting.isEmpty else { return }
        guard let client else {
            answerStyle = .unknown
            silenceAt = nil
            self.client = TransactionClient(url, via: addresses, token: token(), over: transport) { [self] event, _ in
                handle(event)
            }
            return
        }
        guard client.canSubmit else { return }
        let batch = waiting.prefix(speaksWebSocket ? .max : 1)
        for submission in batch { client.submit(submission.message) }
        sent += batch
        waiting.removeFirst(batch.count)
        guard speaksWebSocket else { return }
        ping()
        rearmTimer()
    }

    /// Sends a ping if transactions were sent since the last one, and none is on its way.
    private func ping() {
        guard sent.contains(where: { !$0.isPinged }), !sent.contains(where: { $0.isPinged && !$0.isReceived }) else {
            return
        }
        for index in sent.indices { sent[index].isPinged = true }
        client?.connection?.ping()
    }

    // MARK: Events of the connection

    private func handle(_ event: TransactionClient.Event) {
        switch event {
        case .opened: sendWaiting()
        case .answered(let answer, let payload): answered(answer, payload)
        case .responded(let response): received(response)
        case .ponged: ponged()
        case .ended(let end): ended(end)
        }
    }

    /// The program's end has received everything that was sent before the ping.
    private func ponged() {
        for index in sent.indices where sent[index].isPinged { sent[index].isReceived = true }
        silenceAt = silenceAt ?? transport.loop.now + Self.firstAnswerTime
        settleReceived()
        ping()
    }

    /// Confirms the submissions that a silent program has received. Other programs confirm them with their answers.
    private func settleReceived() {
        if answerStyle == .isSilent {
            let received = sent.prefix(while: \.isReceived)
            sent.removeFirst(received.count)
            for submission in received { submission.answer(.success(Receipt(id: submission.id, node: name))) }
        }
        rearmTimer()
    }

    private func answered(_ answer: TransactionClient.Answer, _ payload: UnsafeRawBufferPointer) {
        guard answerStyle != .isSilent, !sent.isEmpty else { return }
        let submission = sent.removeFirst()
        submission.answer(
            answer == .success ? .success(Receipt(id: submission.id, node: name)) : .failure(refusal(Array(payload)))
        )
        answerStyle = .answers
        settleReceived()
    }

    private func received(_ response: IncomingResponse) {
        guard !sent.isEmpty else { return }
        let submission = sent.removeFirst()
        switch response.head.status {
        case 200..<300: submission.answer(.success(Receipt(id: submission.id, node: name)))
        case 404, 405, 501:
            let status = "\(response.head.status) \(response.head.reason)"
            submission.answer(.failure(unreachable("it answered POST /broadcast with \(status)")))
        default: submission.answer(.failure(refusal(response.body)))
        }
    }

    private func ended(_ end: ConnectionEnd) {
        timer.cancel()
        client = nil
        for submission in exchange(&sent, with: []) {
            let isConfirmed = submission.isReceived && end.isOrderly
            submission.answer(isConfirmed ? .success(Receipt(id: submission.id, node: name)) : .failure(lost(end)))
        }
        if case .dialFailed(let reason) = end {
            for submission in exchange(&waiting, with: []) { submission.answer(.failure(unreachable(reason))) }
        }
        sendWaiting()
    }

    // MARK: Time

    private func rearmTimer() {
        let timeout = transport.loop.now + (sent.isEmpty ? Self.idleTime : Self.answerTime)
        timer.set(to: answerStyle == .unknown ? silenceAt ?? timeout : timeout)
    }

    private func timeIsUp() {
        if answerStyle == .unknown, silenceAt != nil {
            answerStyle = .isSilent
            settleReceived()
        } else {
            // The end of the connection settles the unanswered submissions.
            client?.connection?.close(.normal)
        }
    }

    // MARK: Errors

    private func refusal(_ answer: [UInt8]) -> APIError {
        let data = (try? JSONValue(parsing: answer))?["data"]
        let text = data?["info"]?.string ?? data?.string ?? String(decoding: answer, as: UTF8.self)
        return APIError(.rejected, "\(node: name) refused the transaction: \(text.prefix(Self.maxQuoteLength))")
    }

    private func unreachable(_ reason: String) -> APIError {
        let advice =
            speaksWebSocket
            ? "The supervisor tried to connect with WebSocket. "
                + "If the program accepts transactions over HTTP (POST /broadcast) instead, "
                + "set overrides.\(name).websocket to false in cluster.yaml"
            : "The program has to accept transactions over HTTP (POST /broadcast). "
                + "If it speaks WebSocket instead, remove `websocket: false` for this node from cluster.yaml"
        return APIError(
            .unavailable,
            "cannot submit to \(node: name): \(reason). \(advice)",
            reason: .programUnreachable
        )
    }

    private func lost(_ end: ConnectionEnd) -> APIError {
        APIError(
            .notStored,
            "\(node: name) has not confirmed the transaction (\(end)). "
                + "The transaction may have arrived anyway. Check with: supervisor logs \(node: name)"
        )
    }
}

extension ConnectionEnd {
    /// Whether the end of the connection suggests that the program still runs. A program may answer the ping, and then
    /// crash on the transaction.
    fileprivate var isOrderly: Bool {
        switch self {
        case .session(.closed(let code, _)): code == nil || code == .normal || code == .goingAway
        case .session(.closeTimedOut): true
        default: false
        }
    }
}
