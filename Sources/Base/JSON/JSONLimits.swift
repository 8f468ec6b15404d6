/// Limits on a text. A text that exceeds one is refused.
package struct JSONLimits: Sendable, Equatable {
    /// The longest text, in bytes; at most 1 GiB, since the tape keeps 32-bit offsets.
    package let bytes: Int
    /// The deepest nesting of arrays and objects; at most 512, since the parser recurses.
    package let depth: Int
    /// The most tape entries: one for each value and one for each key.
    package let entries: Int
    /// Whether an object may have a key twice, as RFC 8259 allows. The last counts, and there is no canonical form.
    package let allowsDuplicateKeys: Bool

    /// The default limits: 1 MiB, 32 levels, 131,072 entries.
    package static let standard = JSONLimits()

    /// Traps for values outside the documented ranges.
    package init(bytes: Int = 1 << 20, depth: Int = 32, entries: Int = 1 << 17, allowsDuplicateKeys: Bool = false) {
        precondition((0...(1 << 30)).contains(bytes), "JSONLimits.bytes is 0 to 2^30")
        precondition((0...512).contains(depth), "JSONLimits.depth is 0 to 512")
        precondition((1...(1 << 31)).contains(entries), "JSONLimits.entries is 1 to 2^31")
        self.bytes = bytes
        self.depth = depth
        self.entries = entries
        self.allowsDuplicateKeys = allowsDuplicateKeys
    }
}
