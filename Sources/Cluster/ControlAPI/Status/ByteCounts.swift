import JSON

/// The bytes that a node has sent and received. A lost message counts as sent, and not as received.
package struct ByteCounts: Codable, Equatable, Sendable {
    package var sent: Int
    package var received: Int

    package init(sent: Int = 0, received: Int = 0) {
        self.sent = sent
        self.received = received
    }

    package mutating func add(_ other: ByteCounts) {
        sent += other.sent
        received += other.received
    }
}

/// The bytes that one node has exchanged with each of its present and former peers.
package struct PeerTraffic: Codable, Equatable, Sendable {
    private var counts: [String: ByteCounts] = [:]

    package init() {}

    package subscript(peer: String) -> ByteCounts {
        get { counts[peer] ?? ByteCounts() }
        set { counts[peer] = newValue == ByteCounts() ? nil : newValue }
    }

    package var peerCount: Int { counts.count }

    /// The peers' names, ordered by node number.
    package var peers: [String] { counts.keys.sorted(by: String.areInNumberOrder) }

    package var total: ByteCounts { counts.values.reduce(into: ByteCounts()) { $0.add($1) } }
}

extension PeerTraffic {
    fileprivate struct Entry: APIDocument {
        /// JavaScript can represent the highest count that is read, and sums of a thousand cannot overflow.
        private static let byteCount = FieldFormat.count(in: 0...(1 << 53))

        var peer = ""
        var bytes = ByteCounts()

        static var blank: Self { Entry() }

        mutating func declareFields(_ fields: inout FieldCoder) {
            fields.required("peer", &peer, .text)
            fields.required("bytes_sent", &bytes.sent, Self.byteCount)
            fields.required("bytes_received", &bytes.received, Self.byteCount)
        }
    }

    /// Reads the member `traffic`.
    package init(in fields: FieldReader) throws(DocumentError) {
        self = try FieldFormat.peerTraffic.read(fields, "traffic")
    }

    package var json: JSONValue { FieldFormat.peerTraffic.write(self) }

    fileprivate init(_ entries: [Entry]) {
        for entry in entries { counts[entry.peer] = entry.bytes }
    }

    fileprivate var entries: [Entry] { peers.map { Entry(peer: $0, bytes: self[$0]) } }
}

extension FieldFormat<PeerTraffic> {
    /// An array with an object for each peer.
    static let peerTraffic: Self = FieldFormat<[PeerTraffic.Entry]>.objects()
        .converted(read: { PeerTraffic($0) }, write: { $0.entries })
}
