import Basics
import ClusterConfig
import Posix
import WireModel

/// Answers a resolver's questions for the names and addresses of nodes. All other questions go to the real name server.
///
/// No socket listens for these questions. They are found among the datagrams that a program sends, so only programs of
/// the cluster can ask.
struct NameService {
    static let port: UInt16 = 53

    /// The sockets of local services that glibc asks before any name server, and whose "unknown" it would believe. If
    /// they refuse, it goes on to the name server.
    static let rivals = ["/run/systemd/resolve/io.systemd.Resolve"]

    /// How long an answer may take through the loopback. It has usually arrived when `send` returns.
    private static let deliveryTimeout = Duration.milliseconds(5)

    private static let maxRemembered = 16

    /// The domains that a resolver appends to a name before it tries the name alone (resolv.conf(5)).
    private static let searchDomains: Set<String> = {
        let text = String(decoding: (try? File.read("/etc/resolv.conf", limitInBytes: 64 << 10)) ?? [], as: UTF8.self)
        let lines = text.lowercased().split(separator: "\n").map { $0.split(whereSeparator: \.isWhitespace) }
        let domains = lines.filter { $0.first == "search" || $0.first == "domain" }.flatMap { $0.dropFirst() }
        return Set(domains.map { $0.split(separator: ".").joined(separator: ".") })
    }()

    private let book: AddressBook
    private let asker: Int?
    /// The latest questions that were answered, each with the inode of its socket.
    private var answered: [(inode: UInt64, query: NameQuery)] = []

    init(_ book: AddressBook, asker: Int?) {
        self.book = book
        self.asker = asker
    }

    /// Answers a datagram to a name server if it asks about a node, and returns whether it did.
    mutating func answers(_ datagram: Datagram, from socket: borrowing FileDescriptor) throws(SystemCallError) -> Bool {
        guard let hosts = book.loopback.hosts, let query = NameQuery(datagram.payload),
            let answer = answer(to: query, hosts)
        else { return false }
        // A resolver that checks the sender of an answer ignores ours. It then repeats its question, with the same id.
        let inode = try TCPSocket.inode(of: socket)
        guard let server = try? socket.peerAddress(), !answered.contains(where: { $0 == (inode, query) }) else {
            let name = asker.map(NodeName.name) ?? "a command"
            let text = "\(name) cannot look up nodes by name, because its resolver (musl, c-ares or an older glibc) "
            book.remark(
                text + "ignores the answer; use {{host}} instead",
                on: asker.map { [$0] } ?? [],
                limitsFaults: false
            )
            return false
        }
        answered = answered.suffix(Self.maxRemembered - 1) + [(inode, query)]
        // A connected socket receives only from its peer, so the answer's sender is its peer for a moment.
        let local = try socket.localAddress()
        let responder = try Datagram.socket(for: local)
        try responder.bind(to: local.with(port: 0))
        _ = try socket.connect(to: try responder.localAddress())
        // The socket was connected there a moment ago, so this fails only if the route has just gone.
        defer { _ = try? socket.connect(to: server) }
        try answer.span.withUnsafeBytes { bytes throws(SystemCallError) in
            try Datagram(bytes, to: local).send(from: responder)
        }
        _ = try Readable.wait(for: [socket.rawValue], until: MonotonicClock.now() + Self.deliveryTimeout)
        return true
    }

    private func answer(to query: NameQuery, _ hosts: HostBlock) -> [UInt8]? {
        if let address = query.reversedAddress {
            guard let node = hosts.node(at: address), book.has(node: node) else { return nil }
            return query.answer(name: NodeName.name(of: node))
        }
        let domain = query.labels.dropFirst().joined(separator: ".")
        guard domain.isEmpty || Self.searchDomains.contains(domain), let name = query.labels.first,
            let node = NodeName.number(ofName: name)
        else { return nil }
        // A node that does not exist yet has its address already, so a program need not look it up again.
        return query.answer(address: hosts.address(of: node))
    }
}
