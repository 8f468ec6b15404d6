import Hashing
import JSON
import Posix

/// A transaction in the format of the teaching network, which creates money for a recipient.
package struct SampleTransaction: Equatable, Sendable {
    let recipient: String
    let amount: Int
    let time: Timestamp

    package init(recipient: String, amount: Int, time: Timestamp) {
        (self.recipient, self.amount, self.time) = (recipient, amount, time)
    }

    /// The document; its `hash` is the SHA-256 of the other members' values in a row.
    package var json: JSONValue {
        let hash = SHA256.hash(Array("null\(recipient)\(amount)\(time.milliseconds)".utf8))
        return [
            "fromAddress": nil, "toAddress": .string(recipient), "amount": .number(JSONNumber(amount)),
            "timeStamp": .number(JSONNumber(time.milliseconds)), "hash": .string("\(hash)"),
        ]
    }
}
