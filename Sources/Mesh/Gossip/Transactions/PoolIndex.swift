import Hashing

/// A transaction's identity: the SHA-256 of its canonical form.
package typealias TransactionID = Digest256

/// The location of a stored transaction's text in the pool file.
package struct TextLocation: Equatable, Sendable {
    /// Bytes from the start of the file.
    package var offset: Int64
    /// Length in bytes.
    package var count: Int32

    package init(offset: Int64, count: Int32) {
        self.offset = offset
        self.count = count
    }

    /// The location of a transaction that is in the batch and not yet in the file.
    static let pending = TextLocation(offset: -1, count: 0)

    /// Whether the text is in the file.
    package var isStored: Bool { offset >= 0 }
}

/// The identities of all transactions that a node has, in the order of their arrival, with summaries by which two nodes
/// compare their pools.
///
/// A hash table finds an identity. Identities are SHA-256 digests, which spread evenly, so their leading bits serve as
/// the hash. The table is therefore nearly sorted, and identities with a common prefix are close together. Every 64
/// slots share a summary (count and fingerprint) of the identities that belong there. Two nodes compare the summaries of
/// their whole pools to see whether these are equal, and then those of longer and longer prefixes.
///
/// The fingerprint of a set is the sum modulo 2^128 of the first halves of its identities. The sum does not depend on
/// the order and takes constant time to update. Unlike an exclusive or, it does not let an attacker find colliding sets
/// by solving linear equations.
package struct PoolIndex: Sendable {
    private struct Entry: Sendable {
        let id: TransactionID
        var location: TextLocation
    }

    /// Refers to an entry. Its leading bits tell most identities apart without a look at the entry.
    private struct Slot: Sendable {
        static let free = Slot(leadingBits: 0, number: 0)

        let leadingBits: UInt32
        /// The entry's position in ``PoolIndex/entries``, from 1; 0 if the slot is free.
        let number: UInt32

        var isFree: Bool { number == 0 }
        var index: Int { Int(number) - 1 }
    }

    private static let slotsPerGroup = 64

    private var entries = ChunkedList<Entry>()
    /// A power of two of slots, at most three quarters of them taken. The leading bits of an identity name the slot
    /// where it belongs. It is there or, if others came first, in the next free slot.
    private var slots = Array(repeating: Slot.free, count: slotsPerGroup)
    /// For every group of slots, the summary of the identities that belong there.
    private var groups = [PoolSummary.empty]
    /// The summary of the whole pool.
    package private(set) var summary = PoolSummary.empty

    package init() {}

    package var count: Int { entries.count }

    /// Adds an identity.
    ///
    /// - Returns: false if the index already had the identity.
    package mutating func insert(_ id: TransactionID, at location: TextLocation) -> Bool {
        if 4 * entries.count >= 3 * slots.count { grow() }
        let position = position(of: id)
        guard slots[position].isFree else { return false }
        entries.append(Entry(id: id, location: location))
        summary.add(id)
        slots[position] = Slot(leadingBits: id.leadingBits, number: UInt32(entries.count))
        groups[home(of: id) / Self.slotsPerGroup].add(id)
        return true
    }

    /// Tells the processor to fetch the slots and summaries of these identities into its cache. Call this before you insert
    /// or look up many identities, which is then faster.
    func prepare(for ids: some Sequence<TransactionID>) {
        slots.withUnsafeBufferPointer { slots in
            groups.withUnsafeBufferPointer { groups in
                guard let slots = slots.baseAddress, let groups = groups.baseAddress else { return }
                for id in ids {
                    let home = home(of: id)
                    prefetch(slots + home)
                    prefetch(groups + home / Self.slotsPerGroup)
                }
            }
        }
    }

    /// Records where the texts of the newest entries are stored, in order.
    package mutating func locateNewest(at locations: [TextLocation]) {
        let start = entries.count - locations.count
        for (index, location) in locations.enumerated() { entries[start + index].location = location }
    }

    /// Removes the newest entries, whose texts could not be stored.
    package mutating func removeNewest(_ count: Int) {
        for _ in 0..<count {
            let id = entries[entries.count - 1].id
            free(position(of: id))
            groups[home(of: id) / Self.slotsPerGroup].subtract(id)
            summary.subtract(id)
            entries.removeLast()
        }
    }

    /// Returns the location of a transaction; nil if it is not in the pool.
    package func location(of id: TransactionID) -> TextLocation? {
        let slot = slots[position(of: id)]
        return slot.isFree ? nil : entries[slot.index].location
    }

    /// Returns whether the pool has the transaction or is about to store it.
    package func contains(_ id: TransactionID) -> Bool {
        !slots[position(of: id)].isFree
    }

    /// Returns the summary of the identities that begin with `prefix`.
    package func summary(of prefix: IDPrefix) -> PoolSummary {
        if prefix.depth == 0 { return summary }
        var summary = PoolSummary.empty
        if prefix.isWhole(among: groups.count) {
            for group in groups[prefix.range(among: groups.count)] { summary.add(group) }
        } else {
            for id in ids(in: prefix, limit: .max) { summary.add(id) }
        }
        return summary
    }

    /// Returns at most `limit` identities that begin with `prefix`, in no particular order.
    package func ids(in prefix: IDPrefix, limit: Int) -> [TransactionID] {
        var result: [TransactionID] = []
        let homes = prefix.range(among: slots.count)
        for step in 0..<slots.count where result.count < limit {
            let slot = slots[(homes.lowerBound + step) & (slots.count - 1)]
            if slot.isFree {
                // Behind the range there are only entries that found no free slot in it.
                if step >= homes.count { break }
            } else if prefix.matches(entries[slot.index].id) {
                result.append(entries[slot.index].id)
            }
        }
        return result
    }

    // MARK: The table

    /// Returns the slot where an identity belongs.
    private func home(of id: TransactionID) -> Int {
        Int(truncatingIfNeeded: id.word0 >> UInt64(64 - slots.count.trailingZeroBitCount))
    }

    /// Returns the slot of an identity or, if the index does not have it, the free slot that it would get.
    private func position(of id: TransactionID) -> Int {
        var position = home(of: id)
        while !slots[position].isFree {
            let slot = slots[position]
            if slot.leadingBits == id.leadingBits, entries[slot.index].id == id { break }
            position = (position + 1) & (slots.count - 1)
        }
        return position
    }

    /// Puts a slot into the first free place from its home on. Its leading bits name that home without a look at the entry.
    private mutating func place(_ slot: Slot) {
        var position = Int(slot.leadingBits) >> (UInt32.bitWidth - slots.count.trailingZeroBitCount)
        while !slots[position].isFree { position = (position + 1) & (slots.count - 1) }
        slots[position] = slot
    }

    /// Frees a slot. The slots behind it are placed again, because a search would stop at the gap.
    private mutating func free(_ position: Int) {
        slots[position] = .free
        var next = (position + 1) & (slots.count - 1)
        while !slots[next].isFree {
            place(exchange(&slots[next], with: .free))
            next = (next + 1) & (slots.count - 1)
        }
    }

    /// Doubles the table. The old one is nearly sorted, so the new one fills from front to back, without cache misses.
    private mutating func grow() {
        let old = exchange(&slots, with: Array(repeating: .free, count: 2 * slots.count))
        for slot in old where !slot.isFree { place(slot) }
        groups = Array(repeating: .empty, count: slots.count / Self.slotsPerGroup)
        for index in 0..<entries.count {
            let id = entries[index].id
            groups[home(of: id) / Self.slotsPerGroup].add(id)
        }
    }
}

/// Describes a set of transactions in a few bytes. Equal summaries mean equal sets, except with a probability of
/// 2^-128.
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

    mutating func add(_ other: PoolSummary) {
        count += other.count
        fingerprint &+= other.fingerprint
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
        String(decoding: (0..<depth).map { Hexadecimal.digit(nibble($0)) }, as: UTF8.self)
    }

    private func nibble(_ index: Int) -> UInt8 {
        UInt8(truncatingIfNeeded: digits >> UInt64(60 - 4 * index)) & 15
    }

    /// Returns the prefix with one more digit, 0 to 15. The prefix must be shorter than ``maxDepth``.
    func child(_ digit: Int) -> IDPrefix {
        precondition(depth < Self.maxDepth)
        return IDPrefix(digits: digits | UInt64(digit) << UInt64(60 - 4 * depth), depth: depth + 1)
    }

    func matches(_ id: TransactionID) -> Bool {
        depth == 0 || (id.word0 ^ digits) >> UInt64(64 - 4 * depth) == 0
    }

    /// Returns whether the prefix stands for one or more whole parts, if all identities are divided into `count` equal
    /// parts by their leading bits. `count` is a power of two.
    func isWhole(among count: Int) -> Bool { count >> (4 * depth) > 0 }

    /// Returns the parts that have identities with this prefix.
    func range(among count: Int) -> Range<Int> {
        let start = Int(truncatingIfNeeded: digits >> UInt64(64 - count.trailingZeroBitCount))
        return start..<start + max(1, count >> (4 * depth))
    }
}

extension Digest256 {
    /// The first 4 of the 32 bytes as a number.
    fileprivate var leadingBits: UInt32 { UInt32(truncatingIfNeeded: word0 >> 32) }

    /// The first 16 of the 32 bytes as a number.
    var leadingHalf: UInt128 { UInt128(word0) << 64 | UInt128(word1) }
}
