import Supervision

extension Region {
    /// Round trips in milliseconds. Rows and columns have the order of the cases.
    ///
    /// Adapted from Microsoft's "Azure network round-trip latency statistics" (CC BY 4.0), which gives the medians of the
    /// 30 days up to 2 July 2026: https://learn.microsoft.com/azure/networking/azure-network-latency. Each figure here is
    /// the mean of both directions, rounded up. The source has none within a region, so the 2 ms are our own choice.
    private static let roundTrips = [
        [2],  // Germany West Central
        [95, 2],  // East US
        [168, 236, 2],  // Southeast Asia
        [153, 74, 173, 2],  // West US
        [198, 121, 338, 173, 2],  // Brazil South
        [235, 172, 73, 109, 265, 2],  // Japan East
        [267, 201, 96, 146, 298, 104, 2],  // Australia East
        [165, 220, 181, 275, 322, 248, 272, 2],  // South Africa North
    ]

    private var row: Int { Self.allCases.prefix { $0 != self }.count }

    package func roundTrip(to other: Region) -> Duration {
        .milliseconds(Self.roundTrips[max(row, other.row)][min(row, other.row)])
    }
}

extension NetworkPlace {
    /// Returns zero unless both places have a region.
    package func roundTrip(to other: NetworkPlace) -> Duration {
        region.flatMap { other.region?.roundTrip(to: $0) } ?? .zero
    }
}
