import ClusterConfig
import Glibc
import Posix

/// Ports for a temporary mesh, which no other such mesh takes while this object lives.
///
/// A port looks free whenever its node is down. So each block of ports has a name among the abstract Unix sockets.
package final class PortClaim {
    /// The ports to choose from. They lie below the system's ephemeral ports.
    private static let ports = 20_000..<32_000
    private static let portsPerBlock = 16
    private static let maxAttempts = 200

    package private(set) var basePort = 0
    private var sockets: [Int32] = []

    /// Finds a base port with which all ports of the plan's nodes are free.
    package convenience init(for plan: ClusterPlan) throws(Failure) {
        let ports = (1...plan.nodes).map(plan.node).flatMap { [$0.port] + $0.namedPorts.map(\.port) }
        try self.init(offsets: ports.map { $0 - plan.basePort })
    }

    /// Finds a base port from which the ports at these distances are free.
    init(offsets: [Int]) throws(Failure) {
        let room = max(NamedPort.distance, Self.ports.count - (offsets.max() ?? 0))
        for _ in 0..<Self.maxAttempts {
            basePort = Self.ports.lowerBound + Int.random(in: 0..<room)
            if try reporting(claim(offsets.map { basePort + $0 })) { return }
            release()
        }
        throw Failure(.failed, "found no free ports from \(Self.ports.lowerBound) to \(Self.ports.upperBound)")
    }

    deinit { release() }

    private func release() {
        while let socket = sockets.popLast() { close(socket) }
    }

    private func claim(_ ports: [Int]) throws(SystemCallError) -> Bool {
        for block in Set(ports.map { $0 / Self.portsPerBlock }) {
            guard let socket = try StreamSocket.claim(abstractName: "supervisor-ports-\(block)") else { return false }
            sockets.append(socket.take())
        }
        return ports.allSatisfy { UInt16(exactly: $0).map(Self.isFree) ?? false }
    }

    private static func isFree(_ port: UInt16) -> Bool {
        SocketAddress.loopbacks(port: port).allSatisfy { address in
            do throws(SystemCallError) {
                _ = try StreamSocket.listen(on: address, backlog: 1)
                try Datagram.socket(for: address).bind(to: address)
                return true
            } catch {
                return !error.isAddressInUse
            }
        }
    }
}
