import Basics
import WebSocket

/// How the address book tests addresses that peers have named: a few from each source at a time, until a dial reaches
/// them.
extension AddressBook {
    /// Records an address that a peer has named, and schedules a dial.
    ///
    /// If the address is already waiting for a redial, the dial happens sooner, since the peer can probably reach the
    /// node there.
    /// - Parameters:
    ///   - source: the peer that named the address.
    ///   - isNative: whether the peer says that a native node listens there.
    ///   - grace: how long to wait for the node there to dial this node first.
    package mutating func learn(
        _ text: String,
        from source: AddressSource,
        isNative: Bool = false,
        grace: Duration,
        now: Instant
    ) -> Addition {
        // Most addresses in a HANDSHAKE are already known in the same spelling, and need not be parsed again.
        if contacts[text]?.address.text == text {
            mention(text, from: source, isNative: isNative, at: now + grace)
            return .alreadyThere
        }
        guard let address = NodeAddress(named: text) else { return .unusable }
        if contacts[address.key] != nil {
            contacts[address.key]?.note(address)
            mention(address.key, from: source, isNative: isNative, at: now + grace)
            return .alreadyThere
        }
        guard untested.hasRoom(for: source) else {
            let candidate = UntestedAddresses.Candidate(text: text, isNative: isNative, notBefore: now + grace)
            return untested.wait(candidate, from: source) ? .added : .full
        }
        return test(address, from: source, isNative: isNative, at: now + grace, now: now) ? .added : .full
    }

    private mutating func mention(
        _ key: NodeAddress.Key,
        from source: AddressSource,
        isNative: Bool,
        at instant: Instant
    ) {
        if isNative { contacts[key]?.isNative = true }
        if contacts[key]?.retryPolicy == .exhausted {
            guard contacts[key]?.source != nil || assign(key, to: source) else { return }
            contacts[key]?.retryPolicy = .learned
        }
        hasten(key, to: instant)
    }

    /// Forgets the untested addresses that a peer has named, after its link or HTTP connection has closed.
    ///
    /// Tests under way continue, as many as the limit for all closed links allows.
    mutating func sourceClosed(_ link: LinkID, now: Instant) {
        for key in untested.remove(.link(link)) where !assign(key, to: .closedLinks) {
            contacts[key]?.source = nil
            if case .attempting = contacts[key]?.state {
                contacts[key]?.retryPolicy = .once
            } else {
                contacts[key] = nil
            }
        }
    }

    /// Assigns an address to a source, whose limit on untested addresses then applies.
    /// - Returns: false if the source has too many already.
    mutating func assign(_ key: NodeAddress.Key, to source: AddressSource) -> Bool {
        guard untested.hasRoom(for: source) else { return false }
        contacts[key]?.source = source
        untested.began(key, from: source)
        return true
    }

    /// Adds a new address to the book, and schedules its first dial.
    /// - Returns: whether there was room.
    mutating func test(
        _ address: NodeAddress,
        from source: AddressSource,
        isNative: Bool,
        at instant: Instant,
        now: Instant
    ) -> Bool {
        untested.hasRoom(for: source)
            && insert(address, dialAt: instant, from: source, isNative: isNative, now: now) == .added
    }

    /// Ends the test of an address that was reached or is being forgotten, and tests the next ones from the same
    /// source.
    mutating func endTest(of key: NodeAddress.Key, now: Instant) {
        guard let source = contacts[key]?.takeSource() else { return }
        untested.ended(key, from: source)
        while untested.hasRoom(for: source), testNext(from: source, at: now, now: now) != nil {}
    }

    /// Replaces an address that failed with the next one from the same source.
    ///
    /// The next address takes over the redial pause of the failed one. So a source whose addresses all fail causes
    /// fewer and fewer dials.
    /// - Parameters:
    ///   - instant: when the pause ends.
    ///   - isGivenUp: whether to forget the failed address, instead of putting it back in the queue.
    /// - Returns: whether another address was waiting.
    mutating func replaceFailed(_ key: NodeAddress.Key, until instant: Instant, isGivenUp: Bool, now: Instant) -> Bool {
        guard let contact = contacts[key], let source = contact.source else { return false }
        untested.ended(key, from: source)
        guard let next = testNext(from: source, at: instant, now: now) else {
            untested.began(key, from: source)
            return false
        }
        contacts[next]?.pause = min(contact.pause, limits.maxRedialPause)
        contacts[key] = nil
        guard !isGivenUp else { return true }
        contacts[next]?.failingSince = contact.failingSince
        let candidate = UntestedAddresses.Candidate(
            text: contact.address.text,
            isNative: contact.isNative,
            notBefore: instant
        )
        _ = untested.wait(candidate, from: source)
        return true
    }

    /// Tests the next waiting address of a source, at `instant` or once the node there has had time to dial this node.
    /// - Returns: the address; nil if none is waiting.
    private mutating func testNext(from source: AddressSource, at instant: Instant, now: Instant) -> NodeAddress.Key? {
        while let next = untested.next(from: source) {
            // Most waiting addresses are in the book by now, because other peers have named them too.
            guard contacts[next.text] == nil, let address = NodeAddress(named: next.text),
                test(address, from: source, isNative: next.isNative, at: max(instant, next.notBefore), now: now)
            else { continue }
            return address.key
        }
        return nil
    }

    /// Removes an address from the book, and tests the next one from the same source.
    mutating func forget(_ key: NodeAddress.Key, now: Instant) {
        endTest(of: key, now: now)
        contacts[key] = nil
    }

    /// Makes room in a full book by forgetting the oldest addresses that are given up or still untested.
    ///
    /// Forgets up to a sixteenth of the book at once, since the search has to look at every address.
    /// - Returns: false if there was no address to forget.
    mutating func forgetUnreached() -> Bool {
        let unreached = contacts.all.filter(\.isUnreached).sorted { $0.sequence < $1.sequence }
        for contact in unreached.prefix(max(1, limits.maxContacts / 16)) {
            if let source = contact.source { untested.ended(contact.address.key, from: source) }
            contacts[contact.address.key] = nil
        }
        return !unreached.isEmpty
    }
}

/// The peer that named an address which no dial has reached yet.
package enum AddressSource: Hashable, Sendable {
    /// The peer at the other end of a link or an HTTP connection.
    case link(LinkID)
    /// All peers whose links have closed, counted as one source.
    case closedLinks

    /// Orders sources, so that a choice among them does not depend on the order of a dictionary.
    fileprivate var rank: UInt64 {
        switch self {
        case .link(let link): link.number
        case .closedLinks: .max
        }
    }
}

/// Addresses that peers have named and no dial has reached yet.
///
/// A peer may name thousands of addresses. If nodes listen there, each dial succeeds at once and makes room for the
/// next. If not, every dial hits a server that has nothing to do with the mesh. So the address book tests only a few
/// addresses from each source at a time, and the others wait here.
struct UntestedAddresses: Sendable {
    /// An address that is waiting to be tested.
    struct Candidate: Sendable {
        let text: String
        /// Whether a native peer has said that a native node listens there.
        let isNative: Bool
        /// The earliest time to dial the address. Until then, the node there can dial this node first.
        let notBefore: Instant
    }

    private struct Share: Sendable {
        /// The addresses that are being tested.
        var tested: Set<NodeAddress.Key> = []
        var waiting: [Candidate] = []
        var waitingTexts: Set<String> = []
    }

    private let limits: GossipLimits
    private var shares: [AddressSource: Share] = [:]
    private var waitingCount = 0

    init(limits: GossipLimits) {
        self.limits = limits
    }

    // MARK: Testing

    /// Returns whether another address from the source may be tested now.
    func hasRoom(for source: AddressSource) -> Bool {
        (shares[source]?.tested.count ?? 0) < limits.testedPerSource
    }

    mutating func began(_ key: NodeAddress.Key, from source: AddressSource) {
        shares[source, default: Share()].tested.insert(key)
    }

    mutating func ended(_ key: NodeAddress.Key, from source: AddressSource) {
        shares[source]?.tested.remove(key)
        forgetIfEmpty(source)
    }

    // MARK: Waiting

    /// Adds an address to the end of its source's queue.
    ///
    /// If too many addresses are waiting in total, the longest queue is cut in half, unless it belongs to the same
    /// source.
    /// - Returns: whether the address is waiting now.
    mutating func wait(_ candidate: Candidate, from source: AddressSource) -> Bool {
        if shares[source]?.waitingTexts.contains(candidate.text) == true { return true }
        if waitingCount >= limits.maxContacts {
            guard let longest = sourceWithLongestQueue, longest != source else { return false }
            cut(longest)
        }
        shares[source, default: Share()].waiting.append(candidate)
        shares[source]?.waitingTexts.insert(candidate.text)
        waitingCount += 1
        return true
    }

    /// Removes and returns the first address in the queue of a source.
    mutating func next(from source: AddressSource) -> Candidate? {
        guard shares[source]?.waiting.isEmpty == false, let next = shares[source]?.waiting.removeFirst() else {
            return nil
        }
        shares[source]?.waitingTexts.remove(next.text)
        waitingCount -= 1
        forgetIfEmpty(source)
        return next
    }

    /// Removes a source and its waiting addresses.
    /// - Returns: the addresses that are being tested.
    mutating func remove(_ source: AddressSource) -> [NodeAddress.Key] {
        guard let share = shares.removeValue(forKey: source) else { return [] }
        waitingCount -= share.waiting.count
        return share.tested.sorted()
    }

    private mutating func cut(_ source: AddressSource) {
        guard let share = shares[source] else { return }
        let dropped = share.waiting.suffix((share.waiting.count + 1) / 2)
        shares[source]?.waiting.removeLast(dropped.count)
        for candidate in dropped { shares[source]?.waitingTexts.remove(candidate.text) }
        waitingCount -= dropped.count
        forgetIfEmpty(source)
    }

    private var sourceWithLongestQueue: AddressSource? {
        shares.max { ($0.value.waiting.count, $0.key.rank) < ($1.value.waiting.count, $1.key.rank) }?.key
    }

    private mutating func forgetIfEmpty(_ source: AddressSource) {
        if let share = shares[source], share.tested.isEmpty, share.waiting.isEmpty { shares[source] = nil }
    }
}
