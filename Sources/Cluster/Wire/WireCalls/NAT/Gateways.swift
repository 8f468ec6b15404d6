import Basics
import ControlAPI
import Posix
import Supervision

/// The tables of all guarded nodes, for one protocol.
package final class Gateways {
    /// Finds a free port of a node's gateway.
    typealias PortOpener = (_ node: NodeName, _ gateway: SocketAddress) throws(SystemCallError) -> MappedPort

    /// How often the kernel is asked for a port that the table does not use.
    private static let maxAttempts = 16

    private struct Gateway {
        /// Nil for a firewall.
        let address: SocketAddress?
        var table: NATTable
        var ports: [UInt16: MappedPort] = [:]
    }

    private let book: SocketBook
    private let transport: IPProtocol
    private let open: PortOpener
    private var gateways: [NodeName: Gateway] = [:]

    init(_ book: SocketBook, _ transport: IPProtocol, open: @escaping PortOpener) {
        self.book = book
        self.transport = transport
        self.open = open
    }

    /// Drops the tables that a change of the book has outdated.
    package func apply(_ change: BookChange) {
        switch change {
        case .rebound(let node), .removed(let node): gateways[node] = nil
        case .placed, .loopback:
            gateways = gateways.filter { $1.table.place == book.places[$0] && $1.address == book.gateway(of: $0) }
        default: break
        }
    }

    /// Enters a packet in its sender's table, and translates its source.
    func leave(_ crossing: inout Crossing, now: Instant) throws(DropReason) {
        let node = crossing.from
        guard book.isGuarded(node) else { return }
        prepareTable(of: node, now: now)
        if let address = gateways[node]?.address {
            let known = gateways[node]?.table.port(from: crossing.inner, to: crossing.target, now: now)
            let port = if let known { known } else { try openPort(of: node, at: address) }
            crossing.source = address.with(port: port)
        }
        gateways[node]?.table.sent(crossing.outbound, now: now)
    }

    /// Filters a packet at its receiver, and translates its target.
    func admit(_ crossing: inout Crossing, now: Instant) throws(DropReason) {
        guard let node = crossing.to, book.isGuarded(node) else { return }
        crossing.innerTarget = try admit(from: crossing.source, to: crossing.target, of: node, now: now)
    }

    /// Returns the published address of the socket that gets a packet.
    func admit(from source: SocketAddress, to target: SocketAddress, of node: NodeName, now: Instant) throws(DropReason)
        -> SocketAddress
    {
        let address = book.gateway(of: node)
        if let address, target.with(port: 0) != address { throw .innerAddress }
        guard let table = gateways[node]?.table else { throw address == nil ? .unsolicited : .noMapping }
        let inner = try table.admit(from: source, at: target.port ?? 0, now: now)
        return address == nil ? target : inner
    }

    /// Makes a table if the node has none, and room in it for another flow.
    private func prepareTable(of node: NodeName, now: Instant) {
        guard let place = book.places[node] else { return }
        if gateways[node] == nil { gateways[node] = Gateway(address: book.gateway(of: node), table: NATTable(place)) }
        guard let (freed, wasFull) = gateways[node]?.table.prune(now: now) else { return }
        for port in freed { gateways[node]?.ports[port] = nil }
        guard wasFull else { return }
        let flows = "\(NATTable.maxFlows) \(transport.rawValue.uppercased()) flows"
        remark(on: node, "has reached its limit of \(flows), and has dropped the oldest flows before they expired")
    }

    private func openPort(of node: NodeName, at address: SocketAddress) throws(DropReason) -> UInt16 {
        // Each UDP port takes a descriptor, and the connections of all nodes need theirs, too.
        let limit = CurrentProcess.maxDescriptors / 2
        if transport == .udp, gateways.values.reduce(0, { $0 + $1.ports.count }) >= limit {
            remark(
                on: node,
                "cannot open another port, because all NATs together have \(limit) ports open, "
                    + "which is half of the limit on open files; raise `ulimit -n`"
            )
            throw .noFreePort
        }
        do {
            for _ in 0..<Self.maxAttempts {
                let port = try open(node, address)
                if gateways[node]?.table.uses(port: port.number) == true { continue }
                gateways[node]?.ports[port.number] = port
                return port.number
            }
            remark(on: node, "cannot find a free port")
        } catch {
            remark(
                on: node,
                "cannot open another port: \(error)\(error.isOutOfDescriptors ? "; raise `ulimit -n`" : "")"
            )
        }
        throw .noFreePort
    }

    func remark(on node: NodeName, _ text: String) {
        let kind = book.gateway(of: node) == nil ? "firewall" : "NAT"
        let parts: [SentencePart] = [.text("the \(kind) of "), .node(node), .text(" \(text)")]
        book.remark(parts, on: [node], limitsFaults: false)
    }
}

/// The rules for connections.
extension Gateways {
    /// A mapped TCP port needs no socket of its own, because the daemon sees each dial to it.
    package convenience init(forConnections book: SocketBook) {
        self.init(book, .tcp) { _, gateway throws(SystemCallError) in
            let probe = try StreamSocket.make(for: gateway)
            try probe.bind(to: gateway)
            return MappedPort(try probe.localAddress().port ?? 0)
        }
    }

    /// Leads a SYN through the tables of both ends, and translates the dial as far as the SYN gets.
    package func cross(_ dial: inout Dial, now: Instant) throws(DropReason) {
        guard var crossing = dial.crossing else { return }
        defer { dial.crossing = crossing }
        try leave(&crossing, now: now)
        if crossing.source != crossing.inner { dial.source = crossing.source }
        try admit(&crossing, now: now)
        guard crossing.innerTarget != crossing.target else { return }
        dial.target = book.destination(crossing.innerTarget, .tcp, from: nil).address
    }

    package func connected(_ crossing: Crossing, now: Instant) {
        for case (let node?, let flow) in crossing.flows where book.isGuarded(node) {
            prepareTable(of: node, now: now)
            gateways[node]?.table.connected(flow, now: now)
        }
    }

    package func disconnected(_ crossing: Crossing, now: Instant) {
        for case (let node?, let flow) in crossing.flows { gateways[node]?.table.disconnected(flow, now: now) }
    }
}
