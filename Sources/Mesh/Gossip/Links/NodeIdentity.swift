import WebSocket

/// Identifies one run of a native node.
package struct NodeIdentity: Hashable, Comparable, Sendable {
    /// The node's name, such as `node-2`.
    package let id: String
    /// A random number drawn when the process starts. It distinguishes a restarted node from the run whose links are
    /// closing.
    package let incarnation: UInt64

    package init(id: String, incarnation: UInt64) {
        self.id = id
        self.incarnation = incarnation
    }

    /// Two nodes that have dialled each other use this order to agree on the link to keep.
    package static func < (left: NodeIdentity, right: NodeIdentity) -> Bool {
        (left.id, left.incarnation) < (right.id, right.incarnation)
    }
}

/// Identifies a link. The shell chooses the number and never reuses it.
package struct LinkID: Comparable, Hashable, Sendable {
    package let number: UInt64

    package init(number: UInt64) {
        self.number = number
    }

    package static func < (one: LinkID, other: LinkID) -> Bool { one.number < other.number }
}

/// How to reach a native peer.
package enum PeerReference: Equatable, Sendable {
    /// A public node, which anybody can dial.
    case address(NodeAddress)
    /// A private node, which can only be reached over the link that it has opened itself.
    case tunnel

    /// The address to dial; nil for a private node.
    package var address: NodeAddress? {
        switch self {
        case .address(let address): address
        case .tunnel: nil
        }
    }
}

/// Where a node listens. The text is forwarded as it was written.
package typealias NodeAddress = WebSocketURL

extension WebSocketURL {
    package typealias Key = String

    /// Host and port in a uniform spelling. Addresses with equal keys lead to the same process.
    package var key: Key { place }

    /// Reads an address that a peer has named; nil if this node must not dial it.
    ///
    /// Only a host and a port are allowed. With a path, the peer could choose what this node requests from any server.
    package init?(named text: String) {
        guard text.utf8.count <= GossipLimits.nameBytes, let address = try? WebSocketURL(text), address.canBeNamed
        else {
            return nil
        }
        self = address
    }

    /// Whether the node may share the address with peers. An address that has a path or is pinned is only for the node
    /// that has it from its settings.
    package var canBeNamed: Bool { path == "/" && pinnedIP == nil && text.utf8.count <= GossipLimits.nameBytes }

    /// Whether the host is a name for a name server to resolve, and neither an IP address nor `localhost`.
    package var isHostName: Bool {
        host != "localhost" && !host.contains(":") && host.contains(where: \.isLetter)
    }
}
