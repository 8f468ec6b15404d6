/// The writes whose values a story does not name. Each kind has a range of values above ``Story/maxValue``, so that no two
/// writes have the same value.
package enum OwnWrite: Int, Sendable {
    case warmUp = 1
    case afterHealing, leaderSearch, survey
    /// The last range, which has no end.
    case burst = 10

    package func value(_ number: Int) -> String { "v\(self.number(number))" }

    /// Returns a key that only the write with this number has.
    package func key(_ number: Int) -> String { ClientRequest.key(self.number(number)) }

    private func number(_ place: Int) -> Int { rawValue * (Story.maxValue + 1) + place }
}
