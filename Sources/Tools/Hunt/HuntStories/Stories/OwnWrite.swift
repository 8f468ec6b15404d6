/// The writes that a life makes besides those of its story. Each kind has a range of values above
/// ``Story/maxValue``, so that no two writes have the same value.
package enum OwnWrite: Int, Sendable {
    case warmUp = 1
    case afterHealing, leaderSearch, survey

    package func value(_ number: Int) -> String { "v\(rawValue * (Story.maxValue + 1) + number)" }
}
