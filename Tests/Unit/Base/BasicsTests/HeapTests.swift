import Basics
import Testing

@Suite struct HeapTests {
    private func drain(_ heap: inout Heap<Int>) -> [Int] {
        var elements: [Int] = []
        while let element = heap.popFirst() { elements.append(element) }
        return elements
    }

    @Test(arguments: [0, 1, 2, 5, 6, 21, 22, 1_000]) func elementsComeOutSorted(count: Int) {
        var random = SeededGenerator(seed: UInt64(count))
        let elements = (0..<count).map { _ in Int.random(in: 0..<50, using: &random) }
        var heap = Heap<Int>()
        for element in elements { heap.insert(element) }
        #expect(heap.count == count)
        #expect(heap.first == elements.min())
        #expect(drain(&heap) == elements.sorted())
    }

    @Test(arguments: 1...5 as ClosedRange<UInt64>) func reportedPositionsLeadToTheirElements(seed: UInt64) throws {
        var random = SeededGenerator(seed: seed)
        var heap = Heap<Int>()
        var positions: [Int: Int] = [:]
        var present: [Int] = []
        for element in (0..<600).shuffled(using: &random) {
            heap.insert(element) { positions[$0] = $1 }
            present.append(element)
            guard Int.random(in: 0..<3, using: &random) == 0 else { continue }
            let chosen = present.remove(at: Int.random(in: present.indices, using: &random))
            let removed = heap.remove(at: try #require(positions[chosen])) { positions[$0] = $1 }
            #expect(removed == chosen)
        }
        #expect(drain(&heap) == present.sorted())
    }

    @Test func theRestStaysSortedAfterRemovingMany() {
        var random = SeededGenerator(seed: 1)
        var heap = Heap<Int>()
        for element in (0..<200).shuffled(using: &random) { heap.insert(element) }
        heap.removeAll { !$0.isMultiple(of: 3) }
        #expect(drain(&heap) == Array(stride(from: 0, to: 200, by: 3)))
    }
}
