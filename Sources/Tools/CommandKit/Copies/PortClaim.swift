import ClusterConfig
import Glibc
import Posix

/// Ports for a temporary mesh, which no other such mesh takes while this object lives.
///
/// A port looks free whenever its node is down. So each block of ports has a name among the abstract Unix sockets, which
/// belong to a network namespace as ports do, and which the kernel releases when the process exits.
package final class PortClaim {
    /// The ports to choose from. They lie below the system's ephemeral ports.
    private static let ports = 20_000..<32_000
    private static let portsPerBlock = 16
    private static let maxAttempts = 200

    package private(set) var basePort = 0
    private var sockets: [Int32] = []

    /// Finds a base port with which all ports of the plan's nodes are free.
    package init(for plan: ClusterPlan) throws(Failure) {
        let nodes = (1...plan.nodes).map(plan.node)
        let offsets = nodes.flatMap { [$0.port] + $0.namedPorts.map(\.port) }.map { $0 - plan.basePort }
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
                return true
            } catch {
                return error.code != EADDRINUSE
            }
        }
    }
}

extension StreamSocket {
    /// Returns a socket that holds the name, and accepts nothing; nil if another socket holds it.
    fileprivate static func claim(abstractName name: String) throws(SystemCallError) -> FileDescriptor? {
        let number = socket(AF_UNIX, Int32(SOCK_STREAM.rawValue | SOCK_CLOEXEC.rawValue), 0)
        guard number >= 0 else { throw SystemCallError("socket", name) }
        let socket = FileDescriptor(owning: number)
        var address = sockaddr_un()
        address.sun_family = sa_family_t(AF_UNIX)
        withUnsafeMutableBytes(of: &address.sun_path) { $0.copyBytes(from: "\0\(name)".utf8) }
        let result = withUnsafeBytes(of: &address) {
            Glibc.bind(number, $0.assumingMemoryBound(to: sockaddr.self).baseAddress, socklen_t($0.count))
        }
        if result == 0 { return socket }
        guard errno == EADDRINUSE else { throw SystemCallError("bind", name) }
        return nil
    }
}
