import Hashing
import JSON

/// Decides whether transactions are acceptable, and computes their identities.
///
/// The identity is the SHA-256 of the canonical form (RFC 8785) of `data`, so that the same transaction in another
/// notation has the same identity. Hashing takes most of the time, and several messages are hashed faster together than
/// one after the other. So ``admit(_:on:)`` checks everything else, and ``identifyAdmitted()`` computes all hashes.
struct TransactionInspector {
    /// The member `hash` of a transaction, which has to be that of its fields.
    private enum WrittenHash {
        case digest(Digest256)
        /// Anything but 64 hexadecimal digits.
        case other(String)

        var text: String {
            switch self {
            case .digest(let digest): digest.description
            case .other(let text): String(text.prefix(80))
            }
        }
    }

    private let limits: GossipLimits
    /// For each admitted transaction the fields that its hash covers, if it has one, and its canonical form.
    private var messages = SHA256Batch()
    /// The hashes that the admitted transactions have; nil for those without one.
    private var admitted: [WrittenHash?] = []

    init(limits: GossipLimits) {
        self.limits = limits
    }

    /// Checks a transaction, except for its hash.
    ///
    /// - Returns: whether it has a whole number that a double cannot hold.
    @discardableResult
    mutating func admit(_ data: JSONEntry, on tape: JSONTape) throws(Rejection) -> Bool {
        guard data.kind == .object else { throw .notAnObject }
        guard data.range.count <= limits.transactionBytes else {
            throw .tooLarge(bytes: data.range.count, limit: limits.transactionBytes)
        }
        let hash = try admitHash(of: data, on: tape)
        var hasLongWholeNumber = false
        do {
            try messages.append { output throws(JSONError) in
                hasLongWholeNumber = try tape.appendCanonicalText(of: data, to: &output)
            }
        } catch {
            if hash != nil { messages.removeLast() }
            throw .numberOutOfRange("\(error)")
        }
        admitted.append(hash)
        return hasLongWholeNumber
    }

    /// Does the same without a tape. Returns false if the transaction is too large, which ``admit(_:on:)`` then reports.
    mutating func admit(_ plain: PlainTransaction) -> Bool {
        guard plain.text.count <= limits.transactionBytes else { return false }
        plain.append(to: &messages)
        admitted.append(.digest(plain.writtenHash))
        return true
    }

    /// Returns the identities of the admitted transactions, in order, or why their hashes are wrong.
    mutating func identifyAdmitted() -> [Result<TransactionID, Rejection>] {
        defer { admitted.removeAll(keepingCapacity: true) }
        var digests = messages.takeDigests().makeIterator()
        return admitted.map { written in
            if let written, let expected = digests.next() {
                guard case .digest(expected) = written else {
                    _ = digests.next()
                    return .failure(.wrongHash(expected: expected.description, found: written.text))
                }
            }
            guard let identity = digests.next() else { preconditionFailure("every transaction has been hashed") }
            return .success(identity)
        }
    }

    /// Admits the hash of a transaction that has all five members of the teaching network. The hash must be that of the
    /// other four members, concatenated as JavaScript prints them.
    private mutating func admitHash(of data: JSONEntry, on tape: JSONTape) throws(Rejection) -> WrittenHash? {
        guard let from = tape.member("fromAddress", of: data),
            let to = tape.member("toAddress", of: data, after: from),
            let amount = tape.member("amount", of: data, after: to),
            let time = tape.member("timeStamp", of: data, after: amount),
            let hash = tape.member("hash", of: data, after: time)
        else { return nil }
        guard let digest = tape.withString(of: hash, { Digest256(hexadecimal: $0) }) else {
            throw .unusableField("hash")
        }
        try messages.append { output throws(Rejection) in
            try Self.append(from, "fromAddress", on: tape, to: &output)
            try Self.append(to, "toAddress", on: tape, to: &output)
            try Self.append(amount, "amount", on: tape, to: &output)
            try Self.append(time, "timeStamp", on: tape, to: &output)
        }
        return digest.map(WrittenHash.digest) ?? .other(tape.string(of: hash) ?? "")
    }

    private static func append(
        _ entry: JSONEntry,
        _ name: String,
        on tape: JSONTape,
        to output: inout [UInt8]
    ) throws(Rejection) {
        guard tape.appendECMAScriptString(of: entry, to: &output) else { throw .unusableField(name) }
    }
}
