import ClusterConfig
import ControlAPI
import Daemon
import JSON
import Supervision
import Transport
import WireModel

/// Requests about the faults of links, answered when every worker or the wire has applied them.
extension ControlServer {
    func answerSetFaults(_ request: ControlRequest, _ reply: Reply) throws(APIError) {
        let wanted = try request.faults { word in
            NodeName(linkEnd: word).map { [$0] } ?? (RoleName.isValid(word) ? try? findNodes(word).map(\.name) : nil)
        }
        if let revision = wanted.revision, revision != cluster.faults.current.revision {
            throw APIError(.conflict, "the faults have changed since they were read; read them again and retry")
        }
        for name in wanted.nodes.sorted() where parts.nodes[name] == nil {
            guard name == .client else { throw APIError.noNode(name.text) }
            guard network.hasClient else { throw APIError(.nodeNotFound, APIError.noClient) }
        }
        let named = Set(wanted.nodes).subtracting(cluster.faults.current.nodes)
        if let job = parts.nodes.all.first(where: { $0.wanted.isJob && named.contains($0.name) }) {
            throw APIError(
                .conflict,
                "\(job.wanted.mention) is a job, and faults cannot be applied to jobs; leave it out"
            )
        }
        if !wanted.isEmpty { try network.require(for: "faults") }
        try network.requireApplicable(wanted)
        // A hunt gives all links the same fault, and learns from `met` whether the fault had an effect.
        if !parts.isHuntCopy { try network.requireSuitableTraffic(for: wanted) }
        try replaceFaults(with: wanted) { reply(.success($0)) }
    }

    /// Ends every fault. The nodes come last, so that a resumed node finds its links healed.
    func answerHeal(_ reply: Reply) throws(APIError) {
        network.traps.releaseAll()
        try replaceFaults(with: Faults()) { [self] answer in
            healNodes { error in reply(error.map { .failure($0) } ?? .success(answer)) }
        }
    }

    /// - Parameter applied: receives the response body when the new faults are in effect on all links.
    private func replaceFaults(with faults: Faults, applied: @escaping (JSONValue) -> Void) throws(APIError) {
        try withAPIError(.internalError, "the faults were not set, because they cannot be saved") {
            try cluster.faults.set(faults)
        }
        let (present, contacts) = (cluster.faults.current, network.keepContacts())
        parts.syncs.request(within: nil) { _ in applied(present.json(met: contacts())) }
    }

    /// Empties the tables of a node's NAT, and answers when the wire process has done so, too.
    func rebind(_ node: Node, _ reply: Reply) throws(APIError) {
        guard node.settings.place.nat != nil else {
            throw APIError(
                .conflict,
                "cannot rebind \(node: node.name): it is not behind a NAT. "
                    + "To put it behind one, add this to cluster.yaml: "
                    + "overrides: {\(node.name): {nat: port-restricted}}"
            )
        }
        try network.require(for: "NATs")
        network.book.record(.rebound(node: node.name))
        parts.events.record(.faults, node: node.name, message: "\(node: node.name): its NAT has forgotten all mappings")
        let sync = parts.syncs.request()
        parts.waiters.once({ [network] in network.hasSynced(sync) }) { reply(.success(node.statusJSON)) }
    }

    /// Has the wire hold a message, and answers when it does.
    func setTrap(_ name: String, _ request: ControlRequest, on connection: Connection, _ reply: Reply) throws(APIError)
    {
        let query = request.query
        if let operation = query.fileOperation {
            return try network.traps.set(try fileTrap(for: operation, query), named: name, for: connection.id) {
                reply($0)
            }
        }
        let trap = Trap(
            id: network.traps.makeID(),
            type: query.messageType,
            from: try query.sender.map(findNode)?.name,
            to: try query.receiver.map(findNode)?.name,
            nth: query.nth,
            deliversHalf: query.deliversHalf,
            holdsAll: query.holdsAll
        )
        if let from = trap.from, from == trap.to { throw APIError(.badRequest, "\(FaultError.linkToItself(from))") }
        try network.requireWire(for: "traps")
        try network.traps.set(trap, named: name, for: connection.id) { reply($0) }
    }
}
