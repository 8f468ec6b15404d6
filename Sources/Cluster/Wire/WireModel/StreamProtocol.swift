/// The protocol of a connection, as far as the relay understands it.
package enum StreamProtocol: String, Codable, Sendable {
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

    /// Returns a connection's protocol, given the protocol detected in each direction, or nil if it is not yet known.
    ///
    /// A WebSocket connection opens with an HTTP handshake, so its first bytes look like plain HTTP. This function
    /// therefore returns `.http` only once an upgrade to WebSocket is ruled out.
    ///
    /// - Parameter hasPlainHTTP: whether the client has sent a request without an `Upgrade` header, or the server has
    ///   refused the upgrade.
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
