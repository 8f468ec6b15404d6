import Basics
import Testing

@Suite struct SortingTests {
    @Test func equalKeysKeepTheirOrderInBothDirections() {
        let words = ["pear", "fig", "kiwi", "melon", "ash"]
        #expect(words.sorted(on: \.count) == ["fig", "ash", "pear", "kiwi", "melon"])
        #expect(words.sorted(on: \.count, by: >) == ["melon", "pear", "kiwi", "fig", "ash"])
    }

    @Test func eachKeyIsComputedOnce() {
        var asked: [Int] = []
        let sorted = [2, 3, 1].sorted(on: {
            asked.append($0)
            return -$0
        })
        #expect(sorted == [3, 2, 1])
        #expect(asked == [2, 3, 1])
    }
}
