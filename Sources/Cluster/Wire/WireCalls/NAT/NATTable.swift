import Basics
import ControlAPI
import Posix
import Supervision

// A node is *guarded* if it is private or behind a NAT. Its packets then cross a table of what it has sent.
//
//     NATTable           the rules of one node and one protocol
//     Crossing           the addresses of a packet that has to cross a table; the SocketBook says which packets do
//     Gateways           the tables of all nodes for one protocol; the daemon has those of TCP, in GuardedDials
//     DatagramGateways   those of UDP in the wire process, with a socket at each mapped port

/// Maps and filters as RFC 4787 describes for UDP, and RFC 5382 for TCP. A firewall is a table that only filters.
///
/// | kind | a socket gets a port (section 4.1) | which lets in (section 5) |
/// |---|---|---|
/// | full-cone | for all destinations | everybody |
/// | restricted | for all destinations | the addresses that it has sent to |
/// | port-restricted, firewall | for all destinations | the addresses and ports that it has sent to |
/// | symmetric | for each destination | that destination |
struct NATTable {
    /// The traffic between a socket of the node and one remote address.
    struct Flow: Equatable {
        let inner: SocketAddress
        /// The port that the remote side sees.
        let port: UInt16
        let remote: SocketAddress
    }

    private struct Key: Hashable {
        let inner: SocketAddress
        /// Nil if the mapping serves all destinations.
        let remote: SocketAddress?
    }

    private struct Lease {
        var expiry = Instant.origin
        var connections = 0

        func holds(at now: Instant) -> Bool { connections > 0 || now < expiry }
    }

    private struct Mapping {
        let key: Key
        /// By remote address.
        var leases: [SocketAddress: Lease] = [:]

        func holds(at now: Instant) -> Bool { leases.values.contains { $0.holds(at: now) } }
    }

    /// At this number of flows, the table forgets the quarter that has been idle longest. Open connections stay.
    static let maxFlows = 4_096

    let place: NetworkPlace
    private var mappings: [UInt16: Mapping] = [:]
    private var ports: [Key: UInt16] = [:]
    private(set) var flowCount = 0
    private var nextPruning = Instant.origin

    init(_ place: NetworkPlace) {
        self.place = place
    }

    func uses(port: UInt16) -> Bool { mappings[port] != nil }

    /// Returns the port from which a packet leaves; nil if the caller has to find one that the table does not use.
    func port(from inner: SocketAddress, to remote: SocketAddress, now: Instant) -> UInt16? {
        if place.nat == nil { return inner.port }
        return ports[key(inner, remote)].flatMap { mappings[$0]?.holds(at: now) == true ? $0 : nil }
    }

    /// Returns the inner address that gets a packet from outside. The packet refreshes nothing (RFC 4787, section 4.3).
    func admit(from remote: SocketAddress, at port: UInt16, now: Instant) throws(DropReason) -> SocketAddress {
        guard let mapping = mappings[port] else { throw place.nat == nil ? .unsolicited : .noMapping }
        let inner = mapping.key.inner
        if mapping.leases[remote]?.holds(at: now) == true { return inner }
        guard place.isPublic else { throw .unsolicited }
        guard mapping.holds(at: now) else { throw .noMapping }
        if place.nat == .fullCone { return inner }
        let host = remote.with(port: 0)
        guard mapping.leases.contains(where: { $0.with(port: 0) == host && $1.holds(at: now) }) else {
            throw .unknownAddress
        }
        guard place.nat == .restricted else { throw .unknownPort }
        return inner
    }

    /// Begins or refreshes a flow, because the node has sent a packet.
    mutating func sent(_ flow: Flow, now: Instant) {
        if !uses(port: flow.port) {
            let key = key(flow.inner, flow.remote)
            mappings[flow.port] = Mapping(key: key)
            ports[key] = flow.port
        }
        if mappings[flow.port]?.leases[flow.remote] == nil { flowCount += 1 }
        let expiry = now + place.natTimeout
        mappings[flow.port]?.leases[flow.remote, default: Lease()].expiry = expiry
    }

    /// Keeps a flow until its connection closes, however long that is idle (RFC 5382, section 5).
    mutating func connected(_ flow: Flow, now: Instant) {
        sent(flow, now: now)
        mappings[flow.port]?.leases[flow.remote]?.connections += 1
    }

    mutating func disconnected(_ flow: Flow, now: Instant) {
        // The connection may be older than the table.
        guard let lease = mappings[flow.port]?.leases[flow.remote], lease.connections > 0 else { return }
        sent(flow, now: now)
        mappings[flow.port]?.leases[flow.remote]?.connections -= 1
    }

    /// Removes expired flows now and then, and live ones if the table is full.
    ///
    /// - Returns: the ports that are no longer used, and whether live flows were lost.
    mutating func prune(now: Instant) -> (freed: [UInt16], wasFull: Bool) {
        guard now >= nextPruning || flowCount >= Self.maxFlows else { return ([], false) }
        nextPruning = now + place.natTimeout
        let idle = mappings.flatMap { port, mapping in
            mapping.leases.filter { $1.connections == 0 }.map { (port: port, remote: $0, expiry: $1.expiry) }
        }
        let expiredCount = idle.count { $0.expiry <= now }
        let count = flowCount >= Self.maxFlows ? max(expiredCount, Self.maxFlows / 4) : expiredCount
        var freed: [UInt16] = []
        for (port, remote, _) in idle.sorted(by: { $0.expiry < $1.expiry }).prefix(count) {
            mappings[port]?.leases[remote] = nil
            flowCount -= 1
            guard let mapping = mappings[port], mapping.leases.isEmpty else { continue }
            mappings[port] = nil
            if ports[mapping.key] == port { ports[mapping.key] = nil }
            freed.append(port)
        }
        return (freed, min(count, idle.count) > expiredCount)
    }

    private func key(_ inner: SocketAddress, _ remote: SocketAddress) -> Key {
        Key(inner: inner, remote: place.nat == .symmetric ? remote : nil)
    }
}
