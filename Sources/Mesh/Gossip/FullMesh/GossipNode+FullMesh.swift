import Basics
import WebSocket

// A full mesh has two parts.
//
//     GossipNode+FullMesh   exchanges addresses until every node has dialled every other, and pushes to all of them
//     Relays                chooses the one node that forwards a transaction to a node that its sender cannot reach

/// What a node does in a full mesh.
///
/// The node dials every address that it learns, and tells its peers the addresses that it knows. It also forwards
/// transactions to private nodes, which cannot be linked with each other.
///
/// If every HANDSHAKE listed every address, n nodes would send on the order of n³ addresses to form a mesh. So native
/// peers that a third node has introduced exchange only a fingerprint of their addresses, and send lists later if the
/// fingerprints still differ.
extension GossipNode {
    // MARK: Greeting

    /// Sends the first HANDSHAKE on a dialled link, or repeats it if the peer has not answered.
    mutating func greetPeer(at address: NodeAddress, on link: LinkID, isRepeated: Bool, now: Instant) -> [GossipAction]
    {
        if isRepeated {
            return [.send(link, firstGreeting(on: link, isIntroduced: false, now: now) { $0.isUnanswered = true })]
        }
        return [.send(link, firstGreeting(on: link, isIntroduced: isIntroduced(address), now: now))]
    }

    /// Whether another native node has named the node at this address, which therefore knows the addresses already.
    ///
    /// Known peers get the full list all the same, and pass it on to the next node that dials them, so that newcomers
    /// find each other.
    private func isIntroduced(_ address: NodeAddress) -> Bool {
        addresses.isNative(address) && !addresses.isKnownPeer(address)
    }

    /// Whether to send HANDSHAKE in the request to open a link.
    ///
    /// Two nodes may dial each other at the same time. Each gives up its own attempt when it gets the other's HANDSHAKE. If
    /// both sent HANDSHAKE this early, both would give up. So only the node whose address sorts last does.
    func canGreetEarly(_ address: NodeAddress) -> Bool {
        isIntroduced(address) && settings.address.map { address.key < $0.key } ?? true
    }

    /// Returns a HANDSHAKE that names every address this node is connected to.
    func handshakeWithAllAddresses(_ adjust: (inout NativeDetails) -> Void = { _ in }) -> [UInt8] {
        let connected = addresses.connectedAddresses
        return greeting(connected) {
            $0.unproven = addresses.unproven(among: connected).map(\.text)
            adjust(&$0)
        }
    }

    /// This node's tunnels, and a fingerprint of its addresses that native peers compare with their own.
    var detailsInFullMesh: NativeDetails {
        var details = NativeDetails()
        details.fingerprint = addressesFingerprint
        details.tunnels = relays.ownTunnels.sorted()
        return details
    }

    /// Returns the first HANDSHAKE on a link. If another native node has introduced the peer, the message lists no
    /// addresses, since the peer knows them already.
    private mutating func firstGreeting(
        on link: LinkID,
        isIntroduced: Bool,
        now: Instant,
        _ adjust: (inout NativeDetails) -> Void = { _ in }
    ) -> [UInt8] {
        if isIntroduced { return greeting([]) { $0.isIntroduced = true } }
        links[link]?.toldAddresses = addresses.logPosition
        links[link]?.toldAt = now
        return handshakeWithAllAddresses(adjust)
    }

    /// Handles the first HANDSHAKE of a native peer on a link: closes duplicate links, exchanges addresses and tunnels,
    /// and compares pools.
    mutating func metPeer(
        _ handshake: Handshake,
        _ node: Handshake.NativeNode,
        on link: LinkID,
        isNew: Bool,
        now: Instant
    ) -> [GossipAction] {
        let isDialled = links[link]?.isDialled ?? false
        var actions: [GossipAction] = []
        if !isDialled {
            let greeting = firstGreeting(on: link, isIntroduced: node.details.isIntroduced, now: now)
            actions.append(.send(link, greeting))
        }
        actions += links.surplusLinks(to: node.identity).map { .close($0, .duplicate) }
        actions += learn(handshake, from: isDialled ? .dialledNative : .native, on: link, now: now) + dueDials(now: now)
        actions += noteTunnels(of: node, on: link)
        // This node has named its tunnels in its own HANDSHAKE. Some may have opened since.
        if isDialled, node.address != nil, !relays.ownTunnels.isEmpty {
            actions.append(.send(link, MessageEncoder.tunnels(opened: relays.ownTunnels.sorted(), closed: [])))
        }
        if isNew { actions += [.notice(.peerJoined(node.identity.id)), .peersChanged] }
        addressesChanged(now: now)
        // Both ends know the other's summary by this point, and one comparison serves both.
        if isDialled { actions += compare(with: node.pool, on: link, now: now) }
        return actions
    }

    mutating func metPeerAgain(
        _ handshake: Handshake,
        _ node: Handshake.NativeNode,
        on link: LinkTable.Link,
        now: Instant
    ) -> [GossipAction] {
        if node.details.isUnanswered {
            return [.send(link.id, firstGreeting(on: link.id, isIntroduced: false, now: now))]
                + learn(handshake, from: .native, on: link.id, now: now) + dueDials(now: now)
        }
        return learn(handshake, from: .native, on: link.id, now: now) + dueDials(now: now)
            + tellAddresses(on: link, ifOtherThan: node.details.fingerprint, now: now)
            + compare(with: node.pool, on: link.id, now: now)
    }

    // MARK: Links

    mutating func closedInFullMesh(_ closed: LinkTable.Link, lost: NodeIdentity?, now: Instant) -> [GossipAction] {
        for address in closed.addresses {
            addresses.closed(closed.id, to: address, now: now, using: &random)
        }
        if closed.isPeer { addressesChanged(now: now) }
        var actions: [GossipAction] = []
        // Transactions in flight on the closed link may have reached only some nodes.
        if closed.isNative { antiEntropy.lossSuspected(now: now) }
        if let lost {
            actions = forgetTunnels(of: lost, reference: closed.reference)
            actions += [.notice(.peerLeft(lost.id)), .peersChanged]
        } else if closed.isDialled {
            actions = [.peersChanged]
        }
        return actions + dueDials(now: now)
    }

    // MARK: Learning

    /// Schedules dials of the addresses in a HANDSHAKE.
    mutating func scheduleDials(_ handshake: Handshake, from senderKind: SenderKind, on source: LinkID, now: Instant)
        -> [GossipAction]
    {
        // A newcomer dials every node that it is told of. Give it time to do so, instead of opening a second link.
        let grace = senderKind == .native ? limits.dialGrace : .zero
        // If two nodes learn of each other at once, one of them waits, so that they open one link instead of two.
        let own = senderKind == .naive ? nil : settings.address?.key
        let unproven = Set(handshake.node?.details.unproven ?? [])
        var problems = AddressProblems()
        for text in handshake.addresses {
            let wait = own.map { text < $0 } ?? false ? grace + limits.dialTieBreak : grace
            let isNative = senderKind != .naive && !unproven.contains(text)
            problems.note(
                addresses.learn(text, from: .link(source), isNative: isNative, grace: wait, now: now),
                of: text
            )
        }
        return problems.notices(limits)
    }

    // MARK: Telling peers

    /// A hash of all connected addresses and this node's own.
    var addressesFingerprint: UInt64 {
        // A sum ignores order. With the node's own address in it, all nodes of a complete mesh get the same value.
        addresses.connectedFingerprint &+ (settings.address?.key.fingerprint ?? 0)
    }

    /// Schedules a reminder after the addresses have changed, since some peers may not know the change yet.
    mutating func addressesChanged(now: Instant) {
        // Each change postpones the reminder, since fingerprints differ anyway while the mesh is forming.
        reminderAt = now + limits.reminderDelay
    }

    /// Sends a reminder to two peers: the next one in the order of nodes, and a random one.
    mutating func dueReminders(now: Instant) -> [GossipAction] {
        guard reminderAt <= now else { return [] }
        reminderAt = .distantFuture
        let peers = [ringSuccessor, randomPeer].compactMap { $0 }.compactMap(links.link(to:))
        let message = reminder()
        return Set(peers).sorted().map { .send($0, message) }
    }

    /// Returns a HANDSHAKE without addresses. Its fingerprint shows the peer whether both nodes know the same
    /// addresses.
    func reminder() -> [UInt8] { greeting([]) { $0.isIntroduced = true } }

    /// Sends a native peer the addresses that it has not been told on this link, if its fingerprint differs from this
    /// node's.
    ///
    /// After ``GossipLimits/addressRepeatInterval`` the peer is told all addresses again, since it may have given some
    /// up.
    mutating func tellAddresses(on link: LinkTable.Link, ifOtherThan fingerprint: UInt64?, now: Instant)
        -> [GossipAction]
    {
        guard let fingerprint, fingerprint != addressesFingerprint else { return [] }
        let isLongAgo = now - link.toldAt >= limits.addressRepeatInterval
        let (untold, position) = addresses.connected(since: isLongAgo ? 0 : link.toldAddresses)
        guard !untold.isEmpty else { return [] }
        links[link.id]?.toldAddresses = position
        links[link.id]?.toldAt = now
        let message = greeting(untold) {
            $0.unproven = addresses.unproven(among: untold).map(\.text)
            $0.isIntroduced = true
        }
        return [.send(link.id, message)]
    }

    // MARK: Tunnels

    /// Records the tunnels that a public peer has reported, or this node's new tunnel to a private peer.
    mutating func noteTunnels(of node: Handshake.NativeNode, on link: LinkID) -> [GossipAction] {
        switch links[link]?.reference {
        case .address:
            relays.reported(node.details.tunnels, by: node.identity)
            return []
        case .tunnel:
            guard relays.ownTunnelOpened(node.identity.id) else { return [] }
            return tellPublicPeers(MessageEncoder.tunnels(opened: [node.identity.id], closed: []))
        case nil:
            return []
        }
    }

    /// Handles TUNNELS: a peer has opened or closed tunnels to private nodes. A partial mesh ignores the message.
    mutating func receivedTunnels(opened: [String], closed: [String], from peer: NodeIdentity) {
        guard settings.topology == .full else { return }
        relays.opened(opened, by: peer)
        relays.closed(closed, by: peer)
    }

    /// Forgets the tunnels of a peer that no longer has a link to this node.
    mutating func forgetTunnels(of peer: NodeIdentity, reference: PeerReference?) -> [GossipAction] {
        // Private peers can send TUNNELS too, so forget the tunnels of any peer.
        relays.lost(peer)
        guard case .tunnel = reference, !links.nativePeers.contains(where: { $0.id == peer.id }),
            relays.ownTunnelClosed(peer.id)
        else { return [] }
        return tellPublicPeers(MessageEncoder.tunnels(opened: [], closed: [peer.id]))
    }

    private mutating func tellPublicPeers(_ message: [UInt8]) -> [GossipAction] {
        links.pushTargets().native.filter { links[$0]?.reference?.address != nil }.map { .send($0, message) }
    }

    // MARK: Pushing

    /// Returns which transactions to push to which native peers.
    ///
    /// Transactions submitted to this node go to every native peer. Transactions from a native peer are forwarded only
    /// where ``Relays`` has chosen this node.
    func pushesToPeers(_ peers: [LinkID]) -> [Push] {
        let submitted = newTexts { source in
            if case .submitter = source { true } else { false }
        }
        var plan: [Push] = []
        if !submitted.isEmpty && !peers.isEmpty { plan.append(Push(links: peers, texts: submitted)) }
        guard relays.isNeeded else { return plan }
        for sender in nativeSenders {
            let targets = peers.filter { isRelay(from: sender, to: $0) }
            if !targets.isEmpty { plan.append(Push(links: targets, texts: newTexts { $0 == .native(sender) })) }
        }
        return plan
    }

    private func isRelay(from sender: LinkID, to target: LinkID) -> Bool {
        guard sender != target, let from = links[sender], let to = links[target], let fromPeer = from.nativePeer,
            let toPeer = to.nativePeer, let fromReference = from.reference, let toReference = to.reference
        else { return false }
        return relays.relays(
            from: fromPeer,
            isSenderPrivate: fromReference.address == nil,
            to: toPeer,
            isTargetPrivate: toReference.address == nil
        )
    }
}
