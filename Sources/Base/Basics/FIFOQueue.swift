/// A first-in, first-out queue.
///
/// Removed elements are released at once. Their space is reclaimed once it is half of the storage, so a queue that
/// never becomes empty does not grow.
package struct FIFOQueue<Element> {
    private var places: [Element?] = []
    /// Number of removed elements at the front.
    private var leftCount = 0

    package init() {}

    /// Below this number, moving the remaining elements costs more than the reclaimed space is worth.
    private static var fewPlaces: Int { 32 }

    package var isEmpty: Bool { leftCount == places.count }

    package var first: Element? { isEmpty ? nil : places[leftCount] }

    package var last: Element? { isEmpty ? nil : places[places.count - 1] }

    package mutating func append(_ element: Element) {
        places.append(element)
    }

    package mutating func takeFirst() -> Element? {
        guard !isEmpty else { return nil }
        let element = places[leftCount].take()
        leftCount += 1
        if isEmpty {
            places = []
            leftCount = 0
        } else if leftCount >= Self.fewPlaces, leftCount * 2 >= places.count {
            places.removeFirst(leftCount)
            leftCount = 0
        }
        return element
    }

    package mutating func changeLast(_ body: (inout Element) -> Void) {
        if !isEmpty { change(places.count - 1, body) }
    }

    package mutating func changeAll(_ body: (inout Element) -> Void) {
        for place in leftCount..<places.count { change(place, body) }
    }

    /// Removes the element from the array while `body` changes it, so that the change does not copy the element's
    /// storage.
    private mutating func change(_ place: Int, _ body: (inout Element) -> Void) {
        guard var element = places[place].take() else { return }
        body(&element)
        places[place] = element
    }
}
