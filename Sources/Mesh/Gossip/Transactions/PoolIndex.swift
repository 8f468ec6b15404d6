import Basics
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

    /// The offset after the text.
    package var end: Int64 { offset + Int64(count) }

    /// Whether the text is in the file.
    package var isStored: Bool { offset >= 0 }
}

/// The identities of all transactions that a node has. An entry's *position* is its place in the order of arrival, which
/// is also the order of the file.
///
/// A hash table finds an identity, and a ``RangeTree`` finds those with a common prefix. One table that is sorted by
/// the leading bits could do both. But identities that arrive in sorted order would pile up in one corner of it, and
/// inserting them would take quadratic time (rust-lang/rust#36481).
package struct PoolIndex: Sendable {
    package struct Entry: Sendable {
        package let id: TransactionID
        package var location: TextLocation
    }

    /// Refers to an entry. Its hash tells most identities apart without a look at the entry.
    private struct Slot: Sendable {
        static let free = Slot(hash: 0, number: 0)

        let hash: UInt32
        /// The entry's position plus 1; 0 if the slot is free.
        let number: UInt32

        var isFree: Bool { number == 0 }
        var position: Int { Int(number) - 1 }
    }

    private var entries = ChunkedList<Entry>()
    /// A power of two of slots, at most three quarters of them taken. The leading bits of an identity's hash name its
    /// home slot. The identity is there or, if others came first, in the next free slot.
    private var slots = Array(repeating: Slot.free, count: 64)
    private var ranges = RangeTree()
    /// The odd factor of multiply-shift hashing (Dietzfelbinger and others, 1997).
    private let hashFactor: UInt64

    /// - Parameter seed: chooses the hash function, so that nobody can prepare identities that collide.
    package init(seed: UInt64 = 0) {
        var random = SeededGenerator(seed: seed)
        hashFactor = random.next() | 1
    }

    package var count: Int { entries.count }

    /// The summary of the whole pool.
    package var summary: PoolSummary { ranges.summary }

    package subscript(position: Int) -> Entry { entries[position] }

    /// Adds an identity.
    ///
    /// - Returns: false if the index already had the identity.
    package mutating func insert(_ id: TransactionID, at location: TextLocation) -> Bool {
        if 4 * entries.count >= 3 * slots.count { grow() }
        let index = slotIndex(of: id)
        guard slots[index].isFree else { return false }
        entries.append(Entry(id: id, location: location))
        slots[index] = Slot(hash: hash(of: id), number: UInt32(entries.count))
        ranges.append(id, among: entries)
        return true
    }

    /// Tells the processor to fetch the slots of these identities into its cache. Call this before you look up many
    /// identities, which is then faster.
    func prepare(for ids: some Sequence<TransactionID>) {
        slots.withUnsafeBufferPointer { slots in
            guard let slots = slots.baseAddress else { return }
            for id in ids { prefetch(slots + home(of: hash(of: id))) }
        }
    }

    /// Like ``prepare(for:)``, for identities that you are about to insert.
    func prepareToInsert(_ ids: some Collection<TransactionID>) {
        prepare(for: ids)
        ranges.prepare(for: ids)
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
            free(slotIndex(of: id))
            ranges.removeNewest(id)
            entries.removeLast()
        }
    }

    /// Returns the position of a transaction; nil if it is not in the pool.
    func position(of id: TransactionID) -> Int? {
        let slot = slots[slotIndex(of: id)]
        return slot.isFree ? nil : slot.position
    }

    /// Returns the location of a transaction; nil if it is not in the pool.
    package func location(of id: TransactionID) -> TextLocation? {
        position(of: id).map { entries[$0].location }
    }

    /// Returns whether the pool has the transaction or is about to store it.
    package func contains(_ id: TransactionID) -> Bool { position(of: id) != nil }

    // MARK: Ranges

    /// Returns the summary of the identities that begin with `prefix`.
    package func summary(of prefix: IDPrefix) -> PoolSummary { ranges.summary(of: prefix, among: entries) }

    /// Returns the positions of the identities that begin with `prefix`, in no particular order.
    func positions(in prefix: IDPrefix) -> [Int] { ranges.positions(in: prefix, among: entries) }

    /// Returns the identities that begin with `prefix`, in no particular order.
    package func ids(in prefix: IDPrefix) -> [TransactionID] { positions(in: prefix).map { entries[$0].id } }

    // MARK: The table

    private func hash(of id: TransactionID) -> UInt32 {
        UInt32(truncatingIfNeeded: ((id.word0 ^ id.word3) &* hashFactor) >> 32)
    }

    private func home(of hash: UInt32) -> Int {
        Int(hash) &>> (UInt32.bitWidth - slots.count.trailingZeroBitCount)
    }

    /// Returns the slot of an identity or, if the index does not have it, the free slot that it would get.
    private func slotIndex(of id: TransactionID) -> Int {
        let hash = hash(of: id)
        var index = home(of: hash)
        while !slots[index].isFree {
            let slot = slots[index]
            if slot.hash == hash, entries[slot.position].id == id { break }
            index = (index + 1) & (slots.count - 1)
        }
        return index
    }

    /// Puts a slot into the first free place from its home on.
    private mutating func place(_ slot: Slot) {
        var index = home(of: slot.hash)
        while !slots[index].isFree { index = (index + 1) & (slots.count - 1) }
        slots[index] = slot
    }

    /// Frees a slot. The slots behind it are placed again, because a search would stop at the gap.
    private mutating func free(_ index: Int) {
        slots[index] = .free
        var next = (index + 1) & (slots.count - 1)
        while !slots[next].isFree {
            place(exchange(&slots[next], with: .free))
            next = (next + 1) & (slots.count - 1)
        }
    }

    /// Doubles the table. The old one is nearly sorted by hash, so the new one fills from front to back, without cache
    /// misses.
    private mutating func grow() {
        let old = exchange(&slots, with: Array(repeating: .free, count: 2 * slots.count))
        for slot in old where !slot.isFree { place(slot) }
    }
}
