import Basics
import ClusterConfig
import ControlAPI
import Posix
import Supervision
import WireModel

/// Answers a resolver's questions for the names and addresses of nodes. All other questions go to the real name server.
///
/// No socket listens for these questions. They are found among the datagrams that a program sends, so only programs of
/// the cluster can ask.
package struct NameService {
    static let port: UInt16 = 53

    /// The sockets of local services that glibc asks before any name server, and whose "unknown" it would believe. If
    /// they refuse, it goes on to the name server.
    static let rivals = ["/run/systemd/resolve/io.systemd.Resolve", "/var/run/nscd/socket", "/run/nscd/socket"]

    /// How long an answer may take through the loopback. It has usually arrived when `send` returns.
    private static let deliveryTimeout = Duration.milliseconds(5)

    private static let maxRemembered = 16

    private static let configuration = words(ofLinesIn: "/etc/resolv.conf")
    private static let searchList = configuration.filter { $0.first == "search" || $0.first == "domain" }.flatMap {
        $0.dropFirst()
    }

    /// The domains that a resolver may append to a name before it tries the name alone (resolv.conf(5)).
    private static let searchDomains: Set<String> = {
        var domains = searchList
        if domains.isEmpty, let host = words(ofLinesIn: "/proc/sys/kernel/hostname").first?.first {
            domains = [host.drop { $0 != "." }]
        }
        domains += CurrentProcess.environment()["LOCALDOMAIN"]?.lowercased().split(whereSeparator: \.isWhitespace) ?? []
        return Set(domains.map { $0.split(separator: ".").joined(separator: ".") })
    }()

    /// The names that resolvers find before they ask a name server, as on a machine called node-1.
    private static let shadowedNames = Set(words(ofLinesIn: "/etc/hosts").flatMap { $0.dropFirst().map(String.init) })

    /// Returns the lines of a file in lower case and without comments; none if it cannot be read, as resolvers assume.
    private static func words(ofLinesIn path: String) -> [[Substring]] {
        let text = String(decoding: (try? File.read(path, limitInBytes: 64 << 10)) ?? [], as: UTF8.self)
        return text.lowercased().split(separator: "\n").map { line in
            line.prefix { $0 != "#" }.split(whereSeparator: \.isWhitespace)
        }
    }

    /// The environment variables that make names work in gRPC. Its resolver, c-ares, accepts answers only from
    /// the name server's address. If the supervisor cannot send from there, gRPC has to use the C library instead.
    package static let environment: [String: String] = {
        let servers = configuration.filter { $0.first == "nameserver" }.compactMap { $0.dropFirst().first }
        // Resolvers ask this machine if the file names no server.
        let addresses = (servers.isEmpty ? ["127.0.0.1"] : servers).compactMap {
            SocketAddress(literal: String($0), port: port)
        }
        return addresses.allSatisfy { (try? responder(at: $0)) != nil } ? [:] : ["GRPC_DNS_RESOLVER": "native"]
    }()

    private let book: SocketBook
    private let asker: NodeName?
    /// The latest answers that a resolver may have ignored, each with the inode of its socket.
    private var answered: [(inode: UInt64, answer: [UInt8])] = []

    init(_ book: SocketBook, asker: NodeName?) {
        self.book = book
        self.asker = asker
    }

    /// Delivers an answer to a resolver's socket, from the name server's address and port if this user may use them.
    ///
    /// Many resolvers check the sender. For older releases of c-ares its address suffices, without the port. Forging the
    /// sender in `recvfrom` would need no rights, but would suspend every receive of every UDP socket.
    mutating func send(
        _ answer: [UInt8],
        from server: SocketAddress,
        to socket: borrowing FileDescriptor,
        at local: SocketAddress
    ) throws(SystemCallError) {
        let resolver = local.isAny ? server.ipFamily.loopback.with(port: local.port ?? 0) : local.unmapped
        // A source may need a right or a route that is missing, so the loop falls back to simpler ones.
        for source in [server, server.with(port: 0), resolver.with(port: 0)] {
            guard (try? Self.send(answer, from: source, to: socket, at: resolver)) != nil else { continue }
            if source != server { try remarkIfIgnored(answer, by: socket) }
            return
        }
        remark("because the supervisor cannot send DNS answers from the address of the name server \(server.host)")
    }

    private static func send(
        _ answer: [UInt8],
        from place: SocketAddress,
        to socket: borrowing FileDescriptor,
        at resolver: SocketAddress
    ) throws(SystemCallError) {
        let responder = try responder(at: place)
        let source = place.with(port: try responder.localAddress().port ?? 0)
        // A connected socket receives only from its peer.
        try socket.withPeer(source) { () throws(SystemCallError) in
            try answer.span.withUnsafeBytes { bytes throws(SystemCallError) in
                try Datagram(bytes, to: resolver).send(from: responder, as: source)
            }
            _ = try Readable.wait(for: [socket.rawValue], until: MonotonicClock.now() + Self.deliveryTimeout)
        }
    }

    /// Returns a socket that can send from an address, which may be another machine's.
    private static func responder(at address: SocketAddress) throws(SystemCallError) -> FileDescriptor {
        let socket = try Datagram.socket(borrowing: address)
        // IPv6 needs no right for that.
        if address.ipFamily == .ipv4, !address.isOfThisMachine { try socket.allowForeignSource() }
        return socket
    }

    /// Tells the user if a resolver will ignore an answer that does not come from its name server, or has done so.
    private mutating func remarkIfIgnored(
        _ answer: [UInt8],
        by socket: borrowing FileDescriptor
    ) throws(SystemCallError) {
        let inode = try TCPSocket.inode(of: socket)
        let isRepeated = answered.contains { $0 == (inode, answer) }
        answered = answered.suffix(Self.maxRemembered - 1) + [(inode, answer)]
        // A resolver has to check the sender itself unless it connects its socket. Of those that do, glibc and Go are
        // known to leave the check to the kernel: the first asks for errors, and the second allows broadcasts.
        let isConnected = (try? socket.peerAddress()) != nil
        if !isRepeated, isConnected, socket.receivesErrors || socket.mayBroadcast { return }
        remark(
            "if its resolver checks where a DNS answer comes from, as musl, c-ares and older versions of glibc do. "
                + "On this machine, the supervisor is not allowed to send answers from the name server's address"
        )
    }

    /// Tells the user if a name of the asking node leads elsewhere.
    func remarkIfShadowed() {
        guard book.loopback.hosts != nil, let asker else { return }
        for name in book.aliases.names(of: asker) where Self.shadowedNames.contains(name) {
            let text =
                "/etc/hosts has an entry for `\(name)`, so that name does not resolve to your node. "
                + "If other nodes connect to the node by that name, remove the entry from /etc/hosts. "
                + "If the node uses the name only for itself, for example to listen on it, replace the name with "
                + "{{host}} in cluster.yaml or the template"
            book.remark(text, on: [asker], limitsFaults: false)
        }
    }

    private var subject: SentencePart { asker.map { .node($0) } ?? .text("a command") }

    private func remark(_ reason: String) {
        let text =
            " cannot look up nodes by name \(reason). "
            + "Use the placeholder {{host}} instead of a node's name"
        book.remark([subject, .text(text)], on: asker.map { [$0] } ?? [], limitsFaults: false)
    }

    /// Returns the answer to a DNS query about a node; nil for any other datagram.
    func answer(to question: UnsafeRawBufferPointer) -> [UInt8]? {
        guard let query = NameQuery(question) else { return nil }
        let (hosts, aliases) = (book.loopback.hosts, book.aliases)
        if let address = query.reversedAddress {
            guard let node = hosts?.node(at: address), book.has(node: node) else { return nil }
            return query.answer(name: aliases.byNode[node]?.hostName ?? node.text)
        }
        let whole = query.labels.joined(separator: ".")
        // Without a search list, glibc appends the domain of the host name, which is the node's own.
        let hostName = Self.searchList.isEmpty ? asker.flatMap { aliases.byNode[$0]?.hostName } : nil
        let ownDomain = hostName?.lowercased()[...].cut(at: ".")?.after
        let domains = Self.searchDomains.union(ownDomain.map { [String($0)] } ?? [])
        let bare = domains.filter { whole.hasSuffix(".\($0)") }.map { String(whole.dropLast($0.count + 1)) }
        guard let name = ([whole] + bare).first(where: { !aliases.byNode.nodes(named: $0).isEmpty }) else { return nil }
        if let hosts { return query.answer(addresses: aliases.byNode.nodes(named: name).map(hosts.address)) }
        if NodeName(text: name) == nil {
            // The remark has to outlast the node, which may crash of the failed look-up.
            let text = " has looked up the host name `\(name)`, but "
            book.remark([subject, .text(text + RoleName.adviceOnSharedHosts)], on: [], limitsFaults: false)
        }
        return nil
    }
}
