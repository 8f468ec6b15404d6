import JSON
import Supervision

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

    /// - Parameter nodes: returns the nodes for which a name stands; nil if there are none.
    package init(_ fields: FieldReader, nodes: (String) -> [NodeName]? = { NodeName(linkEnd: $0).map { [$0] } })
        throws(DocumentError)
    {
        try fields.expect(FaultsDocument.fieldNames)
        let document = try FaultsDocument(fields)
        func find(_ word: String) throws(DocumentError) -> [NodeName] {
            guard let found = nodes(word) else { throw .unknownNode(word) }
            return found
        }
        self.init()
        revision = document.revision
        seed = document.seed
        let groups = try document.partition.map { words throws(DocumentError) in Array(try words.map(find).joined()) }
        try Self.checking("partition") { () throws(FaultError) in
            try divide(into: groups, silently: document.isPartitionSilent)
        }
        for link in document.links {
            let pairs = Self.pairs(try find(link.from), try find(link.to))
            try Self.checking("links") { () throws(FaultError) in
                for (from, to) in pairs { try impair(from: from, to: to, link.impairment) }
            }
        }
        for (name, links, isSilent) in [("down", document.down, false), ("down_silent", document.silentlyDown, true)] {
            for words in links {
                let pairs = Self.pairs(try find(words[0]), try find(words[1]))
                try Self.checking(name) { () throws(FaultError) in
                    for (one, other) in pairs { try takeDown(one, other, silently: isSilent) }
                }
            }
        }
        guard impaired.count <= Self.maxLinks else { throw fields.bad("links", "\(Self.maxLinks) links at most") }
    }

    /// Returns every pair of two different nodes. A link from one node to itself is kept, so that the caller rejects it.
    private static func pairs(_ ones: [NodeName], _ others: [NodeName]) -> [(NodeName, NodeName)] {
        let all = ones.flatMap { first in others.map { (first, $0) } }
        return all.count == 1 ? all : all.filter { $0 != $1 }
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
            partition: partition.map { $0.map(\.text) },
            isPartitionSilent: isPartitionSilent,
            down: Self.names(of: down.subtracting(silentlyDown)),
            silentlyDown: Self.names(of: silentlyDown),
            links: impaired.map { FaultsDocument.Link(from: $0.from.text, to: $0.to.text, impairment: $0.impairment) },
            seed: seed,
            contacts: contacts.sorted()
        )
        return document.json
    }

    private static func names(of pairs: Set<NodePair>) -> [[String]] {
        pairs.sorted().map { [$0.first.text, $0.second.text] }
    }
}

extension FieldFormat<Faults> {
    static let faults = FieldFormat(
        read: { reader, name throws(DocumentError) in try Faults(try reader.object(name)) },
        write: { $0.json },
        schema: { JSONSchema.reference("Faults") }
    )
}
