import Hashing

/// Describes a set of transactions in a few bytes. Equal summaries mean equal sets, except with a probability of
/// 2^-128.
///
/// The fingerprint is a sum, so it does not depend on the order and takes constant time to update. Unlike an exclusive
/// or, a sum does not let an attacker find colliding sets by solving linear equations.
package struct PoolSummary: Equatable, Sendable {
    package private(set) var count: Int
    /// Sum modulo 2^128 of the leading 128 bits of every identity.
    package private(set) var fingerprint: UInt128

    package static let empty = PoolSummary(count: 0, fingerprint: 0)

    /// Creates a summary from the values that a peer has sent.
    package init(count: Int, fingerprint: UInt128) {
        self.count = count
        self.fingerprint = fingerprint
    }

    /// The fingerprint in hexadecimal digits without leading zeros, as in messages.
    package var fingerprintText: String {
        var digits: [UInt8] = []
        Hexadecimal.append(fingerprint, to: &digits)
        return String(decoding: digits, as: UTF8.self)
    }

    mutating func add(_ id: TransactionID) {
        count += 1
        fingerprint &+= id.leadingHalf
    }

    mutating func subtract(_ id: TransactionID) {
        count -= 1
        fingerprint &-= id.leadingHalf
    }
}

/// The leading hexadecimal digits that all identities of a range share.
package struct IDPrefix: Hashable, Sendable {
    /// Number of digits after which the tree is not divided further. 16 digits (64 bits) distinguish any two real
    /// identities.
    package static let maxDepth = 16

    /// The digits, left-aligned. The remaining bits are zero.
    private var digits: UInt64
    /// Number of digits, 0 (every identity) to ``maxDepth``.
    package private(set) var depth: Int

    /// The prefix of every identity.
    package static let all = IDPrefix(digits: 0, depth: 0)

    private init(digits: UInt64, depth: Int) {
        self.digits = digits
        self.depth = depth
    }

    /// Reads a prefix from lower-case hexadecimal digits.
    ///
    /// - Returns: nil if there are too many digits or any other characters.
    package init?(_ text: String) {
        var prefix = IDPrefix.all
        for byte in text.utf8 {
            let isUpperCase = (UInt8(ascii: "A")...UInt8(ascii: "F")).contains(byte)
            guard !isUpperCase, let digit = Hexadecimal.value(of: byte), prefix.depth < Self.maxDepth else {
                return nil
            }
            prefix = prefix.child(Int(digit))
        }
        self = prefix
    }

    /// The digits as text, as in messages.
    package var text: String {
        String(decoding: (0..<depth).map { Hexadecimal.digit(UInt8(digit($0))) }, as: UTF8.self)
    }

    func digit(_ index: Int) -> Int {
        Int(truncatingIfNeeded: digits >> UInt64(60 - 4 * index)) & 15
    }

    /// Returns this prefix with a hexadecimal digit (0 to 15) appended. Traps if it already has ``maxDepth`` digits.
    func child(_ digit: Int) -> IDPrefix {
        precondition(depth < Self.maxDepth)
        return IDPrefix(digits: digits | UInt64(digit) << UInt64(60 - 4 * depth), depth: depth + 1)
    }

    func matches(_ id: TransactionID) -> Bool {
        depth == 0 || (id.word0 ^ digits) >> UInt64(64 - 4 * depth) == 0
    }
}

extension Digest256 {
    /// Returns one of the first ``IDPrefix/maxDepth`` hexadecimal digits.
    func digit(_ index: Int) -> Int { Int(truncatingIfNeeded: word0 &>> UInt64(60 - 4 * index)) & 15 }

    /// The first 16 of the 32 bytes as a number.
    var leadingHalf: UInt128 { UInt128(word0) << 64 | UInt128(word1) }
}
