import Basics
import HTTP1
import WebSocket

/// The state of a server's connection while it speaks HTTP.
final class HTTPExchange {
    var requests: HTTPRequestParser
    /// The request that is arriving or waits for its answer.
    var request: IncomingRequest?
    /// Bytes that arrived behind an unanswered request.
    var heldInput: [UInt8] = []
    /// Whether a request was answered. The first request has the request timeout, later ones the longer keep-alive
    /// timeout.
    var hasAnswered = false
    /// How the pieces of an answer of unknown length are framed.
    var streamFraming = StreamFraming.chunked
    /// Whether the client of such an answer may stop reading for as long as it likes.
    var allowsPauses = false
    /// Whether such an answer ends by itself.
    var isFinite = false

    init(limits: HTTPLimits) {
        requests = HTTPRequestParser(limits: limits)
    }
}

/// How the pieces of an answer of unknown length are framed.
enum StreamFraming {
    case chunked
    /// Without framing, for HTTP/1.0: the end of the connection ends the answer.
    case bare
    /// Not sent, for HEAD.
    case omitted

    init(for head: HTTPRequestHead) {
        self = head.method == "HEAD" ? .omitted : head.minorVersion == 0 ? .bare : .chunked
    }
}

/// Reading requests, one after the other.
extension Connection {
    func receivedRequestBytes(_ bytes: UnsafeMutableRawBufferPointer) {
        var input = UnsafeRawBufferPointer(bytes)
        var wasIdle = exchange?.requests.isIdle ?? true
        do {
            // Stop reading requests from a client that does not read its answers.
            while phase == .readingRequest, !isCongested, let event = try exchange?.requests.next(&input) {
                switch event {
                case .head(let head): receivedHead(head)
                case .body(let piece):
                    exchange?.request?.body.append(contentsOf: piece)
                    // A large body takes long on a slow link, so it times out only after a silence.
                    expectRequest()
                case .end:
                    wasIdle = true
                    receivedWholeRequest()
                }
            }
        } catch {
            refuse(status: error.status, message: "\(error)", end: .closed)
            return
        }
        switch phase {
        case .webSocket:
            // The user has upgraded the connection, so the rest of the input is frames.
            receivedFrames(UnsafeMutableRawBufferPointer(mutating: input))
        case .readingRequest, .answering:
            if !input.isEmpty { hold(input) }
            let hasBegunRequest = phase == .readingRequest && wasIdle && exchange?.requests.isIdle == false
            if hasBegunRequest, exchange?.hasAnswered == true || isPatient { expectRequest() }
        case .connecting, .opening, .streaming, .exchanging, .lingering, .closed:
            break
        }
    }

    private var isPatient: Bool { listener?.isPatient == true }

    /// Starts the timeout of a request.
    func expectRequest() {
        let limits = transport.limits
        phaseDeadline = transport.loop.now + (isPatient ? limits.keepAliveTimeout : limits.requestTimeout)
        rearmTimer()
    }

    private func receivedHead(_ head: HTTPRequestHead) {
        if let refusal = delegate?.refusal(of: head, on: self) {
            queue { refusal.serialize(into: &$0, dateLine: dateLine, omittingBody: head.method == "HEAD") }
            linger(after: .closed)
            return
        }
        exchange?.request = IncomingRequest(head: head, body: [])
        if head.expectsContinue {
            write { $0.append(Array("HTTP/1.1 100 Continue\r\n\r\n".utf8)) }
        }
    }

    private func receivedWholeRequest() {
        guard let whole = exchange?.request else { return }
        exchange?.request?.body = []
        phase = .answering
        phaseDeadline = .distantFuture
        delegate?.received(whole, on: self)
    }

    /// Continues with the next request after an answer.
    func resumeRequests() {
        phase = .readingRequest
        exchange?.request = nil
        phaseDeadline = transport.loop.now + transport.limits.keepAliveTimeout
        rearmTimer()
        scheduleHeldInput()
    }

    func beginSession(_ side: WebSocketSide, sending message: [UInt8]? = nil) {
        begin(WebSocketSession(side: side, sharing: transport.sessionLimits, at: transport.loop.now))
        if let message { send(text: message) }
        rearmTimer()
        scheduleHeldInput()
        delegate?.opened(self)
    }
}

/// Answering requests.
extension Connection {
    /// Whether more connections are open than the limit allows. Only reserved places are left for this one.
    package var isSurplus: Bool { listener.map { $0.connections > $0.maxConnections } ?? false }

    /// How the system finds out that the client of a silent answer has vanished, as a laptop does when it sleeps.
    private static let probeInterval: Duration = .seconds(10)
    private static let probeAttempts = 2

    private var dateLine: [UInt8] { transport.date.line(at: transport.loop.now) }

    /// Answers the current request.
    package func respond(_ response: HTTPResponse) {
        guard phase == .answering, let head = exchange?.request?.head else { return }
        queue { response.serialize(into: &$0, dateLine: dateLine, omittingBody: head.method == "HEAD") }
        exchange?.hasAnswered = true
        if response.head.keepsAlive && head.keepsAlive {
            resumeRequests()
        } else {
            linger(after: .closed)
        }
    }

    /// Whether the client lets the connection stay open after the answer to the current request.
    package var keepsAlive: Bool { exchange?.request?.head.keepsAlive ?? false }

    /// The header fields of the current request.
    package var requestFields: HTTPFields? { exchange?.request?.head.fields }

    /// Upgrades the connection to a WebSocket session, or answers with an error if the request does not ask for that.
    /// A message in the request is the session's first.
    ///
    /// - Parameters:
    ///   - member: the node that has proved in this request that it knows the mesh's secret.
    ///   - subprotocol: one that the request has offered.
    package func upgrade(to member: MeshSecret.Member? = nil, subprotocol: String? = nil) {
        guard phase == .answering, let head = exchange?.request?.head else { return }
        do {
            var response = try ServerHandshake.accept(head)
            if let subprotocol { response.fields.add("Sec-WebSocket-Protocol", subprotocol) }
            if let member {
                response.fields.add("Authentication-Info", member.answer)
                provenName = member.name
            }
            let message = head.fields[FirstMessage.field]
            if message != nil { response.fields.add(FirstMessage.field, FirstMessage.acknowledgement) }
            queue { response.serialize(into: &$0) }
            beginSession(.server)
            if var message, canSend {
                message.withUTF8 { delegate?.received(UnsafeRawBufferPointer($0), .text, on: self) }
            }
        } catch {
            respond(
                HTTPResponse(
                    status: error.status,
                    fields: error.fields,
                    body: Array("\(error)\n".utf8),
                    keepsAlive: false
                )
            )
        }
    }

    /// Starts an answer of unknown length. ``stream(_:)`` continues it until either side ends it.
    ///
    /// - Parameters:
    ///   - isFinite: true if the caller will end the answer. It then goes on if the client ends its output, as `nc`
    ///     does after the request. For an endless answer, that is the only sign that the client has left.
    ///   - allowingPauses: true if the client may stop reading for longer than ``TransportLimits/stallTimeout``.
    ///     The caller then has to limit the number of such streams, and their backlog.
    package func beginStream(_ fields: HTTPFields, isFinite: Bool = false, allowingPauses: Bool = false) {
        guard phase == .answering, let head = exchange?.request?.head else { return }
        exchange?.streamFraming = StreamFraming(for: head)
        exchange?.allowsPauses = allowingPauses
        exchange?.isFinite = isFinite
        if !isFinite { socket?.probePeer(every: Self.probeInterval, attempts: Self.probeAttempts) }
        var fields = fields
        if head.minorVersion > 0 { fields.add("Transfer-Encoding", "chunked") }
        fields.add("Connection", "close")
        phase = .streaming
        // The connection closes after the answer, so further requests are ignored.
        exchange?.heldInput = []
        queue { HTTPResponseHead(status: 200, fields: fields).serialize(into: &$0, dateLine: dateLine) }
    }

    /// Sends a piece of the answer.
    package func stream(_ piece: [UInt8]) {
        piece.withUnsafeBytes { stream($0) }
    }

    /// Sends a piece of the answer.
    package func stream(_ piece: UnsafeRawBufferPointer) {
        guard phase == .streaming, !piece.isEmpty else { return }
        switch exchange?.streamFraming {
        case .chunked: write { output in HTTPChunk.write(piece) { output.append($0) } }
        case .bare: write { $0.append(piece) }
        case .omitted, nil: break
        }
    }

    /// Ends the answer and the connection.
    package func endStream() {
        guard phase == .streaming else { return }
        if exchange?.streamFraming == .chunked { queue { HTTPChunk.appendLast(to: &$0) } }
        linger(after: .closed)
    }

    /// Answers with an error and ends the connection.
    func refuse(status: Int, message: String, end: ConnectionEnd) {
        // The message may quote the request: without a type, browsers could take it for markup.
        let response = HTTPResponse(
            status: status,
            fields: HTTPFields([("Content-Type", "text/plain; charset=utf-8")]),
            body: Array("\(message)\n".utf8),
            keepsAlive: false
        )
        queue { response.serialize(into: &$0, dateLine: dateLine) }
        linger(after: end)
    }
}
