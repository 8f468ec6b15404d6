import Hashing
import JSON

/// Computes the identities of transactions. Reuse it, because it keeps its scratch memory.
package struct TransactionIdentities: Sendable {
    private var canonical: [UInt8] = []

    package init() {}

    /// Returns the SHA-256 of a transaction's canonical form (RFC 8785).
    ///
    /// - Throws: `JSONError.numberOutOfRange` for a number beyond the range of doubles.
    package mutating func identity(of data: JSONEntry, on tape: borrowing JSONTape) throws(JSONError) -> TransactionID {
        canonical.removeAll(keepingCapacity: true)
        try tape.appendCanonicalText(of: data, to: &canonical)
        return canonical.withUnsafeBytes { SHA256.hash($0) }
    }
}

/// Reads the text of a pool file, a JSON array of transactions in any layout, and summarises it as a node with the same
/// transactions would summarise its pool.
///
/// The text may arrive in pieces of any size, so that a large file neither blocks its reader nor fills the memory.
package struct PoolText: Sendable {
    /// The summary of the transactions so far; that of the pool after the last piece.
    package private(set) var summary = PoolSummary.empty
    private var reader = JSONArrayReader()
    private var tape = JSONTape()
    private var identities = TransactionIdentities()

    package init() {}

    /// Reads the next piece of the text.
    package mutating func read(_ piece: [UInt8], isLast: Bool) throws(JSONFileError) {
        reader.append(piece, isLast: isLast)
        while let text = try reader.next() {
            do throws(JSONError) {
                let entry = try text.withUnsafeBufferPointer { text throws(JSONError) in
                    try tape.parse(UnsafeRawBufferPointer(text))
                }
                summary.add(try identities.identity(of: entry, on: tape))
            } catch {
                throw reader.errorInElement("\(error) of the transaction")
            }
        }
    }
}
