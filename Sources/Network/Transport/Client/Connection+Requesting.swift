import Basics
import HTTP1

/// The state of a client for HTTP requests.
final class HTTPClient {
    var responses: HTTPResponseParser
    var response: IncomingResponse?
    /// Whether the response to the last request is still incomplete.
    var isAwaited = false
    /// Whether the server had not received the whole request when its response was last overdue.
    var isRequestLeaving = false

    init(limits: HTTPLimits) {
        responses = HTTPResponseParser(limits: limits)
    }
}

/// Sending requests, one after the other.
extension Connection {
    /// Whether the connection was dialled for HTTP requests.
    package var carriesRequests: Bool { client != nil }

    /// Sends a request, and adds its Content-Length. The next request has to wait for the response.
    ///
    /// Traps on a connection that was dialled for WebSocket, or while a response is awaited.
    package func request(_ method: String, _ target: String, fields: HTTPFields, body: [UInt8]) {
        guard phase != .closed else { return }
        precondition(client?.isAwaited == false, "a request is sent on an idle connection for requests")
        var fields = fields
        fields.add("Content-Length", String(body.count))
        var bytes: [UInt8] = []
        HTTPRequestHead(method: method, target: target, fields: fields).serialize(into: &bytes)
        client?.isAwaited = true
        client?.isRequestLeaving = false
        client?.responses.requestSent(method: method)
        write { chunk in
            chunk.append(bytes)
            chunk.append(body)
        }
        if phase == .exchanging { expectResponse() }
    }

    /// The socket has connected.
    func beginExchanging() {
        dial = nil
        phase = .exchanging
        // Keep reading while congested: two nodes post to each other over such connections, and if one stopped reading,
        // both would stop.
        pausesWhenCongested = false
        if client?.isAwaited == true { expectResponse() }
        rearmTimer()
        markDirty()
        delegate?.opened(self)
    }

    /// Starts the timeout of a response, or starts it again after progress.
    func expectResponse() {
        phaseDeadline = transport.loop.now + transport.limits.responseTimeout
        rearmTimer()
    }

    func receivedResponseBytes(_ bytes: UnsafeMutableRawBufferPointer) {
        var input = UnsafeRawBufferPointer(bytes)
        do {
            while phase == .exchanging, let event = try nextEvent(&input) { took(event) }
        } catch {
            finish(.badResponse(error))
        }
    }

    /// Closes the connection if bytes arrive without a request, such as a server's 408.
    private func nextEvent(
        _ input: inout UnsafeRawBufferPointer
    ) throws(HTTPError) -> HTTPEvent<HTTPResponseHead>? {
        guard client?.isAwaited == true || input.isEmpty else {
            finish(.closed)
            return nil
        }
        return try client?.responses.next(&input)
    }

    /// The server has ended its output, which also ends a response without a length.
    func responseInputEnded() {
        do {
            if let event = try client?.responses.inputEnded() { took(event) }
            finish(.closed)
        } catch {
            finish(.badResponse(error))
        }
    }

    private func took(_ event: HTTPEvent<HTTPResponseHead>) {
        switch event {
        case .head(let head):
            // An interim response (1xx) precedes the actual one.
            let isInterim = (100..<200).contains(head.status)
            client?.response = isInterim ? nil : IncomingResponse(head: head, body: [])
        case .body(let piece):
            client?.response?.body.append(contentsOf: piece)
            expectResponse()
        case .end:
            receivedWholeResponse()
        }
    }

    private func receivedWholeResponse() {
        guard let whole = client?.response else { return }
        client?.response = nil
        client?.isAwaited = false
        phaseDeadline = .distantFuture
        rearmTimer()
        delegate?.received(whole, on: self)
        if !whole.head.keepsAlive { finish(.closed) }
    }
}
