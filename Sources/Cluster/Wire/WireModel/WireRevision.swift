/// What a wire process can do, named after the latest addition.
///
/// The daemon may talk to a wire process of any earlier revision, because an upgrade keeps that process running.
/// Replacing it would close all connections, and some programs never reconnect. The process sends its number in
/// ``WireReport/hello(version:pid:revision:)``.
package enum WireRevision: Int, CaseIterable, Comparable, Sendable {
    case connections = 0
    /// Also retransmissions, and dropping lines of JSON.
    case traps
    /// Also the address book.
    case datagrams
    /// Also what faults have affected, and summaries of held messages.
    case heldSyncs
    case trapsForAllMessages
    case pipes
    case readers
    /// Also datagrams that the daemon has sent itself, and connected UDP sockets.
    case byteCounts
    /// NATs, firewalls, regions and uplinks.
    case places
    /// Also downlinks, and servers outside the cluster. The daemon now delays the handshakes.
    case congestionWindows
    /// Names of roles and hosts, and published ports.
    case aliases

    package static let current = aliases

    package static func < (left: Self, right: Self) -> Bool { left.rawValue < right.rawValue }
}

extension WireOrder {
    /// The oldest wire process that understands this order.
    package var revision: WireRevision {
        switch self {
        case .keepCalls, .answering, .relay, .faults, .sync, .end: .connections
        case .trap(let trap): trap.holdsAll ? .trapsForAllMessages : .traps
        case .release: .traps
        case .receiveCalls, .book, .datagram: .datagrams
        case .holding: .heldSyncs
        case .pipes, .forgetPipes: .pipes
        case .watched: .readers
        case .reportTraffic, .forgetTraffic: .byteCounts
        case .publish: .aliases
        }
    }
}
