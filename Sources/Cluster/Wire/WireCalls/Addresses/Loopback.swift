import ClusterConfig
import Posix

/// How the programs of a cluster see the loopback.
///
/// A socket has up to three addresses:
///
/// | address | is | a node that binds 0.0.0.0:80 with `hosts: separate` |
/// |---|---|---|
/// | asked | what the program gives to `bind` | 0.0.0.0:80 |
/// | published | what other nodes dial | 127.77.4.1:80 |
/// | actual | where the kernel has the socket | 127.77.4.1:61080, for a user who may not have port 80 |
///
/// A copy claims a few ports of the machine, and encodes each published port in the address: 127.0.0.1:4001 is actually
/// 127.1.15.161:P, because 4001 is 15 × 256 + 161. So a copy never meets a socket of the user's cluster, not even one that
/// listens on all addresses.
package struct Loopback: Equatable, Sendable {
    /// A temporary copy of a cluster.
    package struct Copy: Equatable, Sendable {
        /// How many ports a copy claims.
        package static let portCount: UInt16 = 16

        let firstPort: UInt16
        /// The cluster's directory, by which its processes are recognised.
        let directory: String

        package init(firstPort: UInt16, directory: String) {
            self.firstPort = firstPort
            self.directory = directory
        }
    }

    /// What is added to a port that the user may not bind. The results lie above the ports that Linux hands out.
    private static let privilegedOffset: UInt16 = 61_000

    /// The lowest port that this user may bind.
    private static let firstOpenPort: UInt16 = {
        if SocketAddress.ipv4(HostBlock.ofCopies.base, port: 1).bindingError?.isPermissionDenied != true { return 0 }
        let text = try? File.read("/proc/sys/net/ipv4/ip_unprivileged_port_start", limitInBytes: 16)
        return min(text.flatMap { UInt16(String(decoding: $0.dropLast(), as: UTF8.self)) } ?? 1_024, 1_024)
    }()

    /// Why addresses cannot be translated on this machine; nil if they can.
    package static var obstacle: String? {
        guard SocketAddress.ipv4(HostBlock.ofCopies.base, port: 0).bindingError?.isMissingAddress == true else {
            return nil
        }
        return "this machine lacks the addresses 127.0.0.0/8; as root, type: ip address add 127.0.0.1/8 dev lo"
    }

    /// Nil if the nodes share the machine's addresses.
    package let hosts: HostBlock?
    package let copy: Copy?

    /// - Parameter copy: nil for a cluster that uses the machine's loopback.
    package init(hosts: HostBlock? = nil, copy: Copy? = nil) {
        self.hosts = hosts
        self.copy = copy
    }

    /// Whether every address is what it seems.
    package var isPlain: Bool { hosts == nil && copy == nil }

    /// The calls that have to be intercepted in a program that sees this loopback.
    package var interceptedCalls: [InterceptedCall.Kind] {
        [.socket, .duplicate, .renumber, .bind, .listen, .connect, .send, .ringSetup]
            + (copy == nil ? [] : [.ownAddress])
    }

    /// Returns the published address of a node's port.
    package func address(of node: Int, port: UInt16) -> SocketAddress {
        hosts.map { .ipv4($0.address(of: node), port: port) } ?? .loopbackIPv4(port: port)
    }

    /// Returns where a program from outside finds a node's port, in the order in which it should try.
    package func actualAddresses(of node: Int, port: UInt16) -> [SocketAddress] {
        isPlain ? SocketAddress.loopbacks(port: port) : [actual(address(of: node, port: port))]
    }

    /// Returns the address under which other nodes know a socket.
    package func published(_ asked: SocketAddress, by node: Int) -> SocketAddress {
        let meansOwnHost = asked.isAny || asked.isLocalhost || asked.isGroup
        return hosts != nil && meansOwnHost ? address(of: node, port: asked.port ?? 0) : asked
    }

    /// Returns where the first socket with a published address is. A further one gets any port there.
    package func actual(_ published: SocketAddress) -> SocketAddress {
        let port = published.port ?? 0
        guard let copy else {
            let isPrivileged = port < Self.firstOpenPort && node(at: published) != nil
            return isPrivileged ? published.with(port: port + Self.privilegedOffset) : published
        }
        var host: UInt32 = 1
        if case .ipv4(let number, _) = published, published.isLoopback, !published.isBroadcast { host = number }
        let offset = UInt16((host >> 16 & 0xFF) + (host >> 8 & 0xFF)) % Copy.portCount
        return .ipv4(0x7F00_0000 | (host & 0xFF) << 16 | UInt32(port), port: copy.firstPort + offset)
    }

    /// Whether this is one of the addresses at which a copy keeps its sockets.
    func isActualInCopy(_ address: SocketAddress) -> Bool {
        guard let copy, let port = address.port else { return false }
        return address.isLoopback && !address.isLocalhost && port &- copy.firstPort < Copy.portCount
    }

    /// Returns the node whose own address this is, whether that node exists or not.
    func node(at address: SocketAddress) -> Int? {
        guard case .ipv4(let number, _) = address else { return nil }
        return hosts?.node(at: number)
    }
}

extension SocketAddress {
    /// Why a new UDP socket cannot have this address; nil if it can.
    fileprivate var bindingError: SystemCallError? {
        do {
            try Datagram.socket(for: self).bind(to: self)
            return nil
        } catch {
            return error
        }
    }
}
