import Hashing
import JSON

/// Reads messages. The tape is reused, so that reading a TRANSACTION allocates nothing.
struct MessageReader {
    private(set) var tape: JSONTape
    private let limits: GossipLimits

    init(limits: GossipLimits) {
        self.limits = limits
        tape = JSONTape(limits: JSONLimits(depth: limits.jsonDepth))
    }

    /// Reads one message. Its JSON entries are valid until the next call.
    mutating func read(_ bytes: UnsafeRawBufferPointer) throws(MessageError) -> Message {
        let root = try readValue(bytes)
        guard root.kind == .object else { throw .notAnObject }
        guard let type = tape.member("type", of: root) else { throw .noType }
        // TRANSACTION is on the hot path, so recognise it without allocating a String.
        if tape.isString(type, "TRANSACTION") {
            guard let data = tape.member("data", of: root, after: type) else {
                throw .badMember(type: "TRANSACTION", member: "data", expected: "an object")
            }
            return .transaction(data, isMissed: tape.member("missed", of: root) != nil)
        }
        guard let name = tape.string(of: type) else { throw .noType }
        return try read(typeName: name, root)
    }

    /// Reads any JSON value, such as a transaction without a message around it.
    mutating func readValue(_ bytes: UnsafeRawBufferPointer) throws(MessageError) -> JSONEntry {
        do {
            return try tape.parse(bytes)
        } catch {
            throw .notJSON(error)
        }
    }

    private func read(typeName: String, _ root: JSONEntry) throws(MessageError) -> Message {
        guard let type = MessageType(rawValue: typeName) else { throw .unknownType(String(typeName.prefix(64))) }
        let body = MessageBody(type: type, root: root, tape: tape, limits: limits)
        switch type {
        case .transaction, .success, .error: throw .unknownType(typeName)
        case .handshake: return .handshake(try body.handshake())
        case .subscribe: return .subscribe(try body.subscription())
        case .digest where tape.member("stop", of: root) != nil: return .stop
        case .digest: return .digest(try body.summary(body.data, "data"))
        case .summaries: return .summaries(try body.prefix(), try body.ranges())
        case .ids: return .ids(try body.prefix(), try body.ids(body.member("ids"), "data.ids"))
        case .want: return .want(try body.ids(body.data, "data"))
        case .have: return .have(try body.ids(body.data, "data"))
        case .graft: return .graft(try body.ids(body.data, "data"))
        case .prune: return .prune
        case .tunnels: return .tunnels(opened: try body.names("opened"), closed: try body.names("closed"))
        case .walk: return .walk(address: try body.address(), steps: try body.steps())
        case .shuffle: return .shuffle(addresses: try body.names("addresses"), steps: try body.steps())
        case .leave: return .leave(instead: body.member("instead").flatMap(tape.string(of:)))
        }
    }
}

/// The members of one message, checked as they are read.
struct MessageBody {
    let type: MessageType
    let root: JSONEntry
    let tape: JSONTape
    let limits: GossipLimits

    var data: JSONEntry? { tape.member("data", of: root) }

    func member(_ name: StaticString) -> JSONEntry? {
        data.flatMap { tape.member(name, of: $0) }
    }

    private func bad(_ member: String, _ expected: String) -> MessageError {
        .badMember(type: type.rawValue, member: member, expected: expected)
    }

    // MARK: HANDSHAKE

    func handshake() throws(MessageError) -> Handshake {
        guard let elements = data.flatMap(tape.elements(of:)) else { throw bad("data", "an array of addresses") }
        var addresses: [String] = []
        for element in elements {
            guard let address = tape.string(of: element) else { throw bad("data", "an array of strings") }
            addresses.append(address)
        }
        return Handshake(addresses: addresses, node: try nativeNode())
    }

    /// Reads the part of a HANDSHAKE that only native peers send; nil for a naive peer. A naive peer may use the same
    /// names for something else, so only the feature `native/1` marks a native one.
    private func nativeNode() throws(MessageError) -> Handshake.NativeNode? {
        guard let features = tape.member("features", of: root).flatMap(tape.elements(of:)),
            features.contains(where: { tape.isString($0, "native/1") }),
            let node = tape.member("node", of: root)
        else { return nil }
        guard let id = tape.member("id", of: node).flatMap(name(_:)) else {
            throw bad("node.id", "a name of \(Self.nameForm)")
        }
        guard let digits = tape.member("incarnation", of: node).flatMap(tape.string(of:)),
            let incarnation = UInt64(digits, radix: 16)
        else { throw bad("node.incarnation", "1 to 16 hexadecimal digits") }
        return Handshake.NativeNode(
            identity: NodeIdentity(id: id, incarnation: incarnation),
            address: tape.member("address", of: node).flatMap(tape.string(of:)),
            pool: try summary(tape.member("pool", of: node), "node.pool"),
            details: details(of: node)
        )
    }

    /// Reads the optional details. Missing or unexpected ones are ignored, since later versions may send other
    /// things.
    private func details(of node: JSONEntry) -> NativeDetails {
        var details = NativeDetails()
        details.isIntroduced = tape.member("introduced", of: node) != nil
        details.isUnanswered = tape.member("unanswered", of: node) != nil
        details.fingerprint = word(tape.member("peers", of: node))
        details.validationTag = word(tape.member("validates", of: node))
        details.unproven = strings(tape.member("unproven", of: node))
        if let tunnels = tape.member("tunnels", of: node).flatMap(tape.elements(of:)) {
            details.tunnels = tunnels.prefix(limits.maxTunnels).compactMap(name(_:))
        }
        details.neighbour = tape.member("neighbour", of: node).flatMap(tape.string(of:)).flatMap(
            NeighbourSignal.init(rawValue:)
        )
        return details
    }

    private func word(_ digits: JSONEntry?) -> UInt64? {
        digits.flatMap(tape.string(of:)).flatMap { UInt64($0, radix: 16) }
    }

    private func strings(_ entry: JSONEntry?) -> [String] {
        guard let elements = entry.flatMap(tape.elements(of:)) else { return [] }
        return elements.compactMap(tape.string(of:))
    }

    // MARK: SUBSCRIBE

    /// Reads a SUBSCRIBE message. `data` and each of its members may be missing or null.
    func subscription() throws(MessageError) -> Subscription {
        var ignored = keys(of: root, besides: ["type", "data"])
        guard let data, data.kind != .null else { return Subscription(ignoredFields: ignored) }
        guard data.kind == .object else { throw bad("data", #"an object such as {"since":"now"}"#) }
        ignored += keys(of: data, besides: ["since", "last", "match"])
        let since = try optionalMember("since", #"a cursor, or "now""#, tape.string(of:))
        let last = try optionalMember("last", "a number of transactions") {
            tape.integer(of: $0).flatMap { $0 >= 0 ? Int($0) : nil }
        }
        let filter = try optionalMember("match", FeedFilter.expectation) { entry in
            tape.withVerbatimText(of: entry) { FeedFilter(String(decoding: $0, as: UTF8.self)) }
        }
        return Subscription(start: FeedStart(since: since, last: last), filter: filter, ignoredFields: ignored)
    }

    private func optionalMember<Value>(_ name: StaticString, _ expected: String, _ read: (JSONEntry) -> Value?)
        throws(MessageError) -> Value?
    {
        guard let entry = member(name), entry.kind != .null else { return nil }
        guard let value = read(entry) else { throw bad("data.\(name)", expected) }
        return value
    }

    /// Returns a few of an object's other keys, shortened, because the node keeps them until it answers.
    private func keys(of object: JSONEntry, besides known: [String]) -> [String] {
        let keys = tape.members(of: object)?.compactMap { tape.string(of: $0.key) } ?? []
        return keys.filter { !known.contains($0) }.prefix(8).map { String($0.unicodeScalars.prefix(64)) }
    }

    // MARK: Names

    private static let nameForm = "1 to \(GossipLimits.nameBytes) bytes without control characters"

    /// Returns the name of a node, or an address. Returns nil if the text has control characters, or is too long to be
    /// stored and forwarded.
    private func name(_ entry: JSONEntry) -> String? {
        guard let text = tape.string(of: entry), (1...GossipLimits.nameBytes).contains(text.utf8.count) else {
            return nil
        }
        return text.utf8.allSatisfy { $0 >= 0x20 } ? text : nil
    }

    /// Reads a list of at most ``GossipLimits/namesPerMessage`` names.
    func names(_ name: StaticString) throws(MessageError) -> [String] {
        guard let elements = member(name).flatMap(tape.elements(of:)) else {
            throw bad("data.\(name)", "an array of strings")
        }
        var result: [String] = []
        for element in elements {
            guard result.count < limits.namesPerMessage, let text = self.name(element) else {
                throw bad("data.\(name)", "at most \(limits.namesPerMessage) names of \(Self.nameForm)")
            }
            result.append(text)
        }
        return result
    }

    func address() throws(MessageError) -> String {
        guard let text = member("address").flatMap(tape.string(of:)) else { throw bad("data.address", "an address") }
        return text
    }

    func steps() throws(MessageError) -> Int {
        guard let steps = member("steps").flatMap(tape.integer(of:)), (0...Int64(limits.walkSteps)).contains(steps)
        else { throw bad("data.steps", "a whole number from 0 to \(limits.walkSteps)") }
        return Int(steps)
    }

    // MARK: Reconciliation

    func summary(_ entry: JSONEntry?, _ name: String) throws(MessageError) -> PoolSummary {
        guard let entry,
            let count = tape.member("count", of: entry).flatMap(tape.integer(of:)),
            (0...Int64(Int32.max)).contains(count),
            let digits = tape.member("fingerprint", of: entry),
            let fingerprint = tape.withString(of: digits, Hexadecimal.number) ?? nil
        else { throw bad(name, "a count and a fingerprint of 1 to 32 hexadecimal digits") }
        return PoolSummary(count: Int(count), fingerprint: fingerprint)
    }

    func prefix() throws(MessageError) -> IDPrefix {
        guard let digits = member("prefix").flatMap(tape.string(of:)), let prefix = IDPrefix(digits) else {
            throw bad("data.prefix", "up to \(IDPrefix.maxDepth) lower-case hexadecimal digits")
        }
        return prefix
    }

    func ranges() throws(MessageError) -> [PoolSummary] {
        var result: [PoolSummary] = []
        if let ranges = member("ranges").flatMap(tape.elements(of:)) {
            for range in ranges.prefix(17) { result.append(try summary(range, "data.ranges")) }
        }
        guard result.count == 16 else { throw bad("data.ranges", "an array of 16 summaries") }
        return result
    }

    func ids(_ entry: JSONEntry?, _ name: String) throws(MessageError) -> [TransactionID] {
        guard let elements = entry.flatMap(tape.elements(of:)) else { throw bad(name, "an array of identities") }
        var result: [TransactionID] = []
        for element in elements {
            guard result.count < limits.idsPerMessage else {
                throw bad(name, "at most \(limits.idsPerMessage) identities")
            }
            guard let id = tape.withString(of: element, { Digest256(hexadecimal: $0) }) ?? nil else {
                throw bad(name, "identities of 64 hexadecimal digits")
            }
            result.append(id)
        }
        return result
    }
}
