/// Lets a client send its first message in the request that opens the connection. This saves a round trip.
///
/// A server that has read the message says so in its answer. If it does not, the client sends the message again once the
/// connection is open.
package enum FirstMessage {
    /// The field of the request that holds the message, and of the answer to it.
    package static let field = "Gossip-Message"
    /// The value in the answer of a server that has read the message.
    package static let acknowledgement = "read"
    /// Longer messages are not worth the space in a head, whose size is limited.
    private static let maxBytes = 1024

    /// Returns the field's value for a message; nil if the message cannot travel in a header field.
    package static func fieldValue(_ message: [UInt8]) -> String? {
        // Proxies may change other characters, and receivers remove white space at the ends.
        guard message.count <= maxBytes, message.allSatisfy({ (0x20...0x7E).contains($0) }), message.first != 0x20,
            message.last != 0x20
        else { return nil }
        return String(decoding: message, as: UTF8.self)
    }
}
