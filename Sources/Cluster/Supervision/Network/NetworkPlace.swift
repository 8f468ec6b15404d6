/// Where a node is in the network, and how it is connected. Unlike a fault, this stays when the cluster is healed.
package struct NetworkPlace: Codable, Equatable, Sendable {
    /// The range of an uplink or a downlink, in bytes per second.
    package static let rates = 100...1_000_000_000_000

    /// False if a firewall lets in only the answers to what the node has sent.
    package var isPublic = true
    package var nat: NATKind?
    /// How long a NAT or firewall remembers an idle UDP socket. RFC 4787, REQ-5, demands at least the default.
    package var natTimeout: Duration = .seconds(120)
    package var region: Region?
    /// The rate that all links of the node share for sending; nil for no limit.
    package var uplinkBytesPerSecond: Int?
    /// The same for receiving.
    package var downlinkBytesPerSecond: Int?
    /// The most by which a message from the node takes longer than usual.
    package var jitter: Duration = .zero

    package init() {}

    /// Whether other nodes reach the node at its own address.
    package var canBeDialled: Bool { isPublic && nat == nil }

    /// Whether messages from or to the node take time.
    package var delaysMessages: Bool {
        region != nil || uplinkBytesPerSecond != nil || downlinkBytesPerSecond != nil || jitter > .zero
    }
}

/// The four kinds of NAT that RFC 3489, section 5, names.
package enum NATKind: String, CaseIterable, Codable, Sendable {
    case fullCone = "full-cone"
    case restricted
    case portRestricted = "port-restricted"
    case symmetric
}

/// The places between which round trips are known, in the order in which `regions: world` gives them to the nodes.
package enum Region: String, CaseIterable, Codable, Sendable {
    case frankfurt, virginia, singapore, california
    case saoPaulo = "sao-paulo"
    case tokyo, sydney, johannesburg
}
