import JSON

/// The bytes that a node has sent and received. A lost message counts as sent, and not as received.
package struct ByteCounts: Equatable, Sendable {
    /// The highest count that is read. JavaScript can represent it, and sums of a thousand cannot overflow.
    private static let maxCount = 1 << 53

    package var sent: Int
    package var received: Int

    package init(sent: Int = 0, received: Int = 0) {
        self.sent = sent
        self.received = received
    }

    fileprivate init(_ fields: FieldReader) throws(DocumentError) {
        sent = try fields.integer("bytes_sent", in: 0...Self.maxCount)
        received = try fields.integer("bytes_received", in: 0...Self.maxCount)
    }

    package mutating func add(_ other: ByteCounts) {
        sent += other.sent
        received += other.received
    }
}

/// The bytes that one node has exchanged with each of its present and former peers.
package struct PeerTraffic: Equatable, Sendable {
    private var counts: [String: ByteCounts] = [:]

    package init() {}

    /// Reads the member `traffic`.
    package init(in fields: FieldReader) throws(DocumentError) {
        for link in try fields.objects("traffic") { counts[try link.string("peer")] = try ByteCounts(link) }
    }

    package subscript(peer: String) -> ByteCounts {
        get { counts[peer] ?? ByteCounts() }
        set { counts[peer] = newValue == ByteCounts() ? nil : newValue }
    }

    package var peerCount: Int { counts.count }

    /// The peers' names, ordered by node number.
    package var peers: [String] { counts.keys.sorted(by: NodePair.isBefore) }

    package var total: ByteCounts { counts.values.reduce(into: ByteCounts()) { $0.add($1) } }

    package var json: JSONValue { .array(peers.map(json(of:))) }

    private func json(of peer: String) -> JSONValue {
        let bytes = self[peer]
        return ["peer": .string(peer), "bytes_sent": .integer(bytes.sent), "bytes_received": .integer(bytes.received)]
    }
}
