import ClusterFiles
import ControlAPI
import Posix
import Supervision
import WireCalls
import WireModel

/// Applies the faults of links and of disks.
extension Network {
    package var faults: Faults { endpoints.faults }

    /// Replaces the faults. If a link has healed, aborts the `connect` calls that hang on it, so that the programs dial
    /// again.
    package func apply(_ faults: Faults) {
        let slowedBefore = endpoints.slowedSenders
        voidFault = voidFault ?? firstObstacle(to: endpoints.faults.impaired)
        endpoints.faults = faults
        let resized = slowedBefore.symmetricDifference(endpoints.slowedSenders)
        connector.handshakes.faultsChanged()
        warnOfOutsideServers()
        links.faultsChanged()
        connector.contacts.faultsChanged()
        wire.process.send(.faults(faults))
        let healed = connector.hanging.removeHealed(under: faults)
        for calls in intercepted.all {
            if let sockets = healed[calls.node] { calls.endConnections(sockets) }
            if resized.contains(calls.node) { calls.resizeSendBuffers() }
        }
    }

    /// Starts collecting the effects of the faults that were just replaced. Call the result once, after the next sync.
    package func keepContacts() -> () -> Set<FaultContact> {
        let revision = faults.revision ?? 0
        connector.contacts.keep(before: revision)
        return { [connector] in connector.contacts.take(before: revision) }
    }

    /// Throws if the wire is needed for these faults, and cannot apply them.
    package func requireApplicable(_ faults: Faults) throws(APIError) {
        if faults.impaired.contains(where: \.impairment.retransmits) { try requireWire(for: "retransmissions") }
        if faults.impaired.contains(where: \.impairment.needsDatagrams) {
            guard needsWire else {
                throw APIError(
                    .badRequest,
                    "only datagrams can be duplicated or reordered, and built-in nodes send none"
                )
            }
            try requireWire(for: "faults of datagrams")
        }
    }

    /// Throws if the fault of a link is new, and cannot affect what its nodes speak.
    package func requireSuitableTraffic(for wanted: Faults) throws(APIError) {
        let new = wanted.impaired.filter { $0.impairment != faults.impairment(from: $0.from, to: $0.to) }
        if let obstacle = firstObstacle(to: new) { throw APIError(.badRequest, obstacle) }
    }

    /// Returns why one of these faults cannot affect the traffic of its link; nil if nothing rules any of them out.
    func firstObstacle(to impaired: [(from: NodeName, to: NodeName, impairment: LinkImpairment)]) -> Sentence? {
        let selective = impaired.filter { $0.impairment.losesMessages || $0.impairment.needsDatagrams }
        guard hasWire, !selective.isEmpty else { return nil }
        var open = OpenSockets(book)
        let datagramUsers = endpoints.all.filter { node in
            node.hasExchangedDatagrams || open.of(node.settings.name).contains { $0.transport == .udp }
        }
        let names = Set(datagramUsers.map(\.name))
        // The wire does not report what the client speaks, so its links are skipped.
        for (from, to, impairment) in selective {
            guard let sender = endpoints[from], let receiver = endpoints[to] else { continue }
            let traffic = LinkTraffic(
                protocols: [sender.protocols, receiver.protocols],
                mayUseDatagrams: names.contains(from) || names.contains(to),
                haveTypedDatagrams: links.haveTypedDatagrams(from, to)
            )
            if let obstacle = traffic.obstacle(to: impairment) { return "\(node: from) and \(node: to) \(obstacle)" }
        }
        return nil
    }

    /// Closes all connections between nodes, and drops the messages that are delayed or held in them. NATs and
    /// firewalls forget all flows.
    package func discardTraffic() {
        if plan.carrier.needsWireProcess { wire.process.send(.forgetPipes) }
        for node in book.places.keys where book.isGuarded(node) { book.record(.rebound(node: node)) }
        let groups = endpoints.all.map { [$0.name] }
        if groups.count > 1 {
            var apart = Faults()
            DaemonLog.noting { try apart.divide(into: groups) }
            wire.process.send(.faults(apart))
            wire.process.send(.faults(faults))
        }
        traps.releaseAll()
    }

    // MARK: Disks

    /// Nil unless power cuts are allowed.
    package var pageCache: PageCache? { intercepted.pageCache }

    /// Forgets what the nodes have not synchronised.
    ///
    /// - Parameter root: the folder below which the files of new processes are followed; nil for none.
    package func followFiles(within root: String?) {
        intercepted.pageCache = root.map { PageCache(layout, within: $0, loop) }
    }

    /// Chooses which further calls on files we intercept in the nodes' next processes, and forgets the earlier calls.
    package func prepareDisks(forTraps: Bool, forErrors: Bool) {
        intercepted.addedCalls = (forTraps ? [.sync, .file] : []) + (forErrors ? [.sync, .write] : [])
        _ = traps.files.takeCalls()
        intercepted.interrupted = InterruptedNodes()
    }

    package func requireFileTraps() throws(APIError) {
        try require(.file, for: "traps for calls on files", option: "files")
    }

    package func requireDiskErrors() throws(APIError) { try require(.write, for: "failing disks", option: "errors") }

    private func require(_ calls: InterceptedCall.Kind, for purpose: String, option: String) throws(APIError) {
        guard plan.observesConnections, intercepted.addedCalls.contains(calls) else {
            throw APIError(.conflict, "\(purpose) need `wire: all` in cluster.yaml, and a reset with \(option)=true")
        }
        try require(for: purpose)
    }

    package func noteStopForClock(of name: NodeName) { intercepted.interrupted.stoppedForClock.insert(name) }

    package func noteWriteStoppedForClock(of name: NodeName) { intercepted.interrupted.stoppedInWrite.insert(name) }

    package func disk(of name: NodeName) -> NodeDisk? { endpoints[name]?.disk }

    var interceptsSyncs: Bool { pageCache != nil || plan.wire == .all && allowsSlowDisks }

    package func requireSlowDisks() throws(APIError) {
        guard plan.wire == .all || pageCache != nil else {
            throw APIError(.conflict, "a slow disk needs `wire: all` in cluster.yaml")
        }
        try require(for: "slow disks")
        if interceptsSyncs { return }
        throw APIError(
            .conflict,
            "the syncs of the nodes are not intercepted; a slow disk needs a reset with disks=true"
        )
    }
}
