import ControlAPI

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
        do {
            try cluster.setFaults(faults)
        } catch {
            throw APIError(.internalError, "the faults were not set, because they cannot be saved: \(error)")
        }
        let (present, sync) = (cluster.faults, cluster.syncNodes())
        cluster.once({ [cluster] in cluster.hasSynced(sync) }) { reply(.success(present.json)) }
    }

    /// Programs of the user's own apply no faults, so the wire has to, and it can drop only what it can tell apart.
    private func requireApplicable(_ faults: Faults) throws(APIError) {
        if !faults.isEmpty { try cluster.wire.require(for: "faults") }
        if !faults.areBasic, let note = cluster.noteOnOldWorkers { throw APIError(.conflict, note) }
        if faults.impaired.contains(where: \.impairment.retransmits) {
            try cluster.wire.requireCurrentProcess(for: "retransmissions")
        }
        for (from, to, impairment) in faults.impaired where !impairment.drops.isEmpty {
            guard let form = cluster.interception.links.otherProtocol(between: from, to) else { continue }
            guard form == .lines else {
                throw APIError(
                    .badRequest,
                    "\(from) and \(to) speak \(form.name), and only messages of WebSocket and lines of JSON can be "
                        + "dropped by type; use --loss, --delay or --down"
                )
            }
            try cluster.wire.requireCurrentProcess(for: "dropped lines")
        }
    }
}
