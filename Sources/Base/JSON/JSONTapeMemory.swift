/// The memory of a tape: its text, followed by ``JSONParser/padding``, and the entries.
///
/// Copies of a tape share it. A tape that parses again while others use its memory gets a new one, so memory that is
/// shared never changes.
final class JSONTapeMemory: @unchecked Sendable {
    private(set) var text = UnsafeMutableBufferPointer<UInt8>(start: nil, count: 0)
    private var textCapacity = 0
    var entries = JSONEntries()

    deinit {
        text.baseAddress?.deallocate()
        entries.deallocate()
    }

    /// Replaces the text with a copy of another one, and removes the entries.
    func take(_ source: UnsafeRawBufferPointer) {
        let count = source.count + JSONParser.padding
        if count > textCapacity {
            text.baseAddress?.deallocate()
            textCapacity = max(count, 2 * textCapacity)
            text = UnsafeMutableBufferPointer(start: .allocate(capacity: textCapacity), count: count)
        } else {
            text = UnsafeMutableBufferPointer(start: text.baseAddress, count: count)
        }
        let copy = UnsafeMutableRawBufferPointer(text)
        copy.copyMemory(from: source)
        copy.storeBytes(of: 0, toByteOffset: source.count, as: UInt64.self)
        entries.removeAll()
    }
}

/// A growing list of entries. Its owner deallocates it. With arrays, which check bounds and uniqueness, a node needs
/// about 3,000 more instructions for a transaction.
///
/// It does not check indices. The parser links the entries so that every index in an entry is in the list.
struct JSONEntries {
    private var start: UnsafeMutablePointer<JSONEntry>?
    private var capacity = 0
    private(set) var count = 0

    private static let firstCapacity = 16

    subscript(index: Int) -> JSONEntry {
        get { start.unsafelyUnwrapped[index] }
        set { start.unsafelyUnwrapped[index] = newValue }
    }

    mutating func append(_ entry: JSONEntry) {
        if count == capacity { grow() }
        (start.unsafelyUnwrapped + count).initialize(to: entry)
        count += 1
    }

    mutating func removeAll() {
        count = 0
    }

    func deallocate() {
        start?.deallocate()
    }

    @inline(never)
    private mutating func grow() {
        let larger = max(Self.firstCapacity, 2 * capacity)
        let place = UnsafeMutablePointer<JSONEntry>.allocate(capacity: larger)
        if let start { place.moveInitialize(from: start, count: count) }
        start?.deallocate()
        start = place
        capacity = larger
    }
}
