import Hashing
import JSON

/// The identities that version 0.29 gave to the transactions in the pool file that have a long whole number.
///
/// That version rounded such numbers to doubles before it hashed a transaction. Users have stored the resulting ids, and
/// cursors that were computed from them, so a node accepts both.
package struct FormerIDs: Sendable {
    private var pairs: [(current: TransactionID, former: TransactionID)] = []

    package init() {}

    var isEmpty: Bool { pairs.isEmpty }

    /// The former identity of each transaction, by its current one.
    var byCurrent: [TransactionID: TransactionID] { Dictionary(pairs.lazy.map { ($0, $1) }) { first, _ in first } }

    /// Returns the identity of the first transaction that had this one.
    package func current(for former: TransactionID) -> TransactionID? { pairs.first { $0.former == former }?.current }

    /// Adds a valid transaction.
    mutating func add(_ data: JSONEntry, on tape: borrowing JSONTape) {
        var exact: [UInt8] = []
        var rounded: [UInt8] = []
        do {
            try tape.appendCanonicalText(of: data, to: &exact)
            try tape.appendCanonicalText(of: data, to: &rounded, roundsWholeNumbers: true)
        } catch {
            preconditionFailure("a valid transaction has a canonical form")
        }
        pairs.append((SHA256.hash(exact), SHA256.hash(rounded)))
    }
}
