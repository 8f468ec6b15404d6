/// Says which of a file's changed sectors a power cut keeps. In `011`, the first is lost, the next two stay, and then
/// the pattern begins again.
///
/// A disk writes each sector whole, but in any order until the next sync (Pillai and others, "All File Systems Are Not
/// Created Equal", 2014).
package struct SectorPattern: Hashable, Sendable {
    package static let expectation = "up to \(maxLength) digits such as 011, in which 1 keeps a sector and 0 loses it"
    private static let maxLength = 64

    package let text: String

    package init?(_ text: String) {
        guard (1...Self.maxLength).contains(text.utf8.count), text.utf8.allSatisfy("01".utf8.contains) else {
            return nil
        }
        self.text = text
    }

    package init(_ choices: [Bool]) {
        precondition((1...Self.maxLength).contains(choices.count), "a pattern has 1 to \(Self.maxLength) digits")
        text = choices.map { $0 ? "1" : "0" }.joined()
    }

    /// - Parameter place: the place among the changed sectors, from 0.
    package func keeps(_ place: Int) -> Bool { text.utf8.dropFirst(place % text.utf8.count).first == UInt8(ascii: "1") }
}
