import Basics
import WebSocket

/// Identifies a dial. The shell passes the identifier back when it reports how the dial ended.
package struct DialID: Hashable, Sendable {
    /// Position among the node's dials, from 1.
    package let number: UInt64

    package init(number: UInt64) {
        self.number = number
    }
}

/// Every address that a node has heard of, and when to dial it.
///
/// An address that is connected or being dialled is never dialled again. After a failed dial or a lost link, the
/// address is redialled after a pause that doubles each time and varies at random. Known peers are redialled for ever,
/// learned addresses until they have failed for a while. Addresses that no dial has reached yet are tested, a few from
/// each source at a time.
package struct AddressBook: Sendable {
    let limits: GossipLimits
    var contacts = ContactTable()
    /// Addresses in the order in which links reached them, so that a peer can be told only the new ones.
    var log = ConnectionLog()
    /// A hash of the connected addresses. Equal sets have equal hashes, whatever their order.
    private(set) var connectedFingerprint: UInt64 = 0
    var attempts: [DialID: NodeAddress.Key] = [:]
    private var nextSequence = 0
    private var nextDial: UInt64 = 1
    private var dialQueue = Heap<ScheduledDial>()
    var untested: UntestedAddresses

    package init(limits: GossipLimits) {
        self.limits = limits
        untested = UntestedAddresses(limits: limits)
    }

    /// Number of addresses in any state.
    package var count: Int { contacts.count }

    // MARK: Addresses

    /// Adds a peer from the node's own settings, to be dialled at once and never given up.
    package mutating func addKnownPeer(_ address: NodeAddress, now: Instant) {
        if insert(address, dialAt: now, now: now) == .full { return }
        endTest(of: address.key, now: now)
        contacts[address.key]?.retryPolicy = .known
    }

    /// Treats a known peer like a learned address from now on, so that it is given up if it keeps failing.
    mutating func removeKnownPeer(_ address: NodeAddress) {
        contacts[address.key]?.retryPolicy = .learned
    }

    /// Marks an address as the node's own, so that it is never dialled. A node may have several spellings of its
    /// address.
    package mutating func markOwn(_ address: NodeAddress) {
        _ = insert(address, dialAt: .distantFuture, now: .origin)
        change(address.key) { $0.state = .own }
    }

    /// Returns whether the address is known to be this node's own.
    func isOwn(_ address: NodeAddress) -> Bool {
        if case .own = contacts[address.key]?.state { true } else { false }
    }

    /// Records that a native node probably listens at this address.
    package mutating func markNative(_ address: NodeAddress) {
        contacts[address.key]?.isNative = true
    }

    /// Records that a naive node listens at this address.
    package mutating func markNaive(_ address: NodeAddress) {
        contacts[address.key]?.isNative = false
    }

    /// Returns whether a native node probably listens at this address.
    package func isNative(_ address: NodeAddress) -> Bool { contacts[address.key]?.isNative ?? false }

    /// Returns whether the address comes from the node's own settings.
    package func isKnownPeer(_ address: NodeAddress) -> Bool { contacts[address.key]?.retryPolicy == .known }

    /// Records that the node at this address calls itself by another one. Peers are told only the other address.
    package mutating func markAlias(_ address: NodeAddress) {
        change(address.key) { $0.isAlias = true }
    }

    /// Reads an address that a peer has named; nil if this node must not dial it.
    func address(named text: String) -> NodeAddress? {
        // Most addresses are in the book already, and need not be parsed again.
        if let known = contacts[text]?.address, known.text == text, known.canBeNamed { return known }
        return NodeAddress(named: text)
    }

    /// Changes a contact, and updates `connectedFingerprint`.
    mutating func change(_ key: NodeAddress.Key, _ body: (inout Contact) -> Void) {
        let connected = contacts[key]?.update { contact in
            let wasConnected = contact.isConnected
            body(&contact)
            return (before: wasConnected, now: contact.isConnected)
        }
        guard let connected, connected.before != connected.now else { return }
        let term = key.fingerprint
        connectedFingerprint = connected.before ? connectedFingerprint &- term : connectedFingerprint &+ term
    }

    package enum Addition: Equatable, Sendable {
        case added
        case alreadyThere
        /// There is no room for another address.
        case full
        /// The text is not an address, or is one that a peer must not make this node dial.
        case unusable
    }

    /// Schedules a single dial of an address. If the dial fails, the address is forgotten after a while.
    /// - Parameter source: the peer that named the address; nil if the node itself chose it. The request is refused if
    ///   too many addresses from the same source have failed lately.
    /// - Returns: whether a dial is scheduled or under way.
    mutating func request(_ address: NodeAddress, from source: AddressSource? = nil, now: Instant) -> Bool {
        guard let contact = contacts[address.key] else {
            if let source, !untested.hasRoom(for: source) { return false }
            guard insert(address, dialAt: now, now: now) == .added else { return false }
            contacts[address.key]?.retryPolicy = .once
            contacts[address.key]?.source = source
            return true
        }
        switch contact.state {
        case .waiting(let until):
            if contact.retryPolicy == .exhausted { contacts[address.key]?.retryPolicy = .once }
            let sooner = max(now, contact.notBefore)
            if until > sooner { schedule(address.key, at: sooner) }
            return true
        case .attempting: return true
        case .connected, .own: return false
        }
    }

    /// Schedules a dial of an address now, without waiting for its redial pause to end.
    mutating func redial(_ address: NodeAddress, now: Instant) {
        guard insert(address, dialAt: now, now: now) == .alreadyThere else { return }
        if case .waiting = contacts[address.key]?.state { schedule(address.key, at: now) }
    }

    /// Keeps an address that has proved useful from being given up after a single failed dial.
    mutating func keep(_ address: NodeAddress) {
        switch contacts[address.key]?.retryPolicy {
        case .once, .exhausted: contacts[address.key]?.retryPolicy = .learned
        case .learned, .known, nil: break
        }
    }

    /// Postpones the next dial of an address, unless a dial is under way.
    mutating func postpone(_ address: NodeAddress, until instant: Instant) {
        if case .waiting = contacts[address.key]?.state { schedule(address.key, at: instant) }
    }

    /// Returns whether the address was given up, or was never known.
    func isGivenUp(_ address: NodeAddress) -> Bool {
        contacts[address.key].map { $0.retryPolicy == .exhausted } ?? true
    }

    /// Returns the address that is being dialled, and whether it had failed before.
    func target(of dial: DialID) -> (address: NodeAddress, hasFailed: Bool)? {
        attempts[dial].flatMap { contacts[$0] }.map { ($0.address, $0.hasFailed) }
    }

    /// Whether a dial is in progress to an address that has not failed before.
    var hasFirstDial: Bool { attempts.values.contains { contacts[$0]?.hasFailed == false } }

    /// The addresses from the node's own settings that are neither connected nor being dialled.
    var waitingKnownPeers: [NodeAddress] {
        contacts.all.filter { contact in
            guard contact.retryPolicy == .known, case .waiting = contact.state else { return false }
            return true
        }.sorted { $0.sequence < $1.sequence }.map(\.address)
    }

    mutating func hasten(_ key: NodeAddress.Key, to instant: Instant) {
        guard let contact = contacts[key], case .waiting(let until) = contact.state else { return }
        let sooner = max(instant, contact.notBefore)
        if sooner < until { schedule(key, at: sooner) }
    }

    /// Adds an address to the book.
    ///
    /// - Parameters:
    ///   - source: the peer that named the address; nil if its limit on untested addresses does not apply.
    ///   - isNative: whether a native node probably listens there.
    mutating func insert(
        _ address: NodeAddress,
        dialAt: Instant,
        from source: AddressSource? = nil,
        isNative: Bool = false,
        now: Instant
    ) -> Addition {
        let key = address.key
        guard contacts[key] == nil else { return .alreadyThere }
        guard contacts.count < limits.maxContacts || forgetUnreached() else { return .full }
        var contact = Contact(
            address: address,
            sequence: nextSequence,
            pause: limits.firstRedialPause,
            failingSince: now
        )
        contact.source = source
        contact.isNative = isNative
        contact.state = .waiting(until: dialAt)
        contacts[key] = contact
        queue(key, sequence: nextSequence, at: dialAt)
        if let source { untested.began(key, from: source) }
        nextSequence += 1
        return .added
    }

    mutating func schedule(_ key: NodeAddress.Key, at instant: Instant) {
        let sequence = contacts[key]?.update { contact in
            contact.state = .waiting(until: instant)
            return contact.sequence
        }
        if let sequence { queue(key, sequence: sequence, at: instant) }
    }

    private mutating func queue(_ key: NodeAddress.Key, sequence: Int, at instant: Instant) {
        guard instant != .distantFuture else { return }
        dialQueue.insert(ScheduledDial(instant: instant, sequence: sequence, key: key))
        if dialQueue.count > 2 * limits.maxContacts {
            var queue = dialQueue
            queue.removeAll { !isCurrent($0) }
            dialQueue = queue
        }
    }

    private func isCurrent(_ entry: ScheduledDial) -> Bool { contacts[entry.key]?.isWaiting(for: entry) ?? false }

    // MARK: Dialling

    /// Starts every dial that is due, up to the limit on concurrent dials.
    package mutating func beginDueDials(now: Instant) -> [(DialID, NodeAddress)] {
        var dials: [(DialID, NodeAddress)] = []
        while attempts.count < limits.maxConcurrentDials, let entry = dialQueue.first, entry.instant <= now {
            dialQueue.popFirst()
            guard let contact = contacts[entry.key], contact.isWaiting(for: entry) else { continue }
            if contact.retryPolicy == .exhausted {
                forget(entry.key, now: now)
                continue
            }
            let dial = DialID(number: nextDial)
            nextDial += 1
            contacts[entry.key]?.state = .attempting(dial)
            attempts[dial] = entry.key
            dials.append((dial, contact.address))
        }
        return dials
    }

    /// When to call ``beginDueDials(now:)`` next. There may be no dial due then, since the queue can hold outdated
    /// entries.
    package var nextDialDeadline: Instant {
        guard attempts.count < limits.maxConcurrentDials else { return .distantFuture }
        return dialQueue.first?.instant ?? .distantFuture
    }

    /// Records the link that a dial has opened.
    /// - Returns: the dialled address; nil if the link is not needed, because the address was reached another way or is
    ///   the node's own.
    package mutating func opened(_ dial: DialID, as link: LinkID, now: Instant) -> NodeAddress? {
        guard let key = attempts.removeValue(forKey: dial), let contact = contacts[key],
            case .attempting = contact.state
        else { return nil }
        reach(key, by: link, isDialled: true, now: now)
        return contact.address
    }

    /// Records that a dial has failed, and schedules a redial unless the address is given up.
    package mutating func failed(_ dial: DialID, now: Instant, using random: inout some RandomNumberGenerator) {
        guard let key = attempts.removeValue(forKey: dial), case .attempting = contacts[key]?.state else { return }
        scheduleRedial(key, now: now, using: &random)
    }
}
