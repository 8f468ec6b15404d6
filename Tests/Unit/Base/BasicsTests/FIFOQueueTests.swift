import Basics
import Testing

@Suite struct FIFOQueueTests {
    /// Takes all who wait.
    private func drain<Element>(_ line: inout FIFOQueue<Element>) -> [Element] {
        var taken: [Element] = []
        while let next = line.popFirst() { taken.append(next) }
        return taken
    }

    @Test func elementsLeaveInTheOrderOfTheirArrival() {
        var line = FIFOQueue<Int>()
        #expect(line.isEmpty && line.first == nil && line.last == nil && line.popFirst() == nil)
        for number in 1...3 { line.append(number) }
        #expect(!line.isEmpty && line.first == 1 && line.last == 3)
        #expect(line.popFirst() == 1)
        line.append(4)
        #expect(drain(&line) == [2, 3, 4] && line.isEmpty)
    }

    @Test func changesReachOnlyTheWaitingElements() {
        var line = FIFOQueue<Int>()
        line.modifyLast { $0 = 0 }
        for number in 1...4 { line.append(number) }
        _ = line.popFirst()
        line.modifyAll { $0 *= 10 }
        line.modifyLast { $0 += 1 }
        #expect(drain(&line) == [20, 30, 41])
        line.modifyAll { $0 = 0 }
        #expect(line.isEmpty)
    }

    /// A line under steady load is never empty.
    @Test func aLineThatNeverBecomesEmptyDoesNotGrow() throws {
        var line = FIFOQueue<Int>()
        for number in 0..<10 { line.append(number) }
        var most = 0
        for number in 10..<10_000 {
            line.append(number)
            #expect(line.popFirst() == number - 10)
            let places = Mirror(reflecting: line).children.compactMap { $0.value as? [Int?] }
            most = max(most, try #require(places.first).count)
        }
        #expect(most < 100)
        #expect(drain(&line) == Array(9_990..<10_000))
    }

    private final class Guest {}

    @Test func aRemovedElementIsReleasedAtOnce() {
        var line = FIFOQueue<Guest>()
        weak var first: Guest?
        do {
            let guest = Guest()
            first = guest
            line.append(guest)
        }
        line.append(Guest())
        #expect(first != nil)
        _ = line.popFirst()
        #expect(first == nil && !line.isEmpty)
    }
}
