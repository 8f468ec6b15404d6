import ClusterConfig
import CommandKit
import Posix
import Supervision
import WireCalls

/// Ports for a temporary mesh, which no other such mesh takes while this object lives.
package final class PortClaim {
    package private(set) var basePort = 0
    private var blocks: [PortBlock] = []

    /// Finds a base port that is free, as are all ports of the plan's nodes with it.
    ///
    /// - Parameter spare: for how many further nodes there have to be ports.
    package convenience init(for plan: ClusterPlan, spare: Int = 0) throws(Failure) {
        let ports = NodeName.upTo(plan.nodes + spare).flatMap { name in
            // An added node may have any role.
            plan.allRoles.map { plan.node(name, as: $0.name.map { NodeRole($0, index: 1) }) }
                .flatMap { [$0.port] + $0.namedPorts.map(\.port) }
        }
        try self.init(offsets: [0] + ports.map { $0 - plan.basePort })
    }

    /// Finds a base port from which the ports at these distances are free.
    init(offsets: [Int]) throws(Failure) {
        let room = max(NamedPort.distance, PortBlock.range.count - (offsets.max() ?? 0))
        for _ in 0..<PortBlock.maxAttempts {
            basePort = PortBlock.range.lowerBound + Int.random(in: 0..<room)
            if try reporting(claim(offsets.map { basePort + $0 })) { return }
            blocks = []
        }
        throw Failure(
            .failed,
            "found no free ports from \(PortBlock.range.lowerBound) to \(PortBlock.range.upperBound)"
        )
    }

    private func claim(_ ports: [Int]) throws(SystemCallError) -> Bool {
        for number in Set(ports.map { $0 / PortBlock.size }) {
            guard let block = try PortBlock(number: number) else { return false }
            blocks.append(block)
        }
        return ports.allSatisfy { UInt16(exactly: $0).map(PortBlock.isFree) ?? false }
    }
}
