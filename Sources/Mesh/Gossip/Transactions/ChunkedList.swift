import Hashing

/// A long list that grows without moving its elements. An array would copy them all each time it is full, and touch
/// twice the memory.
struct ChunkedList<Element: Sendable>: Sendable {
    private static var chunkCount: Int { 1024 }

    /// All but the last one are full.
    private var chunks: [[Element]] = []
    private(set) var count = 0

    subscript(index: Int) -> Element {
        get { chunks[index / Self.chunkCount][index % Self.chunkCount] }
        _modify { yield &chunks[index / Self.chunkCount][index % Self.chunkCount] }
    }

    /// Tells the processor to fetch an element into its cache.
    func prepare(_ index: Int) {
        chunks[index / Self.chunkCount].withUnsafeBufferPointer { chunk in
            if let start = chunk.baseAddress { prefetch(start + index % Self.chunkCount) }
        }
    }

    mutating func append(_ element: Element) {
        if count % Self.chunkCount == 0 {
            chunks.append([])
            chunks[chunks.count - 1].reserveCapacity(Self.chunkCount)
        }
        chunks[chunks.count - 1].append(element)
        count += 1
    }

    mutating func removeLast() {
        chunks[chunks.count - 1].removeLast()
        count -= 1
        if count % Self.chunkCount == 0 { chunks.removeLast() }
    }
}
