/// The protocol of a connection, as far as the relay understands it.
package enum StreamProtocol: String, Sendable {
    case webSocket = "websocket"
    case http
    /// Lines of text or JSON.
    case lines
    /// JSON behind its length.
    case framedJSON = "framed"
    /// The protocol of Redis.
    case resp
    /// Anything else: only the bytes are counted.
    case bytes

    /// Returns the protocol of a whole connection from those of its two streams; nil while it is unknown.
    ///
    /// WebSocket begins with an HTTP request. So a connection counts as HTTP only after a request without `Upgrade`, or
    /// after a response that refuses the upgrade.
    package static func ofConnection(dialler: Self?, accepter: Self?, hasPlainHTTP: Bool) -> Self? {
        if accepter == .webSocket { return .webSocket }
        return dialler == .http && accepter == .http && !hasPlainHTTP ? nil : dialler
    }

    /// The protocol in a sentence: "they speak …".
    package var name: String {
        switch self {
        case .webSocket: "WebSocket"
        case .http: "HTTP"
        case .lines: "lines of text"
        case .framedJSON: "JSON behind a length"
        case .resp: "the protocol of Redis"
        case .bytes: "a binary protocol"
        }
    }

    /// Whether a message can be left out without confusing the programs about those that follow.
    package var canDropByType: Bool { [.webSocket, .lines, .framedJSON].contains(self) }
}
