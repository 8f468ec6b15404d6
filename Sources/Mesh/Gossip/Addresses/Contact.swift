import Basics
import WebSocket

/// An address in the address book, and everything known about it.
struct Contact: Sendable {
    enum State: Sendable {
        /// Waiting to be dialled at the given instant.
        case waiting(until: Instant)
        case attempting(DialID)
        /// Reached over these links. There is more than one only until two nodes that dialled each other agree on which
        /// to keep.
        case connected(LinkID, others: [LinkID])
        /// The address is the node's own.
        case own
    }

    /// How long to keep dialling an address that cannot be reached.
    enum RetryPolicy: Sendable {
        /// Given up, because the single dial has failed. The contact is kept for a while, so that its redial pause
        /// still holds if the address is requested again.
        case exhausted
        /// For a single dial.
        case once
        /// Until dials have failed for ``GossipLimits/forgetLearnedAfter``.
        case learned
        /// For ever, because the address comes from the node's own settings.
        case known
    }

    private(set) var address: NodeAddress
    /// Another spelling of the address, with another scheme or another name for the loopback. Redials alternate between
    /// the two.
    private var alternative: NodeAddress?
    /// Position in the order of discovery.
    let sequence: Int
    var retryPolicy = RetryPolicy.learned
    /// The peer that named the address; nil once a link has reached it, and for addresses from the node's own settings.
    var source: AddressSource?
    /// Whether one of this node's dials has ever reached the address.
    var wasReached = false
    /// Whether the node there calls itself by another address.
    var isAlias = false
    /// Whether a native node probably listens there: a native peer has said so, or this node has found one.
    var isNative = false
    var state = State.waiting(until: .distantFuture)
    /// Whether the last dial failed or the last link was lost, and no link has opened since.
    var hasFailed = false
    /// Pause before the next redial.
    var pause: Duration
    /// The earliest time of the next dial, even if a peer mentions the address.
    var notBefore = Instant.origin
    /// Start of the current series of failures. A short-lived link does not end the series.
    var failingSince: Instant
    /// When the first of the present links opened.
    var reachedAt = Instant.origin

    init(address: NodeAddress, sequence: Int, pause: Duration, failingSince: Instant) {
        self.address = address
        self.sequence = sequence
        self.pause = pause
        self.failingSince = failingSince
    }

    /// Whether a link leads to the address, and peers may be told of the address.
    var isConnected: Bool {
        if case .connected = state { !isAlias && address.canBeNamed } else { false }
    }

    /// Whether the address is waiting for a dial and still untested, or is given up.
    var isUnreached: Bool {
        guard case .waiting = state else { return false }
        return source != nil || retryPolicy == .exhausted
    }

    /// Replaces the spelling of the address. Redials may return to the old one.
    mutating func rename(_ name: NodeAddress) {
        guard name.text != address.text else { return }
        alternative = address
        address = name
    }

    /// Records another spelling of the address, for redials.
    mutating func note(_ other: NodeAddress) {
        if other.text != address.text { alternative = other }
    }

    /// Switches to the other spelling of the address, if there is one.
    mutating func alternate() {
        if let other = alternative { rename(other) }
    }

    mutating func reached(by link: LinkID, isDialled: Bool, now: Instant) {
        state = .connected(link, others: [])
        reachedAt = now
        hasFailed = false
        guard isDialled else { return }
        isAlias = false
        wasReached = true
    }

    /// Records that a dial has failed or the last link has closed.
    mutating func failed(_ limits: GossipLimits, now: Instant) {
        hasFailed = true
        notBefore = now + max(limits.firstRedialPause, pause * limits.minRedialShare)
        pause = min(pause * 2, limits.maxRedialPause)
        alternate()
    }

    /// Ends the test of the address, and returns the peer that had named it; nil if there was no test.
    mutating func takeSource() -> AddressSource? {
        defer { source = nil }
        return source
    }

    /// Whether this entry of the dial queue is still valid.
    func isWaiting(for entry: ScheduledDial) -> Bool {
        guard case .waiting(until: entry.instant) = state else { return false }
        return sequence == entry.sequence
    }

    /// Makes several changes with a single search for the contact.
    mutating func update<Result>(_ body: (inout Contact) -> Result) -> Result { body(&self) }
}

/// An entry of the dial queue, ordered by instant and then by the order of discovery.
///
/// Entries stay in the queue when their contact changes. The address book skips an entry if the contact is no longer
/// waiting for its instant.
struct ScheduledDial: Comparable, Sendable {
    let instant: Instant
    let sequence: Int
    let key: NodeAddress.Key

    static func < (left: ScheduledDial, right: ScheduledDial) -> Bool {
        (left.instant, left.sequence) < (right.instant, right.sequence)
    }
}
