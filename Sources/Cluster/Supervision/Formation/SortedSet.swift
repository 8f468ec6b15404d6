/// A set of a few elements in a sorted array, which takes a fraction of a hashed set's memory.
///
/// Lookup is a binary search; insertion and removal move the elements behind.
package struct SortedSet<Element: Comparable & Sendable>: Sendable {
    package private(set) var elements: [Element] = []

    package init() {}

    package init(_ elements: some Sequence<Element>) {
        for element in elements.sorted() where self.elements.last != element { self.elements.append(element) }
    }

    package func contains(_ element: Element) -> Bool {
        let place = place(of: element)
        return place < elements.count && elements[place] == element
    }

    package mutating func insert(_ element: Element) {
        let place = place(of: element)
        if place == elements.count || elements[place] != element { elements.insert(element, at: place) }
    }

    package mutating func remove(_ element: Element) {
        let place = place(of: element)
        if place < elements.count, elements[place] == element { elements.remove(at: place) }
    }

    package func union(_ other: SortedSet) -> SortedSet {
        var result = self
        for element in other.elements { result.insert(element) }
        return result
    }

    /// Returns the index of the element, or where it would be inserted.
    private func place(of element: Element) -> Int {
        var (low, high) = (0, elements.count)
        while low < high {
            let middle = low + (high - low) / 2
            if elements[middle] < element { low = middle + 1 } else { high = middle }
        }
        return low
    }
}
