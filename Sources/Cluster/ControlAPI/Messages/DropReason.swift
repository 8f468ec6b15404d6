/// Why the network has dropped a packet without any fault. The numbers take four bits in a ``MessageBatch``.
package enum DropReason: UInt8, Codable, Error, CaseIterable, Sendable {
    case unsolicited = 1
    case innerAddress
    case noMapping
    case unknownAddress
    case unknownPort
    case noFreePort
    case uplinkFull
    case downlinkFull

    /// Returns the reason in words. It names one node, at whose NAT, firewall or link the packet was dropped.
    package func sentence(from sender: String, to receiver: String) -> Sentence {
        switch self {
        case .unsolicited: "\(node: receiver) is private, and has not asked for it"
        case .innerAddress: "\(node: receiver) is behind a NAT, and this is its inner address"
        case .noMapping: "\(node: receiver)'s NAT has no mapping at this port"
        case .unknownAddress: "\(node: receiver)'s NAT expects nothing from this address"
        case .unknownPort: "\(node: receiver)'s NAT expects nothing from this port"
        case .noFreePort: "\(node: sender)'s NAT cannot open another port"
        case .uplinkFull: "the queue of \(node: sender)'s uplink was full"
        case .downlinkFull: "the queue of \(node: receiver)'s downlink was full"
        }
    }
}
