import Basics
import WebSocket

/// How the nodes of a partial mesh learn of each other, and how they replace lost neighbours.
///
/// All newcomers dial the same few known peers. If they found their neighbours there, the mesh would depend on that one
/// corner. A random walk (WALK) finds them a place anywhere, although no node knows the whole mesh. Spare addresses go
/// stale as nodes leave, so nodes keep sending fresh ones on such walks (SHUFFLE). Both ideas are HyParView's; see
/// ``Neighbourhood``.
extension GossipNode {
    // MARK: Walks

    /// Starts random walks that find neighbours for a newcomer.
    ///
    /// Each walk finds the newcomer a neighbour. If that node now has too many neighbours, it hands one over to the
    /// newcomer, so that a single walk can find two.
    mutating func startWalks(for address: NodeAddress, isTaken: Bool) -> [GossipAction] {
        guard let place = neighbourhood else { return [] }
        let count = (place.degree - (isTaken ? 1 : 0) + 1) / 2
        var actions: [GossipAction] = []
        for _ in 0..<count {
            guard let next = place.anyNeighbour(except: nil, at: address, using: &random),
                let link = links.link(to: next.identity)
            else { break }
            actions.append(.send(link, MessageEncoder.walk(address.text, steps: limits.walkSteps)))
        }
        return actions
    }

    mutating func receivedWalk(_ text: String, steps: Int, from sender: NodeIdentity, on link: LinkID, now: Instant)
        -> [GossipAction]
    {
        guard let address = NodeAddress(named: text), address.key != settings.address?.key else { return [] }
        if steps > 0, let next = neighbourhood?.anyNeighbour(except: sender, at: address, using: &random),
            let onward = links.link(to: next.identity)
        {
            noteCandidate(address)
            return [.send(onward, MessageEncoder.walk(text, steps: steps - 1))]
        }
        scheduleRequest(address, for: .place, from: link, now: now)
        return dueDials(now: now)
    }

    // MARK: Learning addresses

    /// Records addresses as candidates, and redials those that this node has not given up.
    mutating func redialNeighbours(at known: [NodeAddress], now: Instant) {
        for address in known {
            noteCandidate(address)
            if !addresses.isGivenUp(address) { addresses.redial(address, now: now) }
        }
        healNeighbourhood(now: now)
    }

    mutating func noteCandidate(_ address: NodeAddress) {
        guard let place = neighbourhood, address.key != settings.address?.key, !place.isNeighbour(address) else {
            return
        }
        neighbourhood?.passive.add(address, using: &random)
    }

    /// Records the addresses of a HANDSHAKE as candidates, to be dialled when this node needs a neighbour.
    ///
    /// Only a naive peer's own address is dialled at once, since a naive peer reads only from links that it has
    /// accepted.
    mutating func noteCandidates(_ handshake: Handshake, from senderKind: SenderKind, on source: LinkID, now: Instant)
        -> [GossipAction]
    {
        var problems = AddressProblems()
        // A sender lists its own address last, so that address is at position 0 here.
        for (position, text) in handshake.addresses.suffix(limits.addressesForNaive + 1).reversed().enumerated() {
            if senderKind == .naive && position == 0 {
                problems.note(addresses.learn(text, from: .link(source), grace: .zero, now: now), of: text)
            } else if let address = NodeAddress(named: text) {
                if position > 0 || handshake.node?.address == nil { noteCandidate(address) }
            } else {
                problems.note(.unusable, of: text)
            }
        }
        healNeighbourhood(now: now)
        return problems.notices(limits)
    }

    mutating func receivedShuffle(_ named: [String], steps: Int, from sender: NodeIdentity) -> [GossipAction] {
        let texts = Array(named.prefix(limits.shuffledAddresses))
        if steps > 0, let next = neighbourhood?.anyNeighbour(except: sender, using: &random),
            let link = links.link(to: next.identity)
        {
            return [.send(link, MessageEncoder.shuffle(texts, steps: steps - 1))]
        }
        for address in texts.compactMap(NodeAddress.init(named:)) { noteCandidate(address) }
        return []
    }

    private mutating func shuffle(now: Instant) -> [GossipAction] {
        guard let place = neighbourhood, place.shufflesAt <= now else { return [] }
        let shufflesAt = now + limits.shuffleInterval * Double.random(in: 0.75...1.25, using: &random)
        neighbourhood?.shufflesAt = shufflesAt
        guard let next = place.anyNeighbour(except: nil, using: &random), let link = links.link(to: next.identity)
        else {
            return []
        }
        let neighbours = place.neighbours.compactMap(\.address).shuffled(using: &random)
        let named =
            neighbours.prefix(limits.shuffledAddresses / 2 - 1)
            + place.passive.sample(limits.shuffledAddresses / 2, using: &random)
        let texts = ([settings.address].compactMap { $0 } + named).map(\.text)
        return [.send(link, MessageEncoder.shuffle(texts, steps: limits.walkSteps))]
    }

    // MARK: Healing

    /// Requests new neighbours to replace missing ones. ``dueDials(now:)`` then returns the dials.
    mutating func healNeighbourhood(now: Instant) {
        guard let place = neighbourhood, place.missing > 0 else { return }
        var candidates = place.candidates()
        var missing = place.missing
        while missing > 0, !candidates.isEmpty {
            candidates.swapAt(Int.random(in: candidates.indices, using: &random), candidates.count - 1)
            guard let address = candidates.popLast() else { break }
            scheduleRequest(address, for: .neighbour(place.hasHighPriority ? .need : .want), now: now)
            // A full node that has to accept also hands a neighbour over, so one request can fill two places.
            missing -= place.hasHighPriority ? 2 : 1
        }
        if let place = neighbourhood, place.missing > 0, place.requests.isEmpty {
            neighbourhood?.backOff(now: now, using: &random)
        }
    }

    /// Ends the pause between requests once it is over. A node without neighbours or candidates then asks the known
    /// peers.
    private mutating func resumeHealing(now: Instant) {
        guard let place = neighbourhood, place.healsAt <= now else { return }
        neighbourhood?.resume()
        guard place.publicCount == 0 || place.passive.addresses.isEmpty else { return }
        for address in addresses.waitingKnownPeers.shuffled(using: &random).prefix(limits.neighboursOfPrivateNode) {
            scheduleRequest(address, for: .neighbour(.join), now: now)
        }
    }

    // MARK: Time

    var neighbourhoodDeadline: Instant {
        neighbourhood.map { min($0.nextDeadline, tree.nextDeadline) } ?? .distantFuture
    }

    mutating func tickNeighbourhood(now: Instant) -> [GossipAction] {
        resumeHealing(now: now)
        let closures = closeUnsettled(now: now)
        healNeighbourhood(now: now)
        return closures + shuffle(now: now) + tickTree(now: now)
    }

    /// Closes links that have not led to a neighbourhood in time.
    ///
    /// A dialled peer that has sent no HANDSHAKE is probably naive. Its link stays open if the peer has dialled this
    /// node too, or is a known peer.
    private mutating func closeUnsettled(now: Instant) -> [GossipAction] {
        var actions: [GossipAction] = []
        for id in neighbourhood?.takeOverdue(now: now) ?? [] {
            guard let link = links[id] else { continue }
            switch link.peer {
            case .native(let identity):
                if neighbourhood?.isNeighbour(identity) == false { actions.append(.close(id, .noNeighbour)) }
            case .naive:
                for address in link.addresses { requestEnded(address, reached: false) }
            case .unknown:
                for address in link.addresses { requestEnded(address, reached: false) }
                if !link.addresses.contains(where: addresses.isKnownPeer) { actions.append(.close(id, .noNeighbour)) }
            }
        }
        return actions
    }
}
