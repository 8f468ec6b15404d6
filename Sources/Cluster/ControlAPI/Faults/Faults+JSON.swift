import JSON

/// Reads and writes the document of `PUT /v1/faults`.
extension Faults {
    /// The most directions of links with a fault.
    private static let maxLinks = 100_000

    package init(parsing bytes: some Sequence<UInt8>) throws(DocumentError) {
        try self.init(try FieldReader(parsing: bytes))
    }

    /// - Parameter nodes: returns the nodes for which a name stands.
    package init(_ fields: FieldReader, nodes: (String) -> [String] = { [$0] }) throws(DocumentError) {
        self.init()
        // A client may send an answer back as its next request, so `met` is allowed, and ignored.
        try fields.expect(["partition", "partition_silent", "down", "down_silent", "links", "seed", "revision", "met"])
        revision = try fields.optionalInteger("revision", in: 0...Int.max)
        seed = UInt64(try fields.optionalInteger("seed", in: 0...Int.max) ?? 0)
        let groups = (try fields.optional("partition", fields.lists) ?? []).map { $0.flatMap(nodes) }
        let isSilent = try fields.optional("partition_silent", fields.bool) ?? false
        try Self.checking("partition") { () throws(FaultError) in try divide(into: groups, silently: isSilent) }
        for link in try fields.optional("links", fields.objects) ?? [] { try readLink(link, nodes) }
        for (name, isSilent) in [("down", false), ("down_silent", true)] {
            for pair in try fields.optional(name, fields.lists) ?? [] {
                guard pair.count == 2 else { throw fields.bad(name, "pairs of nodes") }
                try Self.checking(name) { () throws(FaultError) in
                    for (one, other) in Self.pairs(pair[0], pair[1], nodes) {
                        try takeDown(one, other, silently: isSilent)
                    }
                }
            }
        }
        guard impaired.count <= Self.maxLinks else { throw fields.bad("links", "\(Self.maxLinks) links at most") }
    }

    /// Returns the pairs of different nodes for which two names stand. If there are none, returns the names themselves.
    private static func pairs(_ one: String, _ other: String, _ nodes: (String) -> [String]) -> [(String, String)] {
        let pairs = nodes(one).flatMap { first in nodes(other).filter { $0 != first }.map { (first, $0) } }
        return pairs.isEmpty ? [(one, other)] : pairs
    }

    private mutating func readLink(_ link: FieldReader, _ nodes: (String) -> [String]) throws(DocumentError) {
        try link.expect([
            "from", "to", "delay_seconds", "loss", "retransmits", "duplicate", "reorder", "bytes_per_second", "drop",
        ])
        let sender = try link.string("from")
        let receiver = try link.string("to")
        let impairment = try LinkImpairment(link)
        try Self.checking("links") { () throws(FaultError) in
            for (from, to) in Self.pairs(sender, receiver, nodes) { try impair(from: from, to: to, impairment) }
        }
    }

    private static func checking(_ name: String, _ change: () throws(FaultError) -> Void) throws(DocumentError) {
        do {
            try change()
        } catch {
            throw .senseless(path: name, problem: "\(error)")
        }
    }

    package var json: JSONValue {
        [
            "revision": .optional(revision, JSONValue.integer),
            "partition": .array(partition.map { .array($0.map(JSONValue.string)) }),
            "partition_silent": .bool(isPartitionSilent),
            "down": Self.list(down.subtracting(silentlyDown)),
            "down_silent": Self.list(silentlyDown),
            "links": .array(
                impaired.map { from, to, impairment in
                    impairment.json(with: ["from": .string(from), "to": .string(to)])
                }
            ),
            "seed": .integer(seed),
        ]
    }

    /// Returns the answer to a request that has set these faults.
    ///
    /// - Parameter contacts: what the replaced faults have affected.
    package func json(met contacts: Set<FaultContact>) -> JSONValue {
        contacts.isEmpty ? json : json.adding("met", .array(contacts.sorted().map(\.json)))
    }

    private static func list(_ pairs: Set<NodePair>) -> JSONValue {
        .array(pairs.sorted().map { [.string($0.first), .string($0.second)] })
    }
}

extension LinkImpairment {
    init(_ fields: FieldReader) throws(DocumentError) {
        let maxSeconds = Double(Self.maxDelayMilliseconds) / 1_000
        let delay = try fields.optional("delay_seconds", fields.double) ?? 0
        guard (0...maxSeconds).contains(delay) else {
            throw fields.bad("delay_seconds", "a number from 0 to \(Int(maxSeconds))")
        }
        let loss = try Self.probability("loss", fields)
        self.init(
            delayMilliseconds: Int((delay * 1_000).rounded()),
            loss: loss,
            bytesPerSecond: try fields.optionalInteger("bytes_per_second", in: Self.rates),
            drops: try Self.drops(fields)
        )
        retransmits = try fields.optional("retransmits", fields.bool) == true && loss > 0
        duplication = try Self.probability("duplicate", fields)
        reordering = try Self.probability("reorder", fields)
    }

    private static func probability(_ name: String, _ fields: FieldReader) throws(DocumentError) -> Double {
        let probability = try fields.optional(name, fields.double) ?? 0
        guard (0...1).contains(probability) else { throw fields.bad(name, "a number from 0 to 1") }
        return probability
    }

    private static func drops(_ fields: FieldReader) throws(DocumentError) -> [MessageDrop] {
        var drops: [MessageDrop] = []
        for drop in try fields.optional("drop", fields.objects) ?? [] {
            try drop.expect(["type", "first"])
            let type = try drop.string("type")
            guard (1...MessageDrop.maxTypeLength).contains(type.utf8.count), !drops.contains(where: { $0.type == type })
            else { throw drop.bad("type", "1 to \(MessageDrop.maxTypeLength) bytes, each type once") }
            let limit = try drop.optionalInteger("first", in: MessageDrop.counts)
            drops.append(MessageDrop(type: type, limit: limit))
        }
        return drops
    }

    /// Returns an object with the given members, followed by those of the impairment.
    func json(with members: JSONObject) -> JSONValue {
        var document = members
        document["delay_seconds"] = .seconds(Double(delayMilliseconds) / 1_000)
        document["loss"] = JSONNumber(loss).map(JSONValue.number) ?? .null
        if retransmits { document["retransmits"] = true }
        if duplication > 0 { document["duplicate"] = JSONNumber(duplication).map(JSONValue.number) }
        if reordering > 0 { document["reorder"] = JSONNumber(reordering).map(JSONValue.number) }
        document["bytes_per_second"] = .optional(bytesPerSecond, JSONValue.integer)
        document["drop"] = .array(
            drops.map { ["type": .string($0.type), "first": .optional($0.limit, JSONValue.integer)] }
        )
        return .object(document)
    }
}
