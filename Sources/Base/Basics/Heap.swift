/// A priority queue that returns its least element first. Equal elements come in any order.
///
/// The heap has degree four: the children of a 16-byte element share a cache line, and a million elements are only ten
/// levels deep. Inserting and removing are O(log n).
///
/// A caller that removes elements from the middle has to know their positions. It passes `moved`, which receives each
/// element that gets a new position. Everything is inlinable, so that the hot paths of other modules get specialised code.
@usableFromInline
package struct Heap<Element: Comparable> {
    /// No element is less than its parent. The children of position p are at 4p + 1 to 4p + 4.
    @usableFromInline var elements: [Element] = []

    @inlinable static var degree: Int { 4 }

    @inlinable package init() {}

    @inlinable package var count: Int { elements.count }

    /// The least element, which is at position 0.
    @inlinable package var first: Element? { elements.first }

    @inlinable package mutating func insert(_ element: Element, moved: (Element, Int) -> Void = { _, _ in }) {
        elements.append(element)
        siftUp(element, from: elements.count - 1, moved)
    }

    /// Removes and returns the least element.
    @discardableResult
    @inlinable package mutating func popFirst() -> Element? {
        elements.isEmpty ? nil : remove(at: 0) { _, _ in }
    }

    /// Removes and returns the element at a position that `moved` has reported.
    @inlinable package mutating func remove(at position: Int, moved: (Element, Int) -> Void) -> Element {
        let removed = elements[position]
        let last = elements.removeLast()
        if position == elements.count { return removed }
        if position > 0, last < elements[(position - 1) / Self.degree] {
            siftUp(last, from: position, moved)
        } else {
            siftDown(last, from: position, moved)
        }
        return removed
    }

    /// Removes the matching elements, without reporting the new positions of the others.
    @inlinable package mutating func removeAll(where shouldRemove: (Element) -> Bool) {
        let kept = elements.filter { !shouldRemove($0) }
        elements = []
        for element in kept { insert(element) }
    }

    /// Fills the gap at `start` with greater ancestors, and puts the element into the gap that remains.
    @inlinable @inline(__always)
    mutating func siftUp(_ element: Element, from start: Int, _ moved: (Element, Int) -> Void) {
        var position = start
        while position > 0 {
            let parent = (position - 1) / Self.degree
            guard element < elements[parent] else { break }
            put(elements[parent], at: position, moved)
            position = parent
        }
        put(element, at: position, moved)
    }

    /// Fills the gap at `start` with lesser descendants, and puts the element into the gap that remains.
    @inlinable @inline(__always)
    mutating func siftDown(_ element: Element, from start: Int, _ moved: (Element, Int) -> Void) {
        var position = start
        while true {
            let firstChild = position * Self.degree + 1
            guard firstChild < elements.count else { break }
            var least = firstChild
            for child in firstChild + 1..<min(firstChild + Self.degree, elements.count)
            where elements[child] < elements[least] {
                least = child
            }
            guard elements[least] < element else { break }
            put(elements[least], at: position, moved)
            position = least
        }
        put(element, at: position, moved)
    }

    @inlinable @inline(__always)
    mutating func put(_ element: Element, at position: Int, _ moved: (Element, Int) -> Void) {
        elements[position] = element
        moved(element, position)
    }
}

extension Heap: Sendable where Element: Sendable {}
