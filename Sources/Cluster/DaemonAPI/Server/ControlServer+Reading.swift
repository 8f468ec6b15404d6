import ControlAPI
import Daemon
import Gossip
import Supervision
import Transport

/// Answers the requests that read transactions. The daemon has none itself, so it asks the nodes.
extension ControlServer {
    /// A ready node that answers questions about its pool.
    struct PoolOwner {
        let node: Node
        let questions: PoolQuestions
    }

    // MARK: One transaction

    /// Asks all nodes at once unless the request names one, because a transaction may not have reached all of them.
    func lookUp(_ id: String, _ request: ControlRequest, _ reply: Reply) throws(APIError) {
        let sources = try sources(named: request.query.node)
        var refusals: [NodeName: APIError] = [:]
        var isAnswered = false
        for source in sources {
            source.questions.ask(.lookUp(id: id)) { [waiters = parts.waiters] answer, text in
                waiters.hasChanged = true
                if case .refused(let error) = answer {
                    refusals[source.node.name] = error
                } else if !exchange(&isAnswered, with: true) {
                    reply.respond(200, [("Content-Type", "application/json")], Array(text) + [UInt8(ascii: "\n")])
                }
            }
        }
        let isOver = { isAnswered || sources.allSatisfy { refusals[$0.node.name] != nil || $0.node.state != .ready } }
        parts.waiters.once(isOver) {
            if exchange(&isAnswered, with: true) { return }
            reply.fail(Self.failure(ofLookUp: id, in: sources.map(\.node), refusals))
        }
    }

    /// Returns "not found" only if every node has said so.
    private static func failure(ofLookUp id: String, in nodes: [Node], _ refusals: [NodeName: APIError]) -> APIError {
        let errors = nodes.map { refusals[$0.name] ?? $0.notReady }
        if let other = errors.first(where: { $0.code != .transactionNotFound }) { return other }
        guard nodes.count > 1, TransactionID(hexadecimal: id) != nil else { return errors[0] }
        return APIError(.transactionNotFound, "none of the \(nodes.count) ready nodes has the transaction \(id)")
    }

    // MARK: The feed

    func beginFeed(_ request: ControlRequest, on connection: Connection, _ reply: Reply) throws(APIError) {
        let feed = try withAPIError(.badRequest, "invalid query") { try FeedRequest(request.head) }
        let name = request.query.node
        let owner: PoolOwner
        var refusal: String?
        do {
            owner = try source(of: feed.start, named: name)
        } catch {
            guard error.code == .unknownCursor, let restart = feed.restart else { throw error }
            owner = try source(of: restart, named: name)
            refusal = error.message.plain
        }
        let fields = request.fieldsOfStream(type: feed.contentType)
        let stream = FeedStream(feed, refusal: refusal, from: owner, to: connection, fields: fields, reply) {
            [mesh = parts.mesh] in name == nil && mesh.current.lastPools.mayHaveMore(than: owner.node.name)
        }
        try feedStreams.add(stream)
    }

    /// Returns the node that a cursor has come from, since no other can continue there. Otherwise returns the node
    /// with the most transactions.
    private func source(of start: FeedStart, named name: String?) throws(APIError) -> PoolOwner {
        guard case .after(let text) = start else {
            let sources = try sources(named: name)
            let count = { (source: PoolOwner) in self.parts.pools.lastPool(of: source.node)?.transactions ?? 0 }
            // Of several nodes with the most, this finds the first.
            return sources.max { count($0) < count($1) } ?? sources[0]
        }
        guard let cursor = FeedCursor(text) else {
            throw APIError(.unknownCursor, Sentence(UnknownCursor.malformed(text).description))
        }
        let candidates = try name.map(findNodes) ?? parts.nodes.all
        guard let origin = candidates.first(where: { cursor.isFrom($0.name.text) }) else {
            throw APIError(.unknownCursor, Sentence(UnknownCursor.ofAnotherNode.description))
        }
        return try sources(named: origin.name.text)[0]
    }

    // MARK: Choosing nodes

    /// Returns at least one node. Those that have caught up and have no problems come first.
    ///
    /// - Parameter name: a node or a role; nil for all nodes.
    private func sources(named name: String?) throws(APIError) -> [PoolOwner] {
        let candidates = try name.map(findNodes) ?? parts.nodes.all
        let names = Set(candidates.map(\.name))
        let sources = parts.pools.readyMembers.filter { names.contains($0.name) }.compactMap { node in
            node.driver.member?.questions.map { PoolOwner(node: node, questions: $0) }
        }
        guard sources.isEmpty else { return sources }
        let builtIn = candidates.filter(\.settings.traits.comesWithSupervisor)
        if builtIn.isEmpty, !candidates.isEmpty {
            let subject: Sentence = name.map { "\(node: $0) runs" } ?? "these nodes run"
            throw APIError(
                .conflict,
                "only the built-in node can be asked for transactions, and \(subject) another program"
            )
        }
        if name != nil, let node = builtIn.first { throw node.notReady }
        throw APIError.noReadyNode
    }
}
