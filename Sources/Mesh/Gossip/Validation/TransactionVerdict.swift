import Hashing
import JSON

/// The validator's answer to one transaction: `{"id":"…","accept":false,"reason":"…"}`.
///
/// It repeats the id, so that a missing or a surplus line cannot shift the verdicts to other transactions.
struct TransactionVerdict: Equatable {
    private static let maxReasonCharacters = 500

    let id: TransactionID
    /// Why the transaction is rejected, which may be empty; nil if it is accepted.
    let objection: String?

    init(_ line: UnsafeRawBufferPointer, using reader: inout MessageReader) throws(BadVerdict) {
        guard let root = try? reader.readValue(line), root.kind == .object else { throw .notAnObject }
        let tape = reader.tape
        guard let digits = tape.member("id", of: root),
            let id = tape.withString(of: digits, { Digest256(hexadecimal: $0) }) ?? nil
        else { throw .noID }
        guard let isAccepted = tape.member("accept", of: root).flatMap(tape.bool(of:)) else { throw .noDecision }
        self.id = id
        if isAccepted {
            objection = nil
        } else {
            let reason = tape.member("reason", of: root).flatMap(tape.string(of:)) ?? ""
            objection = String(String.UnicodeScalarView(reason.unicodeScalars.prefix(Self.maxReasonCharacters)))
        }
    }
}

/// What is wrong with a line of the validator's output.
package enum BadVerdict: Error, Equatable, Sendable, CustomStringConvertible {
    case notAnObject
    case noID
    case noDecision
    /// The line is not about the oldest transaction without a verdict.
    case outOfTurn

    package var description: String {
        switch self {
        case .notAnObject: "is not a JSON object"
        case .noID: #"lacks the "id" of the transaction"#
        case .noDecision: #"has neither "accept":true nor "accept":false"#
        case .outOfTurn: "is not about the transaction that is next"
        }
    }

    /// What the validator has to do instead.
    package var advice: String {
        switch self {
        case .notAnObject: "Print everything but the verdicts to standard error"
        case .noID, .noDecision: #"A verdict looks like {"id":"…","accept":true}"#
        case .outOfTurn: "Answer each transaction once, in the order of arrival"
        }
    }
}
