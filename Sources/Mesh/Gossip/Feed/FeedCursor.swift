import Basics
import Hashing

/// A place in one node's feed, which is the sequence of its transactions in the order of its pool file.
///
/// A position alone would not do. After an edit or a power cut, or on another node, other transactions may stand before
/// the same position, and a reader would skip them without knowing. So a cursor also identifies its node and the
/// transactions before it. It depends on nothing else, and is therefore still valid after a restart.
package struct FeedCursor: Equatable, Sendable, CustomStringConvertible {
    /// A hash of the node's name.
    private let nodeHash: UInt32
    /// The number of transactions before the cursor.
    package private(set) var position = 0
    /// A hash of the identities of those transactions, in their order.
    private var checksum: UInt64 = 0

    /// An odd number whose bits look random: 2^64 divided by the golden ratio.
    private static let checksumFactor: UInt64 = 0x9E37_79B9_7F4A_7C15
    private static let digitsPerWord = 16
    /// The length of every cursor's text: two words, with a hyphen between them.
    static let textBytes = 2 * digitsPerWord + 1

    /// Creates the cursor before the first transaction of a node.
    package init(startOf node: String) {
        nodeHash = UInt32(truncatingIfNeeded: node.fingerprint)
    }

    /// Reads the text of a cursor; nil if it is not one.
    package init?(_ text: String) {
        let words = text.split(separator: "-", omittingEmptySubsequences: false)
        guard words.count == 2, words.allSatisfy({ $0.utf8.count == Self.digitsPerWord }),
            let place = UInt64(words[0], radix: 16), let checksum = UInt64(words[1], radix: 16)
        else { return nil }
        nodeHash = UInt32(place >> 32)
        position = Int(place & 0xFFFF_FFFF)
        self.checksum = checksum
    }

    /// Returns whether the cursor comes from the node of this name.
    package func isFrom(_ node: String) -> Bool { nodeHash == FeedCursor(startOf: node).nodeHash }

    /// Moves the cursor past the next transaction.
    package mutating func advance(over id: TransactionID) {
        position += 1
        checksum = (checksum &+ id.word0) &* Self.checksumFactor
    }

    /// Writes the text of the cursor. It needs no escapes in JSON, in a URL or in a header field.
    func write(to text: UnsafeMutableRawBufferPointer, at offset: Int) {
        Hexadecimal.write(word: UInt64(nodeHash) << 32 | UInt64(position), to: text, at: offset)
        text[offset + Self.digitsPerWord] = UInt8(ascii: "-")
        Hexadecimal.write(word: checksum, to: text, at: offset + Self.digitsPerWord + 1)
    }

    package var description: String {
        var text = [UInt8](repeating: 0, count: Self.textBytes)
        text.withUnsafeMutableBytes { write(to: $0, at: 0) }
        return String(decoding: text, as: UTF8.self)
    }
}
