import JSON

extension Faults: Codable {
    package init(from decoder: any Decoder) throws { try self.init(try FieldReader(JSONValue(from: decoder))) }
    package func encode(to encoder: any Encoder) throws { try json.encode(to: encoder) }
}

/// Converts the faults from and to a ``FaultsDocument``.
extension Faults {
    /// The most directions of links with a fault.
    private static let maxLinks = 100_000

    package init(parsing bytes: some Sequence<UInt8>) throws(DocumentError) {
        try self.init(try FieldReader(parsing: bytes))
    }

    /// - Parameter nodes: returns the nodes for which a name stands.
    package init(_ fields: FieldReader, nodes: (String) -> [String] = { [$0] }) throws(DocumentError) {
        try fields.expect(FaultsDocument.fieldNames)
        let document = try FaultsDocument(fields)
        self.init()
        revision = document.revision
        seed = document.seed
        try Self.checking("partition") { () throws(FaultError) in
            let groups = document.partition.map { $0.flatMap(nodes) }
            try divide(into: groups, silently: document.isPartitionSilent)
        }
        try Self.checking("links") { () throws(FaultError) in
            for link in document.links {
                for (from, to) in Self.pairs(link.from, link.to, nodes) {
                    try impair(from: from, to: to, link.impairment)
                }
            }
        }
        try Self.checking("down") { () throws(FaultError) in
            try takeDown(document.down, nodes, silently: false)
        }
        try Self.checking("down_silent") { () throws(FaultError) in
            try takeDown(document.silentlyDown, nodes, silently: true)
        }
        guard impaired.count <= Self.maxLinks else { throw fields.bad("links", "\(Self.maxLinks) links at most") }
    }

    private mutating func takeDown(
        _ links: [[String]],
        _ nodes: (String) -> [String],
        silently: Bool
    ) throws(FaultError) {
        for names in links {
            for (one, other) in Self.pairs(names[0], names[1], nodes) {
                try takeDown(one, other, silently: silently)
            }
        }
    }

    /// Returns the pairs of different nodes for which two names stand. If there are none, returns the names themselves.
    private static func pairs(_ one: String, _ other: String, _ nodes: (String) -> [String]) -> [(String, String)] {
        let pairs = nodes(one).flatMap { first in nodes(other).filter { $0 != first }.map { (first, $0) } }
        return pairs.isEmpty ? [(one, other)] : pairs
    }

    private static func checking(_ name: String, _ change: () throws(FaultError) -> Void) throws(DocumentError) {
        do {
            try change()
        } catch {
            throw .senseless(path: name, problem: "\(error)")
        }
    }

    package var json: JSONValue { json(met: []) }

    /// Returns the answer to a request that has set these faults.
    ///
    /// - Parameter contacts: what the replaced faults have affected.
    package func json(met contacts: Set<FaultContact>) -> JSONValue {
        let document = FaultsDocument(
            revision: revision,
            partition: partition,
            isPartitionSilent: isPartitionSilent,
            down: Self.names(of: down.subtracting(silentlyDown)),
            silentlyDown: Self.names(of: silentlyDown),
            links: impaired.map { FaultsDocument.Link(from: $0.from, to: $0.to, impairment: $0.impairment) },
            seed: seed,
            contacts: contacts.sorted()
        )
        return document.json
    }

    private static func names(of pairs: Set<NodePair>) -> [[String]] {
        pairs.sorted().map { [$0.first, $0.second] }
    }
}

extension FieldFormat<Faults> {
    static let faults = FieldFormat(
        read: { reader, name throws(DocumentError) in try Faults(try reader.object(name)) },
        write: { $0.json },
        schema: { JSONSchema.reference("Faults") }
    )
}
