import ControlAPI
import WireModel

/// Requests about the faults of links, answered when every worker has applied them.
extension ControlServer {
    func answerSetFaults(_ request: ControlRequest, _ reply: Reply) throws(APIError) {
        let wanted = try request.faults()
        if let revision = wanted.revision, revision != cluster.faults.revision {
            throw APIError(.conflict, "the faults have changed since they were read; read them again and retry")
        }
        for name in wanted.nodes.sorted(by: NodePair.isBefore) where cluster.node(name)?.name != name {
            throw APIError.noNode(name)
        }
        try requireApplicable(wanted)
        try replaceFaults(with: wanted, replyingWhenApplied: reply)
    }

    func answerHeal(_ reply: Reply) throws(APIError) {
        cluster.interception.traps.releaseAll()
        try replaceFaults(with: Faults(), replyingWhenApplied: reply)
    }

    private func replaceFaults(with faults: Faults, replyingWhenApplied reply: Reply) throws(APIError) {
        if cluster.shutdown != nil { throw .goingDown }
        try withAPIError(.internalError, "the faults were not set, because they cannot be saved") {
            try cluster.setFaults(faults)
        }
        let (present, sync) = (cluster.faults, cluster.syncNodes())
        let revision = present.revision ?? 0
        cluster.interception.contacts.keep(before: revision)
        cluster.waiters.once({ [cluster] in cluster.hasSynced(sync) }) { [cluster] in
            reply(.success(present.json(met: cluster.interception.contacts.take(before: revision))))
        }
    }

    /// Programs of the user's own apply no faults, so the wire has to, and it can drop only what it can tell apart.
    private func requireApplicable(_ faults: Faults) throws(APIError) {
        if !faults.isEmpty { try cluster.wire.require(for: "faults") }
        if !faults.areBasic, let note = cluster.noteOnOldWorkers { throw APIError(.conflict, note) }
        if faults.impaired.contains(where: \.impairment.retransmits) {
            try cluster.wire.requireProcess(since: 1, for: "retransmissions")
        }
        if faults.impaired.contains(where: \.impairment.needsDatagrams) {
            guard cluster.wire.isNeeded else {
                throw APIError(
                    .badRequest,
                    "only datagrams can be duplicated or reordered, and built-in nodes send none"
                )
            }
            try cluster.wire.requireProcess(since: 2, for: "faults of datagrams")
        }
        for (from, to, impairment) in faults.impaired where !impairment.drops.isEmpty {
            try requireTypes(between: from, to)
        }
    }

    /// Throws if two nodes have talked, and nothing that they have said could be dropped by its type.
    private func requireTypes(between one: String, _ other: String) throws(APIError) {
        let links = cluster.interception.links
        let (form, datagrams) = (links.streamProtocol(between: one, other), links.haveTypedDatagrams(one, other))
        if datagrams == true || form == .webSocket || form == nil && datagrams == nil { return }
        if form?.canDropByType == true { return try cluster.wire.requireProcess(since: 1, for: "dropped lines") }
        throw APIError(
            .badRequest,
            "\(one) and \(other) speak \(form?.name ?? "in datagrams without a type"), and only messages of WebSocket "
                + "and of JSON can be dropped by type; use --packet-loss, --delay or --down"
        )
    }
}
