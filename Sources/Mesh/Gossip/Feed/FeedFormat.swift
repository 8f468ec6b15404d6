import Hashing
import JSON

/// How a reader gets its transactions. Each is sent as a ``FeedHead``, the stored text, and a tail.
package enum FeedFormat: Sendable {
    /// `{"cursor":"…","id":"…","data":{…}}` on a line.
    case lines
    /// The same object as the data of a server-sent event, whose id is the cursor.
    case events
    /// A TRANSACTION message with `cursor` and `id` beside `data`.
    case messages
    /// A TRANSACTION message as naive peers get it.
    case plainMessages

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

/// What a reader gets besides transactions. Over WebSocket, each is the text of one message.
extension FeedFormat {
    /// How long a stream of events may be silent. Proxies close idle responses, often after a minute.
    package static let commentInterval: Duration = .seconds(15)
    /// A comment in a stream of events, which the client ignores.
    package static let comment = Array(":\n\n".utf8)

    /// Returns the notice that moves a reader's cursor past transactions that it does not get.
    package func progress(to cursor: FeedCursor) -> [UInt8] {
        switch self {
        case .lines: Array(#"{"cursor":"\#(cursor)"}\#n"#.utf8)
        case .events: Array("id: \(cursor)\n\n".utf8)
        case .messages, .plainMessages: Array(#"{"type":"CURSOR","cursor":"\#(cursor)","data":{}}"#.utf8)
        }
    }

    /// Returns the notice that a reader has got all transactions that were stored when it began.
    package func caughtUp(at cursor: FeedCursor, ignoredFields: [String] = []) -> [UInt8] {
        switch self {
        case .lines:
            return Array(#"{"cursor":"\#(cursor)","caught_up":true}\#n"#.utf8)
        case .events:
            return Self.event("caught_up", at: cursor, ["cursor": .string(cursor.description)])
        case .messages, .plainMessages:
            let data: JSONValue = ignoredFields.isEmpty ? [:] : ["ignored_fields": .strings(ignoredFields)]
            let message: JSONValue = ["type": "CAUGHT_UP", "cursor": .string(cursor.description), "data": data]
            return message.bytes(.compact)
        }
    }

    /// Returns the event that tells a page to forget what it has read.
    static func reset(to cursor: FeedCursor, because reason: String) -> [UInt8] {
        event("reset", at: cursor, ["code": .string(UnknownCursor.code), "info": .string(reason)])
    }

    /// An event with a name does not reach a page's `onmessage`, which gets only transactions.
    private static func event(_ name: String, at cursor: FeedCursor, _ data: JSONValue) -> [UInt8] {
        Array("event: \(name)\nid: \(cursor)\ndata: ".utf8) + data.bytes(.compact) + Array("\n\n".utf8)
    }
}

/// The bytes that stand before a transaction's text.
///
/// Only the cursor and the id differ between transactions, and their lengths are fixed. So one head serves many
/// transactions, and only those digits are written again.
package struct FeedHead {
    package private(set) var bytes: [UInt8] = []
    private var cursorOffsets: [Int] = []
    private var idOffset: Int?

    package init(_ format: FeedFormat) {
        switch format {
        case .lines:
            bytes.append(literal: "{")
        case .events:
            bytes.append(literal: "id: ")
            appendSpaceForCursor()
            bytes.append(literal: "\ndata: {")
        case .messages:
            bytes.append(literal: #"{"type":"TRANSACTION","#)
        case .plainMessages:
            bytes = MessageEncoder.transactionHead
            return
        }
        bytes.append(literal: #""cursor":""#)
        appendSpaceForCursor()
        bytes.append(literal: #"","id":""#)
        idOffset = bytes.count
        bytes += repeatElement(0, count: Digest256.hexadecimalCount)
        bytes.append(literal: #"","data":"#)
    }

    private mutating func appendSpaceForCursor() {
        cursorOffsets.append(bytes.count)
        bytes += repeatElement(0, count: FeedCursor.textBytes)
    }

    /// - Parameter cursor: the cursor after the transaction.
    package mutating func fillIn(_ id: TransactionID, _ cursor: FeedCursor) {
        bytes.withUnsafeMutableBytes { [cursorOffsets, idOffset] text in
            for offset in cursorOffsets { cursor.write(to: text, at: offset) }
            if let idOffset { id.writeHexadecimal(to: text, at: idOffset) }
        }
    }
}
