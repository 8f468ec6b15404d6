/// Sorts the keys of an object as the canonical form has them: by UTF-16 code units (RFC 8785 section 3.2.3).
///
/// Sorting also reveals duplicate keys, so the parser sorts once for both purposes.
struct KeyOrder {
    /// A copy of the parser's list, which refers to the same memory.
    private var entries: JSONEntries
    private let text: UnsafeBufferPointer<UInt8>
    private let object: Int
    /// The next key in the order of the text.
    private var position: Int

    /// Sorts the keys of an object, and refuses duplicates.
    static func sort(
        _ count: Int,
        keysOf object: Int,
        in entries: JSONEntries,
        _ text: UnsafeBufferPointer<UInt8>
    ) throws(JSONError) {
        var order = KeyOrder(entries: entries, text: text, object: object, position: object + 1)
        if order.sortByBeginnings(count) { return }
        order.entries[object].nextKey = try order.takeSorted(count)
    }

    /// Sorts a few keys by their first seven bytes, which decide in nearly every object.
    ///
    /// - Returns: false if they do not decide here.
    private mutating func sortByBeginnings(_ count: Int) -> Bool {
        let maxKeys = 16
        guard count <= maxKeys else { return false }
        return withUnsafeTemporaryAllocation(of: UInt64.self, capacity: maxKeys) { sorted in
            var index = object + 1
            for number in 0..<count {
                let key = entries[index]
                guard key.isCanonical, index - object <= 0xFF else { return false }
                // The lowest byte says which key it is.
                let beginning = key.beginning(in: text) | UInt64(index - object)
                var place = number
                while place > 0, sorted[place - 1] > beginning {
                    sorted[place] = sorted[place - 1]
                    place -= 1
                }
                sorted[place] = beginning
                index = Int(entries[index + 1].next)
            }
            var (last, previous) = (object, UInt64.max)
            for number in 0..<count {
                let beginning = sorted[number]
                // Equal beginnings do not decide, and bytes outside ASCII sort differently in UTF-16.
                guard beginning ^ previous > 0xFF, beginning & 0x8080_8080_8080_8000 == 0 else { return false }
                let key = object + Int(beginning & 0xFF)
                entries[last].nextKey = UInt32(truncatingIfNeeded: key)
                (last, previous) = (key, beginning)
            }
            return true
        }
    }

    /// Returns the first of the next keys, and links the others behind it. Merges lists that run through the entries
    /// themselves, and so needs no other memory.
    private mutating func takeSorted(_ count: Int) throws(JSONError) -> UInt32 {
        guard count > 1 else {
            let key = position
            position = Int(entries[key + 1].next)
            entries[key].nextKey = 0
            return UInt32(truncatingIfNeeded: key)
        }
        let left = try takeSorted(count / 2)
        return try merge(left, takeSorted(count - count / 2))
    }

    private mutating func merge(_ left: UInt32, _ right: UInt32) throws(JSONError) -> UInt32 {
        var (left, right) = (left, right)
        // The object's entry holds the beginning of the merged list.
        var last = object
        while left != 0, right != 0 {
            let (leftKey, rightKey) = (entries[Int(left)], entries[Int(right)])
            let order = StringText(leftKey, in: text).compare(with: StringText(rightKey, in: text))
            if order < 0 {
                entries[last].nextKey = left
                last = Int(left)
                left = leftKey.nextKey
            } else if order > 0 {
                entries[last].nextKey = right
                last = Int(right)
                right = rightKey.nextKey
            } else {
                throw .duplicateKey(StringText(rightKey, in: text).decoded, offset: rightKey.range.lowerBound)
            }
        }
        entries[last].nextKey = left == 0 ? right : left
        return entries[object].nextKey
    }
}

extension JSONEntry {
    /// The first seven bytes of a string without escapes, the first one highest, with zeros behind a shorter one.
    @inline(__always)
    fileprivate func beginning(in text: UnsafeBufferPointer<UInt8>) -> UInt64 {
        // Reading a whole word is safe, because padding follows the text: see `JSONParser.padding`.
        let word = UnsafeRawBufferPointer(text).loadUnaligned(fromByteOffset: Int(start) + 1, as: UInt64.self)
        return UInt64(bigEndian: word) & ~(UInt64.max &>> UInt64(truncatingIfNeeded: 8 * min(innerCount, 7)))
    }
}
