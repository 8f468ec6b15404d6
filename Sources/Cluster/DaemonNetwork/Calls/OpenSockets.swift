import ControlAPI
import Posix
import Supervision
import WireCalls

/// Tells which sockets of the address book are still open. Closing is not intercepted, so this asks the kernel.
struct OpenSockets {
    private let book: SocketBook
    /// The inodes of the open UDP sockets; nil if the kernel cannot tell, and then all count as open.
    private lazy var datagramInodes = (try? TCPSocket.serving(.udp)).map { Set($0.map(\.inode)) }

    init(_ book: SocketBook) {
        self.book = book
    }

    /// Returns the sockets on which a node listens, or has asked to take datagrams.
    mutating func of(_ node: NodeName) -> [Binding] {
        book.sockets(of: node).filter { binding in
            guard binding.origin == .program || binding.origin == .kernel else { return false }
            if binding.transport == .udp { return datagramInodes?.contains(binding.inode) ?? true }
            let address =
                binding.actual.isAny
                ? binding.actual.ipFamily.loopback.with(port: binding.actual.port ?? 0) : binding.actual
            do throws(SystemCallError) {
                return try AcceptQueue.count(at: address) != nil
            } catch {
                return true
            }
        }
    }

    /// Returns the same for `status`.
    mutating func described(of node: NodeName) -> [ListeningSocket] {
        of(node).map { binding in
            let published = book.loopback.published(binding.asked, by: node)
            let isThere = binding.actual == published || binding.actual.isAny
            return ListeningSocket(
                transport: binding.transport.rawValue,
                host: published.host,
                port: Int(published.port ?? 0),
                actual: isThere ? nil : "\(binding.actual)"
            )
        }
    }
}
