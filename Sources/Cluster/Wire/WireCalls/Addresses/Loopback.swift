import ClusterConfig
import ClusterFiles
import Posix
import Supervision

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
/// A copy has the same addresses as its cluster would, but other actual ports, from its ``PortMap``. So the kernel treats
/// wildcards and families as it would in the cluster, and both can run at once. Another address with the same port
/// would not do: a node of the cluster that listens on all addresses would block the port, or get the copy's connections.
package struct Loopback: Codable, Equatable {
    /// A temporary copy of a cluster.
    package struct Copy: Codable, Equatable {
        let ports: PortMap
        /// A port of the machine that stays closed. Ports that nobody has in the copy lead there.
        let closedPort: UInt16
        /// The cluster's directory, by which its processes are recognised.
        let directory: String
        /// The directory of the user's own cluster, if the programs are tests. These may reach all other clusters, since
        /// they may have started them.
        var spared: String?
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
    /// The outer addresses of the nodes' NATs; nil if no node can have one.
    package let gateways: HostBlock?
    /// The seal around all processes of the cluster; nil for a cluster that is meant to last, and for a visitor of a copy.
    package let seal: Seal?

    /// - Parameter copy: nil for a cluster that uses the machine's loopback.
    package init(hosts: HostBlock? = nil, copy: Copy? = nil, gateways: HostBlock? = nil, seal: Seal? = nil) {
        self.seal = seal
        self.hosts = hosts
        self.copy = copy
        self.gateways = gateways
    }

    /// Whether every address is what it seems.
    package var isPlain: Bool { hosts == nil && copy == nil }

    /// The calls that have to be intercepted in a program that sees this loopback.
    package var interceptedCalls: [InterceptedCall.Kind] {
        [.socket, .duplicate, .renumber, .bind, .listen, .connect, .send, .peerAddress, .ringSetup]
            + (copy == nil ? [] : [.ownAddress]) + (hosts == nil ? [] : [.hostName]) + (seal == nil ? [] : [.kill])
    }

    /// Returns the published address of a node's port.
    package func address(of node: NodeName, port: UInt16) -> SocketAddress {
        hosts.map { .ipv4($0.address(of: node), port: port) } ?? .loopbackIPv4(port: port)
    }

    /// Gives these ports of a copy their actual ones, which stay reserved as long as this value lives.
    package func reserve(_ ports: [Int]) throws(SystemCallError) {
        for port in ports { _ = try copy?.ports.assign(UInt16(clamping: port), forGood: true) }
    }

    /// Exempts ports of a copy from translation. The caller has claimed them on the machine.
    package func keep(_ ports: Set<Int>) throws(SystemCallError) {
        for port in ports { try copy?.ports.keep(UInt16(clamping: port)) }
    }

    /// Returns where a program from outside finds a port, in the order in which it should try.
    ///
    /// - Parameter node: nil for a port of `localhost` that belongs to no node.
    package func actualAddresses(of node: NodeName?, port: UInt16) -> [SocketAddress] {
        let own = hosts == nil ? nil : node.map { [address(of: $0, port: port)] }
        // If no port can be assigned, nobody can bind it either, and `bind` reports the error.
        try? reserve([Int(port)])
        return (own ?? SocketAddress.loopbacks(port: port)).map(actual)
    }

    /// Returns the address under which other nodes know a socket.
    package func published(_ asked: SocketAddress, by node: NodeName) -> SocketAddress {
        let meansOwnHost = asked.isAny || asked.isLocalhost || asked.isGroup
        return hosts != nil && meansOwnHost && node != .client
            ? address(of: node, port: asked.port ?? 0) : asked
    }

    /// Returns an actual address without the translation of a copy.
    func asked(for actual: SocketAddress) -> SocketAddress {
        copy?.ports.port(at: actual.port ?? 0).map(actual.with) ?? actual
    }

    /// Returns where the first socket with a published address is. On separate hosts, a further one gets any port there.
    func actual(_ published: SocketAddress) -> SocketAddress {
        let port = published.port ?? 0
        if let copy { return published.with(port: copy.ports.actual(of: port) ?? copy.closedPort) }
        let isPrivileged = port > 0 && port < Self.firstOpenPort && node(at: published) != nil
        return isPrivileged ? published.with(port: port + Self.privilegedOffset) : published
    }

    /// Returns the node whose own address this is, whether that node exists or not.
    func node(at address: SocketAddress) -> NodeName? {
        guard case .ipv4(let number, _) = address else { return nil }
        return hosts?.node(at: number)
    }
}

extension Loopback.Copy {
    /// Returns nil if the copy has no loopback of its own.
    package init?(in enclosure: Enclosure, directory: String) {
        guard let closedPort = enclosure.loopbackPort else { return nil }
        self.init(ports: PortMap(in: enclosure.root), closedPort: closedPort, directory: directory)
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
