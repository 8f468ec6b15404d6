import Supervision

/// The section `network`: what holds for each node, unless its ``NodeOverride`` says otherwise.
package struct NetworkPlan: Equatable, Sendable {
    /// The nodes get these in turn, by their numbers. A region that is listed twice gets twice as many.
    package var regions: [Region] = []
    package var uplinkBytesPerSecond: Int?
    package var downlinkBytesPerSecond: Int?
    package var jitter: Duration = .zero
    package var natTimeout = NetworkPlace().natTimeout

    package init() {}

    func place(of node: NodeName, _ override: NodeOverride) -> NetworkPlace {
        var place = NetworkPlace()
        place.isPublic = override.isPublic != false
        place.nat = override.nat
        place.natTimeout = natTimeout
        place.region = override.region ?? (regions.isEmpty ? nil : regions[(node.number - 1) % regions.count])
        place.uplinkBytesPerSecond = override.uplinkBytesPerSecond ?? uplinkBytesPerSecond
        place.downlinkBytesPerSecond = override.downlinkBytesPerSecond ?? downlinkBytesPerSecond
        place.jitter = jitter
        return place
    }
}

extension ClusterPlan {
    package var hasNAT: Bool { (overrides.values + roles.map(\.network)).contains { $0.nat != nil } }

    /// Whether any node, existing or not, has a NAT, a region, a limited line or jitter.
    package var hasNetwork: Bool {
        hasNAT || (overrides.values + allRoles.map(\.network)).contains { network.place(of: .first, $0).delaysMessages }
    }
}
