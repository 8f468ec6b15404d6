import ClusterConfig
import Testing

import CommandKit
@testable import Copies

@Suite struct PortClaimTests {
    @Test func meshesShareNoPortThoughNothingListens() throws {
        var plan = ClusterPlan()
        plan.nodes = 20
        plan.worker.ports = ["client"]
        let claims = try (0..<40).map { _ in try PortClaim(for: plan) }
        var ports: [Int] = []
        for claim in claims {
            plan.basePort = claim.basePort
            ports += plan.nodeNames.flatMap { plan.node($0).listeningPorts }
        }
        #expect(Set(ports).count == ports.count)
    }
}
