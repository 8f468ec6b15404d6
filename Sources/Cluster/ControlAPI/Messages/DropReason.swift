/// Why the network has dropped a packet without any fault. The numbers take four bits in a ``MessageBatch``.
package enum DropReason: UInt8, Error, CaseIterable, Sendable {
    case unsolicited = 1
    case innerAddress
    case noMapping
    case unknownAddress
    case unknownPort
    case noFreePort
    case uplinkFull
    case downlinkFull

    package func text(from sender: String, to receiver: String) -> String {
        switch self {
        case .unsolicited: "\(receiver) is private, and has not asked for it"
        case .innerAddress: "\(receiver) is behind a NAT, and this is its inner address"
        case .noMapping: "\(receiver)'s NAT has no mapping at this port"
        case .unknownAddress: "\(receiver)'s NAT expects nothing from this address"
        case .unknownPort: "\(receiver)'s NAT expects nothing from this port"
        case .noFreePort: "\(sender)'s NAT cannot open another port"
        case .uplinkFull: "the queue of \(sender)'s uplink was full"
        case .downlinkFull: "the queue of \(receiver)'s downlink was full"
        }
    }
}
