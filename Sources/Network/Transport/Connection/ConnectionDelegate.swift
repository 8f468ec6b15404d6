import HTTP1
import Posix
import WebSocket

/// A complete request.
package struct IncomingRequest {
    package var head: HTTPRequestHead
    /// The body without its framing; empty if there is none.
    package var body: [UInt8]
}

/// A complete response.
package struct IncomingResponse {
    package var head: HTTPResponseHead
    /// The body without its framing; empty if there is none.
    package var body: [UInt8]
}

/// Why a connection is over.
package enum ConnectionEnd: Sendable, CustomStringConvertible {
    /// The WebSocket session ended, by whichever side.
    case session(SessionOutcome)
    /// A dialled connection never opened.
    case dialFailed(String)
    /// The other side closed the connection before, or without, a WebSocket session.
    case closed
    /// The socket failed.
    case failed(SystemCallError)
    /// The server sent something other than an HTTP response.
    case badResponse(HTTPError)
    /// The other side stopped reading for too long, or its waiting output exceeded the hard limit.
    case tooSlow
    /// A request, or the next one, did not come in time.
    case timedOut
    /// Dropped by this side.
    case dropped

    package var description: String {
        switch self {
        case .session(let outcome): "\(outcome)"
        case .dialFailed(let reason): reason
        case .closed: "closed by the other side"
        case .failed(let error): "\(error)"
        case .badResponse(let error): "not a response: \(error)"
        case .tooSlow: "the other side reads too slowly"
        case .timedOut: "timed out"
        case .dropped: "dropped"
        }
    }
}

/// Receives the events of all connections of a transport.
package protocol ConnectionDelegate: AnyObject {
    /// Returns the answer to a request that is refused before its body is read; nil to read the request.
    func refusal(of request: HTTPRequestHead, on connection: Connection) -> HTTPResponse?
    /// A request has arrived. Answer it, now or later, with ``Connection/respond(_:)``, ``Connection/upgrade()`` or
    /// ``Connection/beginStream(_:)``; only then is the next one read.
    func received(_ request: IncomingRequest, on connection: Connection)
    /// A WebSocket session has begun, or a connection that was dialled for HTTP requests is established.
    func opened(_ connection: Connection)
    /// A message has arrived; `payload` is valid during the call.
    func received(_ payload: UnsafeRawBufferPointer, _ kind: MessageKind, on connection: Connection)
    /// The other side has answered ``Connection/ping()``.
    func ponged(_ connection: Connection)
    /// The response has arrived. The next request may be sent on this connection if the head says that it stays open.
    func received(_ response: IncomingResponse, on connection: Connection)
    /// The waiting output of a congested connection has fallen below the low mark.
    func drained(_ connection: Connection)
    /// The connection is over: the last event. Queued output may still be written.
    func ended(_ connection: Connection, _ end: ConnectionEnd)
}

/// The delegate of a single connection, dialled or upgraded.
package protocol ConnectionOwner: ConnectionDelegate {}

extension ConnectionOwner {
    /// Drops the connection: only a client whose upgrade has failed can still send a request.
    package func received(_ request: IncomingRequest, on connection: Connection) { connection.drop() }
}

extension ConnectionDelegate {
    package func opened(_ connection: Connection) {}

    package func drained(_ connection: Connection) {}

    /// Reads every request.
    package func refusal(of request: HTTPRequestHead, on connection: Connection) -> HTTPResponse? { nil }

    /// Does nothing, for delegates that send no pings.
    package func ponged(_ connection: Connection) {}

    /// Traps: a delegate that sends requests has to implement this.
    package func received(_ response: IncomingResponse, on connection: Connection) {
        preconditionFailure("a delegate that sends requests has to implement received(_:on:) for responses")
    }
}
