import Basics
import WebSocket

/// Handles HANDSHAKE: identifies peers, and keeps one link between two native nodes.
///
/// An address does not identify a node: one node has several spellings, a private one has none, and a restarted one has
/// that of its predecessor. Two nodes may also dial each other at once. Only the ``NodeIdentity`` in a HANDSHAKE shows
/// that two links lead to the same peer, or that a link leads back to this node.
extension GossipNode {
    /// The kind of peer that has named addresses.
    enum SenderKind {
        case naive
        /// A native peer. The nodes at these addresses get time to dial this node first.
        case native
        /// A native peer that this node has dialled, in its first HANDSHAKE. This node is the newcomer and dials the
        /// addresses at once.
        case dialledNative
    }

    /// Encodes a HANDSHAKE that names these addresses.
    func greeting(_ named: [NodeAddress], _ adjust: (inout NativeDetails) -> Void = { _ in }) -> [UInt8] {
        var details = ownDetails
        details.validationTag = validationTag(of: settings.identity)
        adjust(&details)
        return MessageEncoder.handshake(
            addresses: named,
            own: settings.address,
            identity: settings.identity,
            pool: pool.summary,
            details: details
        )
    }

    /// Repeats HANDSHAKE on dialled links whose peers have not answered.
    mutating func dueGreetings(now: Instant) -> [GossipAction] {
        var actions: [GossipAction] = []
        for (id, pause) in greetings.takeDue(now: now) {
            guard let link = links[id], link.peer == .unknown, case .dialled(let address) = link.direction else {
                continue
            }
            greetings.greeted(id, pause: min(pause * 2, limits.maxGreetingPause), now: now)
            actions += greet(address, on: id, isRepeated: true, hadFailed: false, now: now)
        }
        return actions
    }

    /// Handles a HANDSHAKE that has arrived over HTTP, in a request or in a response.
    ///
    /// - Parameters:
    ///   - link: the link that the request belongs to. For a request without a link, pass the connection: the node then
    ///     dials the addresses, and does nothing else.
    ///   - privilege: what the sender of a request without a link may do.
    package mutating func receivedHandshake(
        _ bytes: UnsafeRawBufferPointer,
        on link: LinkID,
        _ privilege: LinkTable.Privilege = .member(name: nil),
        now: Instant
    ) throws(MessageError) -> [GossipAction] {
        guard case .handshake(let handshake) = try reader.read(bytes) else {
            throw .unknownType("other than HANDSHAKE")
        }
        if links[link] != nil { return received(handshake, on: link, now: now) }
        let named = Handshake(addresses: handshake.addresses).limited(to: privilege)
        return learn(named, from: .naive, on: link, now: now) + dueDials(now: now)
    }

    /// Reads a message without acting on it; nil if it is not a HANDSHAKE.
    package mutating func readHandshake(_ bytes: UnsafeRawBufferPointer) -> Handshake? {
        if case .handshake(let handshake)? = try? reader.read(bytes) { handshake } else { nil }
    }

    mutating func received(_ handshake: Handshake, on link: LinkID, now: Instant) -> [GossipAction] {
        guard let privilege = links[link]?.privilege else { return [] }
        if let problem = privilege.problem(with: handshake) { return [.close(link, .protocolViolation(problem))] }
        guard let node = handshake.node else {
            return receivedNaive(handshake, on: link, privilege, now: now)
        }
        return receivedNative(handshake, from: node, on: link, now: now)
    }

    // MARK: Naive peers

    private mutating func receivedNaive(
        _ handshake: Handshake,
        on link: LinkID,
        _ privilege: LinkTable.Privilege,
        now: Instant
    ) -> [GossipAction] {
        var actions: [GossipAction] = []
        links.recognise(link, as: .naive)
        if let known = links[link], namesOnlyThisNode(handshake, on: known) {
            links[link]?.isTunnelOfNaivePeer = true
            return known.isTunnelOfNaivePeer ? [] : [.openTunnel(link)]
        }
        // A naive node lists its own address last. Remember the address, so that the node does not get its own
        // transactions back.
        if let known = links[link], known.direction == .accepted, !known.isNative,
            let own = handshake.addresses.last.flatMap(NodeAddress.init(named:))
        {
            links[link]?.addresses = [own]
            actions += foundNaive(at: own)
        }
        return actions + learn(handshake.limited(to: privilege), from: .naive, on: link, now: now) + dueDials(now: now)
    }

    /// Returns whether a naive peer has opened the link and has no address, like a web page or a program behind a NAT.
    /// Its HANDSHAKE is then empty, or has only the address that it has dialled.
    private func namesOnlyThisNode(_ handshake: Handshake, on link: LinkTable.Link) -> Bool {
        guard link.direction == .accepted, !link.isNative else { return false }
        let dialled = link.dialledHost.flatMap { try? NodeAddress("ws://\($0)") }
        return handshake.addresses.allSatisfy { text in
            guard let address = try? NodeAddress(text) else { return false }
            return address.key == dialled?.key || address.key == settings.address?.key || addresses.isOwn(address)
        }
    }

    /// Records that a naive node listens at this address. If the node was thought to be native, it has not received any
    /// addresses yet, so the returned actions send them.
    private mutating func foundNaive(at address: NodeAddress) -> [GossipAction] {
        let wasNative = addresses.isNative(address)
        addresses.markNaive(address)
        let found = links.recogniseNaive(at: address)
        guard !found.isEmpty else { return [] }
        let greetings: [GossipAction] = found.compactMap { id in
            links[id].map { .send(id, handshake(for: $0.privilege)) }
        }
        return (wasNative ? greetings : []) + [.peersChanged]
    }

    // MARK: Native peers

    private mutating func receivedNative(
        _ handshake: Handshake,
        from node: Handshake.NativeNode,
        on link: LinkID,
        now: Instant
    ) -> [GossipAction] {
        guard let known = links[link] else { return [] }
        if known.isNative {
            let wasNeighbour = isNeighbour(node.identity)
            let actions = metAgain(handshake, node, on: known, now: now)
            if !wasNeighbour { notePool(of: node, now: now) }
            return actions
        }
        if node.identity == settings.identity { return foundItself(on: known) }
        let isNewPeer = links.link(to: node.identity) == nil
        links.recognise(link, as: .native(node.identity))
        if node.details.validationTag == validationTag(of: node.identity) { validation?.trustedLinks.insert(link) }
        var actions = noteAddress(of: node, at: link, now: now)
        carryOverAddresses(to: node.identity, now: now)
        actions += met(handshake, node, on: link, isNew: isNewPeer, now: now)
        notePool(of: node, now: now)
        return actions
    }

    /// Records how far a new neighbour is ahead of this node.
    private mutating func notePool(of node: Handshake.NativeNode, now: Instant) {
        guard isNeighbour(node.identity) else { return }
        catchUp.met(node.identity, holding: node.pool.count, poolCount: pool.count, now: now)
    }

    /// Handles a link from this node to itself, dialled under another spelling of its address. Only the dialling end
    /// knows the spelling, so that end closes the link.
    private mutating func foundItself(on link: LinkTable.Link) -> [GossipAction] {
        guard link.isDialled else { return [.send(link.id, handshake())] }
        // The address of a host name may change, so keep dialling a known peer, after a pause.
        for address in link.addresses where !(address.isHostName && addresses.isKnownPeer(address)) {
            addresses.markOwn(address)
        }
        return [.close(link.id, .ownAddress)]
    }

    /// Records the address that a native peer announces. The link already reaches that address, so a dial to it is
    /// cancelled.
    private mutating func noteAddress(of node: Handshake.NativeNode, at link: LinkID, now: Instant) -> [GossipAction] {
        guard let text = node.address else {
            links[link]?.reference = .tunnel
            return []
        }
        guard let address = addresses.address(named: text) else {
            return [.notice(.unusableAddress(String(text.prefix(120))))]
        }
        links[link]?.reference = .address(address)
        for other in links[link]?.addresses ?? [] where other.key != address.key { addresses.markAlias(other) }
        links[link]?.addAddress(address)
        let cancelled = addresses.connected(address, by: link, now: now)
        addresses.markNative(address)
        addressProved(address)
        return cancelled.map { [.cancelDial($0)] } ?? []
    }

    /// Assigns the addresses of all links to a peer to the link that stays. Otherwise the node would redial the
    /// addresses of the closed links and create duplicates again, without end.
    private mutating func carryOverAddresses(to peer: NodeIdentity, now: Instant) {
        guard let kept = links.link(to: peer) else { return }
        for surplus in links.links(to: peer) where surplus != kept {
            for address in links[surplus]?.addresses ?? [] {
                links[kept]?.addAddress(address)
                _ = addresses.connected(address, by: kept, now: now)
            }
        }
    }
}

/// What a HANDSHAKE may say in a mesh with a secret.
extension LinkTable.Privilege {
    /// Returns why the sender may not take part in the mesh; nil if it may.
    fileprivate func problem(with handshake: Handshake) -> String? {
        switch (self, handshake.node?.identity.id) {
        case (.client, _): "only nodes that know the mesh's secret take part in it"
        case (.local, _?): "this mesh has a secret; set MESH_SECRET_FILE"
        case (.member(let proven?), let name) where name != proven: "the node has proved that it has another name"
        case (.local, nil), (.member, _): nil
        }
    }
}

extension Handshake {
    /// Returns the message without the addresses that the sender may not name.
    fileprivate func limited(to privilege: LinkTable.Privilege) -> Handshake {
        guard privilege == .local else { return self }
        // A sender without the secret must not make this node dial other machines.
        var limited = self
        limited.addresses.removeAll { text in (try? NodeAddress(text))?.isLoopback != true }
        return limited
    }
}

/// Collects the problems with the addresses of one HANDSHAKE.
struct AddressProblems {
    var unusable: [String] = []
    var ignored = 0

    mutating func note(_ addition: AddressBook.Addition, of text: String) {
        switch addition {
        case .added, .alreadyThere: break
        case .full: ignored += 1
        case .unusable: unusable.append(text)
        }
    }

    func notices(_ limits: GossipLimits) -> [GossipAction] {
        var actions: [GossipAction] = []
        // One short notice stands for all, so that a single HANDSHAKE cannot flood the log.
        if let first = unusable.first {
            let others = unusable.count > 1 ? " and \(unusable.count - 1) more" : ""
            actions.append(.notice(.unusableAddress(first.prefix(120) + others)))
        }
        if ignored > 0 {
            actions.append(.notice(.addressesIgnored(count: ignored, limit: limits.maxContacts)))
        }
        return actions
    }
}

/// Schedules the repetition of HANDSHAKE on dialled links whose peers have not answered.
///
/// A fault may lose a HANDSHAKE or its answer. Without a repetition the link would stay open but unused, and the node
/// would never dial its address again.
struct Greetings: Sendable {
    /// The greetings sent so far, in no particular order. Links that have been answered are skipped when they are due.
    private var awaited: [(link: LinkID, dueAt: Instant, pause: Duration)] = []
    /// When the next HANDSHAKE may be due.
    private(set) var nextDeadline = Instant.distantFuture

    /// Records that HANDSHAKE was sent on a link. The peer has until the end of the pause to answer.
    mutating func greeted(_ link: LinkID, pause: Duration, now: Instant) {
        awaited.append((link, now + pause, pause))
        nextDeadline = min(nextDeadline, now + pause)
    }

    /// Removes and returns the links whose pause is over, in the order in which they were greeted.
    mutating func takeDue(now: Instant) -> [(link: LinkID, pause: Duration)] {
        guard nextDeadline <= now else { return [] }
        let due = awaited.filter { $0.dueAt <= now }
        awaited.removeAll { $0.dueAt <= now }
        nextDeadline = awaited.lazy.map(\.dueAt).min() ?? .distantFuture
        return due.map { ($0.link, $0.pause) }
    }
}
