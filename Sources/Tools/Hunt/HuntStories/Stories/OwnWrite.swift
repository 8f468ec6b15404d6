/// The writes for which the hunt chooses the value. Each kind uses its own range above ``Story/maxValue``, so values
/// never collide.
package enum OwnWrite: Int, Sendable {
    case warmUp = 1
    case afterHealing, leaderSearch, survey
    /// These two ranges are much longer.
    case burst = 10
    case transaction = 100

    package func value(_ number: Int) -> String { "v\(self.number(number))" }

    /// Returns a key that only the write with this number has.
    package func key(_ number: Int) -> String { ClientRequest.key(self.number(number)) }

    private func number(_ place: Int) -> Int { rawValue * (Story.maxValue + 1) + place }
}
