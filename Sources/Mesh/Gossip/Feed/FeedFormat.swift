import Hashing
import JSON

/// How a reader gets its transactions. Each is sent as a head, the stored text, and a tail.
package enum FeedFormat: Sendable {
    /// `{"cursor":"…","id":"…","data":{…}}` on a line.
    case lines
    /// The same object as the data of a server-sent event, whose id is the cursor.
    case events
    /// A TRANSACTION message with `cursor` and `id` beside `data`.
    case messages
    /// A TRANSACTION message as naive peers get it.
    case plainMessages

    /// Appends the bytes that stand before a transaction's text.
    ///
    /// - Parameter cursor: the cursor after the transaction.
    package func appendHead(of id: TransactionID, cursor: FeedCursor, to output: inout [UInt8]) {
        switch self {
        case .lines:
            output.append(literal: #"{"cursor":""#)
        case .events:
            output.append(literal: "id: ")
            cursor.append(to: &output)
            output.append(literal: "\ndata: {\"cursor\":\"")
        case .messages:
            output.append(literal: #"{"type":"TRANSACTION","cursor":""#)
        case .plainMessages:
            output.append(contentsOf: MessageEncoder.transactionHead)
            return
        }
        cursor.append(to: &output)
        output.append(literal: #"","id":""#)
        id.appendHexadecimal(to: &output)
        output.append(literal: #"","data":"#)
    }

    /// The bytes that follow a transaction's text.
    package var tail: [UInt8] {
        switch self {
        case .lines: Array("}\n".utf8)
        case .events: Array("}\n\n".utf8)
        case .messages, .plainMessages: [MessageEncoder.transactionTail]
        }
    }

    /// Whether each transaction is a WebSocket message.
    package var isWebSocket: Bool { self == .messages || self == .plainMessages }
}
