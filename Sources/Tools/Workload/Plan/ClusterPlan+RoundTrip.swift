import ClusterConfig
import Supervision
import WireModel

extension ClusterPlan {
    /// Estimates the slowest round trip, for a node that sends a packet to each of the others at once.
    package func slowestRoundTrip(among names: [NodeName]) -> Duration {
        let packetBytes = 1_500
        let places = names.map { node($0).place }
        let regions = Set(places.compactMap(\.region))
        let distance = regions.flatMap { regions.map($0.roundTrip) }.max() ?? .zero
        let rates = places.compactMap(\.uplinkBytesPerSecond) + places.compactMap(\.downlinkBytesPerSecond)
        let queue = rates.min().map {
            Duration.seconds(packetBytes * (names.count - 1)) / $0
        }
        return distance + network.jitter * 2 + (queue ?? .zero)
    }
}
