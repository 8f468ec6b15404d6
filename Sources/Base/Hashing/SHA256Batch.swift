import CIntrinsics

/// Computes the SHA-256 of several messages together, which is faster than one after the other.
/// Reuse a batch, because it keeps its memory.
package struct SHA256Batch: Sendable {
    /// The messages, each padded to whole blocks (FIPS 180-4, section 5.1.1).
    private var blocks: [UInt8] = []
    /// For each message, the number of blocks up to its end.
    private var ends: [UInt32] = []
    /// Changed by tests only.
    var usesInstructions = SHA256.hasInstructions

    private static let blockByteCount = 64

    package init() {}

    /// Adds the message that `body` appends to the bytes it is given. If it throws, nothing is added.
    package mutating func append<Failure>(_ body: (inout [UInt8]) throws(Failure) -> Void) throws(Failure) {
        let start = blocks.count
        do throws(Failure) {
            try body(&blocks)
        } catch {
            blocks.removeSubrange(start...)
            throw error
        }
        finishMessage(after: blocks.count - start, withByteCount: 0) { _ in }
    }

    /// Adds a message whose length is known. `write` has to fill exactly so many bytes.
    package mutating func append(byteCount: Int, _ write: (UnsafeMutableRawPointer) -> Void) {
        finishMessage(after: 0, withByteCount: byteCount, write)
    }

    /// Appends the last bytes of a message, and its padding.
    private mutating func finishMessage(
        after written: Int,
        withByteCount count: Int,
        _ write: (UnsafeMutableRawPointer) -> Void
    ) {
        let lengthByteCount = MemoryLayout<UInt64>.size
        let zeros = -(written + count + 1 + lengthByteCount) & (Self.blockByteCount - 1)
        blocks.append(addingCapacity: count + 1 + zeros + lengthByteCount) { span in
            span.withUnsafeMutableBufferPointer { space, initializedCount in
                guard let start = UnsafeMutableRawPointer(space.baseAddress) else { return }
                write(start)
                space[count] = 0x80
                (start + count + 1).initializeMemory(as: UInt8.self, repeating: 0, count: zeros)
                start.storeBytes(
                    of: UInt64(8 * (written + count)).bigEndian,
                    toByteOffset: count + 1 + zeros,
                    as: UInt64.self
                )
                initializedCount = space.count
            }
        }
        ends.append(UInt32(blocks.count / Self.blockByteCount))
    }

    /// Removes the message that was added last.
    package mutating func removeLast() {
        ends.removeLast()
        blocks.removeSubrange(Int(ends.last ?? 0) * Self.blockByteCount..<blocks.count)
    }

    /// Returns the digests of all messages in order, and empties the batch.
    package mutating func takeDigests() -> [Digest256] {
        defer {
            let isLarge = blocks.capacity > Self.keptBytes
            blocks.removeAll(keepingCapacity: !isLarge)
            ends.removeAll(keepingCapacity: !isLarge)
        }
        return withUnsafeTemporaryAllocation(of: UInt32.self, capacity: 8 * ends.count) { words in
            guard let states = words.baseAddress else { return [] }
            sha256_hash_messages(blocks, ends, ends.count, states, usesInstructions)
            return ends.indices.map { index in
                let word = { UInt64(words[8 * index + $0]) << 32 | UInt64(words[8 * index + $0 + 1]) }
                return Digest256(word(0), word(2), word(4), word(6))
            }
        }
    }

    private static let keptBytes = 1 << 20
}
