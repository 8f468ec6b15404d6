import Basics
import WebSocket

/// How the address book reacts when links open and close, and when it redials an address.
extension AddressBook {
    /// Records that a link leads to an address: the peer there opened the link, or announced the address in its
    /// HANDSHAKE.
    /// - Returns: a dial of the same address that is under way and no longer needed.
    package mutating func connected(_ address: NodeAddress, by link: LinkID, now: Instant) -> DialID? {
        _ = insert(address, dialAt: .distantFuture, now: now)
        switch contacts[address.key]?.state {
        case .own, nil:
            return nil
        case .connected(let first, let others):
            guard first != link, !others.contains(link) else {
                if first == link { contacts[address.key]?.rename(address) }
                return nil
            }
            contacts[address.key]?.state = .connected(first, others: others + [link])
            return nil
        case .attempting(let dial):
            attempts[dial] = nil
            contacts[address.key]?.rename(address)
            reach(address.key, by: link, now: now)
            return dial
        case .waiting:
            contacts[address.key]?.rename(address)
            reach(address.key, by: link, now: now)
            return nil
        }
    }

    /// Records the first link that leads to an address.
    ///
    /// - Parameter isDialled: whether this node has dialled the address, and so knows that it is right.
    mutating func reach(_ key: NodeAddress.Key, by link: LinkID, isDialled: Bool = false, now: Instant) {
        change(key) { $0.reached(by: link, isDialled: isDialled, now: now) }
        log.append(key, limit: 2 * limits.maxContacts)
        endTest(of: key, now: now)
    }

    /// Records that a link has closed. If no other link leads to the address, schedules a redial or forgets the
    /// address.
    package mutating func closed(
        _ link: LinkID,
        to address: NodeAddress,
        now: Instant,
        using random: inout some RandomNumberGenerator
    ) {
        guard leave(link, of: address.key), let contact = contacts[address.key] else { return }
        if contact.isAlias && contact.retryPolicy != .known {
            forget(address.key, now: now)
            return
        }
        // Reset the pause only after a steady link. Otherwise a link that always breaks at once would be redialled at
        // the shortest pause for ever.
        if now - contact.reachedAt >= limits.minStableLinkTime {
            contacts[address.key]?.pause = limits.firstRedialPause
            contacts[address.key]?.failingSince = now
        }
        // A peer can claim to listen at any address. Until a dial has reached the address, the limit on untested
        // addresses applies.
        if contact.wasReached || contact.retryPolicy == .known || assign(address.key, to: .closedLinks) {
            scheduleRedial(address.key, now: now, using: &random)
        } else {
            forget(address.key, now: now)
        }
    }

    /// Records that a link was closed on purpose. An address from the settings is dialled again at `retry`; any other
    /// address is forgotten.
    mutating func released(_ link: LinkID, to address: NodeAddress, retry: Instant, now: Instant) {
        guard leave(link, of: address.key), let contact = contacts[address.key] else { return }
        if contact.retryPolicy == .known {
            schedule(address.key, at: retry)
        } else {
            forget(address.key, now: now)
        }
    }

    /// Removes a link from an address.
    /// - Returns: whether the address has no links left.
    private mutating func leave(_ link: LinkID, of key: NodeAddress.Key) -> Bool {
        guard case .connected(let first, let others) = contacts[key]?.state else { return false }
        let remaining = ([first] + others).filter { $0 != link }
        if let next = remaining.first {
            contacts[key]?.state = .connected(next, others: Array(remaining.dropFirst()))
            return false
        }
        change(key) { $0.state = .waiting(until: .distantFuture) }
        return true
    }

    mutating func scheduleRedial(
        _ key: NodeAddress.Key,
        now: Instant,
        using random: inout some RandomNumberGenerator
    ) {
        guard let contact = contacts[key] else { return }
        let jitter = Double.random(in: 1 - limits.redialJitter...1 + limits.redialJitter, using: &random)
        let redialAt = now + contact.pause * jitter
        contacts[key]?.failed(limits, now: now)
        let hasFailedForLong = now - contact.failingSince >= limits.forgetLearnedAfter
        switch contact.retryPolicy {
        case .once, .exhausted:
            contacts[key]?.retryPolicy = .exhausted
            if let source = contact.source { _ = assign(key, to: source) }
            schedule(key, at: now + limits.forgetLearnedAfter)
        case .learned:
            if replaceFailed(key, until: redialAt, isGivenUp: hasFailedForLong, now: now) { return }
            if hasFailedForLong { forget(key, now: now) } else { schedule(key, at: redialAt) }
        case .known:
            schedule(key, at: redialAt)
        }
    }
}

/// Addresses in the order in which links reached them. The oldest entries are forgotten.
struct ConnectionLog: Sendable {
    private var keys: [NodeAddress.Key] = []
    private var start = 0

    /// The position after the last entry.
    var end: Int { start + keys.count }

    mutating func append(_ key: NodeAddress.Key, limit: Int) {
        keys.append(key)
        guard keys.count > limit else { return }
        keys.removeFirst(limit / 2)
        start += limit / 2
    }

    /// Returns the entries from `position` on; nil if some of them are forgotten.
    func keys(since position: Int) -> ArraySlice<NodeAddress.Key>? {
        position < start ? nil : keys[(position - start)...]
    }
}

/// The addresses that a HANDSHAKE lists.
extension AddressBook {
    /// The addresses that links lead to now, in the order of discovery, with one address for each node.
    package var connectedAddresses: [NodeAddress] {
        let connected = contacts.all.compactMap { $0.isConnected ? (sequence: $0.sequence, address: $0.address) : nil }
        return fitting(connected.sorted { $0.sequence < $1.sequence }.map(\.address))
    }

    /// Returns as many of the addresses as fit into ``GossipLimits/addressBytesPerMessage``.
    private func fitting(_ addresses: [NodeAddress]) -> [NodeAddress] {
        var room = limits.addressBytesPerMessage
        return addresses.prefix { address in
            room -= address.text.utf8.count + 3
            return room >= 0
        }
    }

    /// Returns the connected addresses that were reached since `position`, and the position to continue from.
    ///
    /// If `position` is 0 or too old, returns all connected addresses.
    func connected(since position: Int) -> (addresses: [NodeAddress], position: Int) {
        guard position > 0, let keys = log.keys(since: position) else { return (connectedAddresses, log.end) }
        var listed: Set<NodeAddress.Key> = []
        let fresh = keys.filter { listed.insert($0).inserted }.compactMap { contacts[$0] }
        return (fitting(fresh.filter(\.isConnected).map(\.address)), log.end)
    }

    /// The position after the last address that a link has reached.
    var logPosition: Int { log.end }

    /// Returns those of the addresses at which no native node is known to listen.
    func unproven(among addresses: [NodeAddress]) -> [NodeAddress] {
        addresses.filter { !isNative($0) }
    }
}
