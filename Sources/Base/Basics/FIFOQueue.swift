/// A first-in, first-out queue.
///
/// Removed elements are released at once. Their space is reclaimed once it is half of the storage, so a queue that
/// never becomes empty does not grow.
package struct FIFOQueue<Element> {
    private var storage: [Element?] = []
    /// The index of the first element, which is also the number of removed ones before it.
    private var head = 0

    package init() {}

    /// Below this number of removed elements, moving the others costs more than the reclaimed space is worth.
    private static var minCountToCompact: Int { 32 }

    package var isEmpty: Bool { head == storage.count }

    package var first: Element? { isEmpty ? nil : storage[head] }

    package var last: Element? { isEmpty ? nil : storage[storage.count - 1] }

    package mutating func append(_ element: Element) {
        storage.append(element)
    }

    package mutating func popFirst() -> Element? {
        guard !isEmpty else { return nil }
        let element = storage[head].take()
        head += 1
        if isEmpty {
            storage = []
            head = 0
        } else if head >= Self.minCountToCompact, head * 2 >= storage.count {
            storage.removeFirst(head)
            head = 0
        }
        return element
    }

    package mutating func modifyLast(_ body: (inout Element) -> Void) {
        if !isEmpty { modify(storage.count - 1, body) }
    }

    package mutating func modifyAll(_ body: (inout Element) -> Void) {
        for index in head..<storage.count { modify(index, body) }
    }

    /// Removes the element from the array while `body` changes it, so that the change does not copy the element's
    /// storage.
    private mutating func modify(_ index: Int, _ body: (inout Element) -> Void) {
        guard var element = storage[index].take() else { return }
        body(&element)
        storage[index] = element
    }
}

extension FIFOQueue: Sendable where Element: Sendable {}
