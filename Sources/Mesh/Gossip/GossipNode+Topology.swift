import Basics
import WebSocket

/// Which nodes of a mesh are linked. All nodes of a mesh must have the same topology.
package enum Topology: Equatable, Sendable {
    /// Every node is linked with every other. A transaction takes one hop, but n nodes need n(n − 1)/2 links.
    case full
    /// Every node is linked with about `degree` others, however large the mesh is.
    case partial(degree: Int)

    /// The allowed degrees. Below 3 a random mesh falls apart; far above 32 a full one is simpler.
    package static let degrees = 3...64
}

/// Selects the behaviour of a full or a partial mesh. Everything that differs between the two is behind these
/// functions.
///
/// In a full mesh, the default, every node is linked with every other; see `FullMesh/`. In a partial mesh a node has a
/// few neighbours, and transactions travel along a tree; see `PartialMesh/`, which you can skip if you only use the
/// default. No other part of the core checks the topology.
extension GossipNode {
    // MARK: Links

    /// Prepares the topology, after the node has started and has added its known peers to the address book.
    mutating func started(now: Instant) {
        switch settings.topology {
        case .full: break
        case .partial: enterNeighbourhood(now: now)
        }
    }

    /// Returns a HANDSHAKE to send in the request that opens a link, which saves a round trip; nil if it has to wait until
    /// the link is open.
    package func earlyGreeting(to address: NodeAddress) -> [UInt8]? {
        switch settings.topology {
        case .full: canGreetEarly(address) ? reminder() : nil
        case .partial: nil
        }
    }

    /// Sends the first HANDSHAKE on a link that this node has dialled, or repeats it if the peer has not answered.
    ///
    /// - Parameter hadFailed: whether earlier attempts to reach the address failed.
    mutating func greet(_ address: NodeAddress, on link: LinkID, isRepeated: Bool, hadFailed: Bool, now: Instant)
        -> [GossipAction]
    {
        switch settings.topology {
        case .full: greetPeer(at: address, on: link, isRepeated: isRepeated, now: now)
        case .partial: requestNeighbourhood(of: address, on: link, hadFailed: hadFailed, now: now)
        }
    }

    /// Handles the first HANDSHAKE of a native peer on a link.
    ///
    /// - Parameter isNew: whether there was no other link to the peer.
    mutating func met(_ handshake: Handshake, _ node: Handshake.NativeNode, on link: LinkID, isNew: Bool, now: Instant)
        -> [GossipAction]
    {
        switch settings.topology {
        case .full: metPeer(handshake, node, on: link, isNew: isNew, now: now)
        case .partial: metNeighbour(handshake, node, on: link, now: now)
        }
    }

    /// Handles another HANDSHAKE of a native peer on the same link.
    mutating func metAgain(
        _ handshake: Handshake,
        _ node: Handshake.NativeNode,
        on link: LinkTable.Link,
        now: Instant
    ) -> [GossipAction] {
        switch settings.topology {
        case .full: metPeerAgain(handshake, node, on: link, now: now)
        case .partial: metNeighbourAgain(node, on: link, now: now)
        }
    }

    /// Handles the end of a link.
    ///
    /// - Parameter lost: the native peer at the other end, if this was its last link.
    mutating func linkClosed(_ closed: LinkTable.Link, lost: NodeIdentity?, now: Instant) -> [GossipAction] {
        switch settings.topology {
        case .full: closedInFullMesh(closed, lost: lost, now: now)
        case .partial: closedInNeighbourhood(closed, lost: lost, now: now)
        }
    }

    /// Handles a failed dial. The address is nil if the dial had been given up before.
    mutating func dialFailed(_ address: NodeAddress?, now: Instant) {
        switch settings.topology {
        case .full: break
        case .partial: requestFailed(address, now: now)
        }
    }

    // MARK: Addresses

    /// Adds the addresses of a HANDSHAKE to those that this node knows.
    ///
    /// - Parameter source: the link or the HTTP connection that brought the HANDSHAKE.
    mutating func learn(_ handshake: Handshake, from senderKind: SenderKind, on source: LinkID, now: Instant)
        -> [GossipAction]
    {
        switch settings.topology {
        case .full: scheduleDials(handshake, from: senderKind, on: source, now: now)
        case .partial: noteCandidates(handshake, from: senderKind, on: source, now: now)
        }
    }

    /// Records that a link has proved that an address leads to a node.
    mutating func addressProved(_ address: NodeAddress) {
        switch settings.topology {
        case .full: addresses.keep(address)
        // A partial mesh redials only the addresses of neighbours.
        case .partial: break
        }
    }

    /// Replaces some known peers, because the addresses of a name have changed. Open links stay.
    package mutating func replaceKnownPeers(_ old: [NodeAddress], with new: [NodeAddress], now: Instant)
        -> [GossipAction]
    {
        for peer in old where !new.contains(peer) { addresses.removeKnownPeer(peer) }
        let added = new.filter { !old.contains($0) }
        for peer in added { addresses.addKnownPeer(peer, now: now) }
        switch settings.topology {
        case .full: break
        case .partial: postponeMost(of: added, now: now)
        }
        return dueDials(now: now)
    }

    /// Dials these addresses now, because the fault that kept them unreachable has been healed.
    package mutating func redial(_ texts: [String], now: Instant) -> [GossipAction] {
        let known = texts.compactMap { try? NodeAddress($0) }
        switch settings.topology {
        case .full:
            for address in known { addresses.redial(address, now: now) }
        case .partial:
            redialNeighbours(at: known, now: now)
        }
        return dueDials(now: now)
    }

    /// Links with the node at this address, which is in another part of a split mesh.
    package mutating func rejoin(at text: String, now: Instant) -> [GossipAction] {
        guard let address = try? NodeAddress(text) else { return [] }
        switch settings.topology {
        case .full: addresses.redial(address, now: now)
        case .partial: insistOnNeighbourhood(with: address, now: now)
        }
        return dueDials(now: now)
    }

    /// Returns the HANDSHAKE for a peer that has not identified itself. Over HTTP, this message also answers a peer's
    /// HANDSHAKE.
    package func handshake(for privilege: LinkTable.Privilege = .member(name: nil)) -> [UInt8] {
        if privilege == .local { return greeting(addresses.connectedAddresses.filter(\.isLoopback)) }
        return switch settings.topology {
        case .full: handshakeWithAllAddresses()
        case .partial: greeting(addressesForNaive)
        }
    }

    /// The details that every HANDSHAKE has for native peers.
    var ownDetails: NativeDetails {
        switch settings.topology {
        case .full: detailsInFullMesh
        case .partial: NativeDetails()
        }
    }

    // MARK: Transactions

    /// Returns the source under which a new transaction is forwarded and announced.
    ///
    /// The answer to GRAFT arrives as a reconciled transaction. It replaces a push that the nodes further down the tree
    /// have missed too, so it counts as one.
    func effectiveSource(of id: TransactionID, from source: TransactionBatch.Source) -> TransactionBatch.Source {
        switch (settings.topology, source) {
        case (.partial, .reconciled(let link)) where tree.isAsked(id): .native(link)
        case (.full, _), (.partial, _): source
        }
    }

    /// Handles the first copy of a transaction.
    mutating func receivedNew(_ id: TransactionID, from source: TransactionBatch.Source, now: Instant) {
        switch (settings.topology, source) {
        case (.partial, .native(let link)): receivedPush(id, on: link, now: now)
        case (.partial, .submitter), (.partial, .naive): tree.stopAwaiting(id)
        // A transaction from a comparison of pools says nothing about the tree, so the tree stays as it is.
        case (.partial, .reconciled), (.full, _): break
        }
    }

    /// Handles a transaction that the pool already has.
    mutating func receivedDuplicate(_ id: TransactionID, from source: TransactionBatch.Source, now: Instant)
        -> [GossipAction]
    {
        switch (settings.topology, source) {
        case (.partial, .native(let link)): return receivedDuplicatePush(id, on: link, now: now)
        case (.full, .native): antiEntropy.pushedAgain()
        case (.full, _), (.partial, _): break
        }
        return []
    }

    /// Returns which transactions of the batch to push to which native peers.
    mutating func pushesToNatives(_ peers: [LinkID]) -> [Push] {
        switch settings.topology {
        case .full: pushesToPeers(peers)
        case .partial: pushesToNeighbours()
        }
    }

    /// Schedules the announcement of a stored transaction to peers that it is not pushed to.
    mutating func announce(_ id: TransactionID, from source: TransactionBatch.Source, now: Instant) {
        switch (settings.topology, source) {
        case (.partial, _): announceToNeighbours(id, from: source, now: now)
        // Announce transactions of naive peers instead of pushing them, since such a peer sends them to most nodes
        // itself.
        case (.full, .naive): antiEntropy.announce(id, now: now)
        case (.full, _): break
        }
    }

    /// Handles the announcement of transactions by a native peer (HAVE).
    mutating func receivedHave(_ ids: [TransactionID], from peer: NodeIdentity, on link: LinkID, now: Instant)
        -> [GossipAction]
    {
        switch settings.topology {
        case .full: want(ids.filter { !pool.contains($0) }, on: link, now: now)
        case .partial: receivedAnnouncement(ids, from: peer, on: link, now: now)
        }
    }

    // MARK: Comparing pools

    /// The native peers that this node exchanges transactions with.
    var nativeNeighbours: [NodeIdentity] {
        switch settings.topology {
        case .full: Array(links.nativePeers)
        case .partial: neighbourhood?.neighbours.map(\.identity) ?? []
        }
    }

    /// Returns whether this node exchanges transactions with a native peer that it has a link to.
    func isNeighbour(_ peer: NodeIdentity) -> Bool {
        switch settings.topology {
        case .full: true
        case .partial: neighbourhood?.isNeighbour(peer) == true
        }
    }

    /// Returns the peers to compare pools with next.
    ///
    /// - Parameter hasFoundMissing: whether the last comparisons have brought transactions.
    mutating func peersToCompareWith(hasFoundMissing: Bool) -> [NodeIdentity] {
        switch settings.topology {
        // If every node equals its successor, all pools are equal. The random peer spreads differences faster.
        case .full: [ringSuccessor, randomPeer].compactMap(\.self)
        // Reconciled transactions are not pushed, so every neighbour has to be compared with.
        case .partial: hasFoundMissing ? nativeNeighbours : [randomPeer, randomPeer].compactMap(\.self)
        }
    }

    /// The message that starts a comparison of pools with a peer while nothing else happens.
    var invitationToCompare: [UInt8] {
        switch settings.topology {
        // A HANDSHAKE compares addresses as well, which the peer may have given up.
        case .full: reminder()
        case .partial: MessageEncoder.digest(pool.summary)
        }
    }

    // MARK: Time

    /// When ``tickTopology(now:)`` next has something to do.
    var topologyDeadline: Instant {
        switch settings.topology {
        case .full: reminderAt
        case .partial: neighbourhoodDeadline
        }
    }

    /// Does everything that is due, dials and greetings included.
    mutating func tickTopology(now: Instant) -> [GossipAction] {
        switch settings.topology {
        case .full: dueDials(now: now) + dueGreetings(now: now) + dueReminders(now: now)
        case .partial: tickNeighbourhood(now: now) + dueDials(now: now) + dueGreetings(now: now)
        }
    }
}
