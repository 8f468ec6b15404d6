/// Networks that a link can imitate.
package enum TypicalNetwork: String, CaseIterable, Sendable {
    case wifi
    case fourG = "4g"
    case transatlantic
    case satellite

    /// What happens to messages in one direction: half of a usual round trip, and the rate at which users send.
    ///
    /// No message is lost. These networks lose packets, but TCP repeats them.
    package var impairment: LinkImpairment {
        switch self {
        // 40 Mbit/s.
        case .wifi: LinkImpairment(delayMilliseconds: 2, bytesPerSecond: 5_000_000)
        // LTE with 12 Mbit/s.
        case .fourG: LinkImpairment(delayMilliseconds: 35, bytesPerSecond: 1_500_000)
        // From London to New York, with 100 Mbit/s.
        case .transatlantic: LinkImpairment(delayMilliseconds: 40, bytesPerSecond: 12_500_000)
        // A geostationary one with 3 Mbit/s. The signal alone takes 240 to 280 ms (RFC 2488, section 2).
        case .satellite: LinkImpairment(delayMilliseconds: 300, bytesPerSecond: 375_000)
        }
    }
}
