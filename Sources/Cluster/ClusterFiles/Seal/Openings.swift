import ClusterConfig
import Posix

/// What `allow_outside` leaves open in a ``Seal``.
package struct Openings: Codable, Equatable, Sendable {
    struct Address: Codable, Equatable, Sendable {
        /// With port 0; nil for every host.
        let host: SocketAddress?
        /// Nil for every port.
        let port: UInt16?
    }

    /// Canonical paths, which need not exist.
    var paths: [String] = []
    var abstractSockets: [String] = []
    var addresses: [Address] = []
    /// Why some hosts stay closed.
    package private(set) var problems: [String] = []

    init() {}

    /// Resolves the paths, and looks up the hosts.
    package init(_ entries: [OutsideEntry], in layout: Layout) {
        for entry in entries {
            switch entry.target {
            case .path(let path): paths.append(Directory.resolved(Self.absolute(path, in: layout)))
            case .abstractSocket(let name): abstractSockets.append(name)
            case .address(nil, let port): addresses.append(Address(host: nil, port: port))
            case .address(let host?, let port):
                do {
                    addresses += try Self.addresses(of: host).map { Address(host: $0.unmapped, port: port) }
                } catch {
                    problems.append("\(error)")
                }
            }
        }
    }

    private static func absolute(_ path: String, in layout: Layout) -> String {
        guard path.hasPrefix("~"), let home = CurrentProcess.environment()["HOME"] else { return layout.path(of: path) }
        return home + path.dropFirst()
    }

    private static func addresses(of host: String) throws(HostLookupError) -> [SocketAddress] {
        if let literal = SocketAddress(literal: host == "localhost" ? "127.0.0.1" : host, port: 0) { return [literal] }
        return try HostLookup.addresses(of: host)
    }

    /// Returns whether a canonical path is open.
    package func has(path: String) -> Bool { paths.contains(where: path.isWithin) }

    /// - Parameter name: a canonical path, or an abstract name with its `@`.
    package func has(unixSocket name: String) -> Bool { abstractSockets.contains(name) || has(path: name) }

    /// `localhost` stands for all addresses of this machine, because a server usually listens on several of them.
    package func has(_ address: SocketAddress) -> Bool {
        addresses.contains { open in
            guard open.port ?? address.port == address.port else { return false }
            guard let host = open.host else { return true }
            return host == address.unmapped.with(port: 0) || host.isLocalhost && address.isOfThisMachine
        }
    }
}
