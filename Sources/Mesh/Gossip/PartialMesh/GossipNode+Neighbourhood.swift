import Basics
import WebSocket

/// How two nodes of a partial mesh become neighbours: one sends a request in a HANDSHAKE, the other answers with a
/// HANDSHAKE.
///
/// Both ends have to agree, because a link takes one of the few places at each. But if full nodes always refused, a
/// node without neighbours could never get back in. So a request states its urgency (``NeighbourSignal``), as in
/// HyParView; see ``Neighbourhood``.
///
/// In a full mesh `neighbourhood` is nil, and messages that only a partial mesh uses have no effect.
extension GossipNode {
    /// Dials a few random known peers when the node starts, and postpones the others.
    mutating func enterNeighbourhood(now: Instant) {
        postponeMost(of: addresses.waitingKnownPeers, now: now)
        let shufflesAt = now + limits.shuffleInterval * Double.random(in: 0.5...1.5, using: &random)
        neighbourhood?.shufflesAt = shufflesAt
    }

    /// Postpones the dials of all but a few random ones of these known peers.
    mutating func postponeMost(of peers: [NodeAddress], now: Instant) {
        let others = peers.shuffled(using: &random).dropFirst(limits.neighboursOfPrivateNode)
        for address in others { addresses.postpone(address, until: nextVisit(now: now)) }
    }

    /// Returns a time with jitter, so that nodes that have started together do not all visit a known peer at once.
    private mutating func nextVisit(now: Instant) -> Instant {
        now + settings.limits.visitInterval * Double.random(in: 0.5...1.5, using: &random)
    }

    // MARK: Requests

    /// Sends HANDSHAKE on a dialled link, with the request that the dial was made for.
    ///
    /// Without such a request, the node asks for a neighbourhood if it has room, or if a known peer was unreachable
    /// before. Otherwise the two nodes only exchange addresses.
    mutating func requestNeighbourhood(of address: NodeAddress, on link: LinkID, hadFailed: Bool, now: Instant)
        -> [GossipAction]
    {
        guard let place = neighbourhood else { return [] }
        let word: NeighbourSignal
        switch place.requests[address.key] {
        case .neighbour(let wanted): word = wanted
        case .place: word = .want
        case nil:
            // A known peer that was unreachable may be on the other side of a healed partition.
            let mayHaveSplit = hadFailed && addresses.isKnownPeer(address)
            let hasRoom = place.hasRoom(forPrivate: false)
            // Send `join` only once, because the walks of one peer fill all places. Further walks would displace the
            // neighbours that have just come.
            let joins = place.publicCount == 0 && !place.awaitsWalks
            if joins { neighbourhood?.awaitWalks(now: now) }
            word = joins ? .join : hasRoom ? .want : mayHaveSplit ? .need : .meet
            _ = neighbourhood?.recordRequest(.neighbour(word), to: address)
        }
        neighbourhood?.startSettling(link, now: now)
        let named = addresses.isNative(address) ? sampledAddresses() : addressesForNaive
        return [.send(link, greeting(named) { $0.neighbour = word })]
    }

    /// Returns random addresses for a native peer, half of them from neighbours and half from the passive view.
    private mutating func sampledAddresses() -> [NodeAddress] {
        guard let place = neighbourhood else { return [] }
        let neighbours = place.neighbours.compactMap(\.address).shuffled(using: &random)
        let half = limits.shuffledAddresses / 2
        return neighbours.prefix(half) + place.passive.sample(limits.shuffledAddresses - half, using: &random)
    }

    /// Addresses for a peer that may be naive: other naive nodes, and known peers that this node is linked with.
    ///
    /// A naive peer dials every address that it is told. With this short list, naive nodes find each other without
    /// dialling the whole mesh.
    var addressesForNaive: [NodeAddress] {
        let connected = addresses.connectedAddresses
        return Array(
            connected.filter { !addresses.isNative($0) || addresses.isKnownPeer($0) }.prefix(limits.addressesForNaive)
        )
    }

    /// Schedules a dial of an address, and records the request to send when the link opens.
    /// - Parameter source: the link to the peer that named the address; nil if this node chose the address itself.
    mutating func scheduleRequest(
        _ address: NodeAddress,
        for request: Neighbourhood.Request,
        from source: LinkID? = nil,
        now: Instant
    ) {
        guard address.key != settings.address?.key, neighbourhood?.requests[address.key] == nil,
            neighbourhood?.isNeighbour(address) == false,
            neighbourhood?.recordRequest(request, to: address) == true
        else { return }
        guard !addresses.request(address, from: source.map(AddressSource.link), now: now) else { return }
        // If a neighbour has named too many addresses, this one may still be good: keep it in the passive view.
        requestEnded(address, reached: source != nil)
    }

    /// Asks a node in another part of a split mesh to become a neighbour. Both nodes may have all the neighbours that
    /// they want, so only the most urgent request can join the two parts.
    mutating func insistOnNeighbourhood(with address: NodeAddress, now: Instant) {
        noteCandidate(address)
        scheduleRequest(address, for: .neighbour(.need), now: now)
        // The address may have failed many times during the split, so its redial pause may be long.
        if !addresses.isGivenUp(address) { addresses.redial(address, now: now) }
    }

    /// Ends the request that a failed dial was made for, and looks for other neighbours.
    mutating func requestFailed(_ address: NodeAddress?, now: Instant) {
        if let address {
            requestEnded(address, reached: false)
            if addresses.isGivenUp(address) { neighbourhood?.forgetLost(address) }
        }
        healNeighbourhood(now: now)
    }

    /// Ends a request that will get no answer, because the dial failed or the link closed.
    /// - Parameter reached: whether the address is still worth a try. If not, it is removed from the passive view.
    mutating func requestEnded(_ address: NodeAddress, reached: Bool) {
        neighbourhood?.endRequest(to: address)
        if !reached { neighbourhood?.passive.remove(address) }
    }

    // MARK: Answers

    /// Handles the first HANDSHAKE of a native peer on a link: an answer if this node dialled, otherwise a request.
    mutating func metNeighbour(
        _ handshake: Handshake,
        _ node: Handshake.NativeNode,
        on link: LinkID,
        now: Instant
    ) -> [GossipAction] {
        let learned = learn(handshake, from: .native, on: link, now: now)
        guard links[link]?.isDialled == true else {
            return learned + answer(node, on: link, now: now) + dueDials(now: now)
        }
        let actions = learned + answered(node, on: link, now: now)
        healNeighbourhood(now: now)
        return actions + dueDials(now: now)
    }

    /// Answers a peer's request with `yes` or `no`. For a node that joins the mesh, also starts walks that find it more
    /// neighbours.
    private mutating func answer(_ node: Handshake.NativeNode, on link: LinkID, now: Instant) -> [GossipAction] {
        guard let place = neighbourhood else { return [] }
        let word = node.details.neighbour ?? .want
        let address = links[link]?.reference?.address
        let isTaken: Bool
        switch word {
        case .join, .want: isTaken = place.hasRoom(forPrivate: address == nil)
        // A private node is taken only if there is room, because making room hands a neighbour over to the newcomer,
        // and that neighbour could not dial it.
        case .need: isTaken = address != nil || place.hasRoom(forPrivate: true)
        case .meet, .yes, .no: isTaken = false
        }
        var actions: [GossipAction] = []
        if isTaken || place.isNeighbour(node.identity) {
            actions = [.send(link, greeting(sampledAddresses()) { $0.neighbour = .yes })]
            actions += becomeNeighbour(of: node, on: link, now: now)
        } else {
            actions = [.send(link, greeting(sampledAddresses()) { $0.neighbour = .no })]
            neighbourhood?.startSettling(link, now: now)
        }
        guard let address else { return actions }
        if word == .join { actions += startWalks(for: address, isTaken: isTaken) }
        if neighbourhood?.isNeighbour(address) == false { neighbourhood?.passive.add(address, using: &random) }
        return actions
    }

    /// Handles the answer to this node's own request. After a refusal, the node either insists or closes the link.
    private mutating func answered(_ node: Handshake.NativeNode, on link: LinkID, now: Instant) -> [GossipAction] {
        guard let place = neighbourhood, let address = links[link]?.reference?.address else { return [] }
        let names = links[link]?.addresses ?? []
        let request = ([address] + names).compactMap { place.requests[$0.key] }.first
        for name in names { neighbourhood?.endRequest(to: name) }
        if case .neighbour(.join) = request { neighbourhood?.joinWasAnswered(now: now) }
        if node.details.neighbour != .no {
            return becomeNeighbour(of: node, on: link, now: now) + compare(with: node.pool, on: link, now: now)
        }
        let isKnownPeer = names.contains(where: addresses.isKnownPeer)
        if suspectsSplit(with: node, at: address, isKnownPeer: isKnownPeer, after: request, now: now) {
            neighbourhood?.insistedAt = now
            _ = neighbourhood?.recordRequest(.neighbour(.need), to: address)
            return [.send(link, greeting([]) { $0.neighbour = .need })]
        }
        neighbourhood?.wasRefused(by: address)
        neighbourhood?.forgetLost(address)
        neighbourhood?.passive.add(address, using: &random)
        return [.close(link, .noNeighbour)]
    }

    /// Returns whether to insist on a neighbourhood after a refusal, because the mesh may have split.
    ///
    /// Two peers suggest a split: a lost neighbour that is still running, and a known peer whose pool differs from this
    /// node's. The known peer counts also if this node has room and asked for a neighbourhood: when everybody on its own
    /// side is full, it always has room.
    private func suspectsSplit(
        with node: Handshake.NativeNode,
        at address: NodeAddress,
        isKnownPeer: Bool,
        after request: Neighbourhood.Request?,
        now: Instant
    ) -> Bool {
        guard let place = neighbourhood, !place.isPrivate else { return false }
        // Insisting displaces a neighbour, and pools also differ under load, so a node insists only seldom.
        if let last = place.insistedAt, now - last < limits.visitInterval { return false }
        if place.lost[address.key] == node.identity { return true }
        switch request {
        case .neighbour(.meet), .neighbour(.want): return isKnownPeer && node.pool != pool.summary
        case .neighbour, .place, nil: return false
        }
    }

    /// Handles a later HANDSHAKE on a link: a request that insists after a refusal, or the answer to such a request.
    mutating func metNeighbourAgain(
        _ node: Handshake.NativeNode,
        on link: LinkTable.Link,
        now: Instant
    ) -> [GossipAction] {
        if link.isDialled {
            let actions = answered(node, on: link.id, now: now)
            healNeighbourhood(now: now)
            return actions + dueDials(now: now)
        }
        return answer(node, on: link.id, now: now) + dueDials(now: now)
    }

    // MARK: Joining and leaving

    /// Makes a peer a neighbour after both nodes have agreed. If this node now has too many neighbours, it hands one of
    /// the others over to the new neighbour.
    private mutating func becomeNeighbour(of node: Handshake.NativeNode, on link: LinkID, now: Instant)
        -> [GossipAction]
    {
        var actions = links.surplusLinks(to: node.identity).map { GossipAction.close($0, .duplicate) }
        guard neighbourhood?.isNeighbour(node.identity) == false else { return actions }
        let address = links[link]?.reference?.address
        neighbourhood?.add(node.identity, address)
        if let address { addresses.keep(address) }
        actions += [.notice(.peerJoined(node.identity.id)), .peersChanged]
        guard let address, let place = neighbourhood, place.publicCount > place.wanted,
            let other = place.anyNeighbour(except: node.identity, using: &random)
        else { return actions }
        return actions + part(from: other, handingOverTo: address)
    }

    private mutating func part(from neighbour: Neighbourhood.Neighbour, handingOverTo address: NodeAddress)
        -> [GossipAction]
    {
        guard let link = links.link(to: neighbour.identity) else { return [] }
        return [.send(link, MessageEncoder.leave(instead: address.text)), .close(link, .noNeighbour)]
            + dismiss(neighbour.identity)
    }

    /// Removes a neighbour on purpose, and keeps its address for later.
    private mutating func dismiss(_ identity: NodeIdentity) -> [GossipAction] {
        guard let neighbour = neighbourhood?.remove(identity) else { return [] }
        tree.left(identity)
        if let address = neighbour.address { neighbourhood?.passive.add(address, using: &random) }
        return [.notice(.peerLeft(identity.id)), .peersChanged]
    }

    /// Handles LEAVE: the neighbour had to make room, and may name another node to ask instead.
    mutating func receivedLeave(_ identity: NodeIdentity, on link: LinkID, instead: String?, now: Instant)
        -> [GossipAction]
    {
        let actions = dismiss(identity)
        neighbourhood?.startSettling(link, now: now)
        if let address = instead.flatMap(NodeAddress.init(named:)), let place = neighbourhood, place.missing > 0 {
            scheduleRequest(address, for: .neighbour(.want), from: link, now: now)
        }
        healNeighbourhood(now: now)
        return actions + dueDials(now: now)
    }

    /// Handles a closed link. If the link led to a neighbour, looks for a replacement.
    mutating func closedInNeighbourhood(_ closed: LinkTable.Link, lost: NodeIdentity?, now: Instant) -> [GossipAction] {
        let neighbour = lost.flatMap { neighbourhood?.remove($0) }
        for address in closed.addresses {
            requestEnded(address, reached: true)
            // A visit, a refusal or LEAVE has ended the link. Nothing has failed, so there is no hurry to redial.
            if neighbour == nil && closed.isNative {
                addresses.released(closed.id, to: address, retry: nextVisit(now: now), now: now)
            } else {
                addresses.closed(closed.id, to: address, now: now, using: &random)
            }
        }
        var actions: [GossipAction] = []
        if let neighbour {
            tree.left(neighbour.identity)
            neighbourhood?.rememberLost(neighbour)
            neighbourhood?.startOver()
            antiEntropy.lossSuspected(now: now)
            actions = [.notice(.peerLeft(neighbour.identity.id)), .peersChanged]
        } else if closed.isDialled && !closed.isNative {
            actions = [.peersChanged]
        }
        healNeighbourhood(now: now)
        return actions + dueDials(now: now)
    }
}
