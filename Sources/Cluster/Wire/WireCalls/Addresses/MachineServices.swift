import ClusterFiles
import Posix

/// Decides which sockets of the machine an unsealed client of a copy may reach. A test must not reach the sockets of
/// the user's own cluster. A command that `exec` runs must not reach those of any other cluster.
struct MachineServices {
    struct Access {
        let isAllowed: Bool
        /// Whether a process of the copy itself has the socket.
        var isInCopy = false
        /// What the user has to know about it.
        var remark: String?
    }

    /// The lowest port that Linux gives to clients.
    static let firstEphemeralPort: UInt16 = 32_768

    private var owners = SocketOwners()

    mutating func access(to address: SocketAddress, _ transport: IPProtocol, from copy: Loopback.Copy) -> Access {
        if let spared = copy.spared {
            // A test keeps the machine's ports, except those of the copy. Their node may be down just now.
            if copy.ports.actual(of: address.port ?? 0) != nil { return Access(isAllowed: false) }
            if !Layout(directory: spared).hasRecord { return Access(isAllowed: true) }
        }
        guard let inode = try? TCPSocket.inode(serving: address, transport) else {
            return Access(isAllowed: copy.spared != nil)
        }
        guard case .cluster(let cluster) = owners.owner(of: inode) else { return Access(isAllowed: true) }
        if cluster == copy.directory { return Access(isAllowed: true, isInCopy: true) }
        if address.port == NameService.port || cluster != copy.spared ?? cluster { return Access(isAllowed: true) }
        let port = "\(transport.rawValue.uppercased()) port \(address.port ?? 0)"
        return Access(
            isAllowed: false,
            remark: "a connection to \(port) was refused, because that port belongs to your own cluster"
        )
    }
}
