/// How other nodes can reach a node.
package enum NodeReach: Sendable {
    /// Accepts WebSocket connections and HTTP requests.
    case webSocket
    /// Accepts and sends HTTP requests only, so both ends of a link need an address.
    case http
    /// Has no address and only dials others over WebSocket.
    case dialsOnly

    /// Whether two nodes can be linked, no matter which one dials.
    func canLink(to other: NodeReach) -> Bool {
        switch (self, other) {
        case (.dialsOnly, .dialsOnly), (.dialsOnly, .http), (.http, .dialsOnly): false
        case (.webSocket, _), (_, .webSocket), (.http, .http): true
        }
    }
}

/// A node's position in the order of addition; never reused.
typealias Ordinal = Int32

/// A node in the mesh.
struct Member: Sendable {
    let name: NodeName
    let ordinal: Ordinal
    let reach: NodeReach
    let isNative: Bool
    var isReady = false
    /// Whether a partial mesh counts as connected without this node.
    var isExcused = false
    /// The nodes to which this one reports links.
    var peers = SortedSet<Ordinal>()
    /// The nodes that report links to this one.
    var reportedBy = SortedSet<Ordinal>()
    var pool: PoolReport?
}

/// A summary of a node's pool: equal reports mean equal pools.
package struct PoolReport: Hashable, Sendable {
    package var transactions: Int
    /// A hash over all transactions.
    package var fingerprint: String

    package init(transactions: Int, fingerprint: String) {
        self.transactions = transactions
        self.fingerprint = fingerprint
    }
}
