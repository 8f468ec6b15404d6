import Basics

/// The open links of a node and the peers at their other ends.
package struct LinkTable: Sendable {
    /// Which end opened the link.
    package enum Direction: Equatable, Sendable {
        /// This node dialled the address.
        case dialled(NodeAddress)
        case accepted
    }

    /// What this node knows about the peer at the other end.
    package enum Peer: Equatable, Sendable {
        /// No HANDSHAKE has arrived. The other end of an accepted link is then a client. On a dialled link it may be a
        /// naive node, which never answers there.
        case unknown
        case native(NodeIdentity)
        case naive
    }

    /// What the process at the other end may do.
    package enum Privilege: Equatable, Sendable {
        /// Everything. Either the mesh has no secret, or the peer has proved that it knows the secret and has this name.
        case member(name: String?)
        /// A trusted client or naive node on this machine. It can exchange only loopback addresses with this node.
        case local
        /// A client with the token, which may only submit transactions.
        case client
    }

    /// One open link.
    package struct Link: Sendable {
        package let id: LinkID
        package let direction: Direction
        package let privilege: Privilege
        package fileprivate(set) var peer = Peer.unknown
        /// How to reach a native peer; nil until the peer has said so.
        package var reference: PeerReference?
        /// The peer's addresses in the address book: the dialled one, and the one that a native peer has announced.
        package var addresses: [NodeAddress] = []
        /// Whether transactions were held back because the peer reads too slowly. The peer gets them by reconciliation.
        package var missedPayload = false
        /// Whether the peer is naive and has no address, so that it gets transactions over this accepted link.
        package var isTunnelOfNaivePeer = false
        /// The host and port that the other end has dialled to open this link; nil if that is unknown.
        var dialledHost: String?
        /// Position in the log of connected addresses up to which a native peer knows them, and when it was last told.
        var toldAddresses = 0
        var toldAt = Instant.origin
    }

    private var links: [LinkID: Link] = [:] {
        didSet { latest = nil }
    }
    /// Caches the last result of ``source(of:)``, because many transactions in a row arrive on the same link.
    private var latest: (id: LinkID, source: TransactionBatch.Source)?
    private var native = NativePeers()
    /// The links to peers that are not native, without those to clients. They are few and are searched often.
    private var unnamedDialled: Set<LinkID> = []
    private var naiveDialled: Set<LinkID> = []
    private var naiveAccepted: Set<LinkID> = []
    private let own: NodeIdentity

    /// The links to send transactions on. They are computed on demand and kept until one of them changes, since links
    /// to clients come and go all the time.
    private(set) var targets: PushTargets?

    init(own: NodeIdentity) {
        self.own = own
    }

    /// The open link with this identifier; nil if there is none.
    package subscript(id: LinkID) -> Link? {
        get { links[id] }
        set { links[id] = newValue }
    }

    /// Returns what the transactions on a link count as, unless they are missed ones; nil if the link is not open.
    mutating func source(of id: LinkID) -> TransactionBatch.Source? {
        if let latest, latest.id == id { return latest.source }
        guard let source = links[id]?.source else { return nil }
        latest = (id, source)
        return source
    }

    package var count: Int { links.count }

    /// All open links, in no particular order.
    package var all: some Sequence<Link> { links.values }

    /// The native peers that have a link to this node, in order of identity.
    package var nativePeers: some RandomAccessCollection<NodeIdentity> { native.identities }

    /// Returns the native peer after `identity` in the order of identities. The first peer follows the last.
    func nativePeer(after identity: NodeIdentity) -> NodeIdentity? { native.successor(of: identity) }

    mutating func add(
        _ id: LinkID,
        _ direction: Direction,
        _ privilege: Privilege = .member(name: nil),
        dialledHost: String? = nil
    ) {
        let link = Link(id: id, direction: direction, privilege: privilege, dialledHost: dialledHost)
        links[id] = link
        guard link.isDialled else { return }
        unnamedDialled.insert(id)
        targets = nil
    }

    /// Removes a link.
    ///
    /// - Returns: the link, and its native peer if that peer has no other link.
    mutating func remove(_ id: LinkID) -> (link: Link, lostNative: NodeIdentity?)? {
        guard let link = links.removeValue(forKey: id) else { return nil }
        forgetKind(of: id)
        if link.isDialled || link.isNative { targets = nil }
        guard case .native(let identity) = link.peer else { return (link, nil) }
        return (link, native.remove(id, to: identity) ? identity : nil)
    }

    mutating func recognise(_ id: LinkID, as peer: Peer) {
        guard let link = links[id], !link.isNative else { return }
        links[id]?.peer = peer
        forgetKind(of: id)
        if link.isDialled || links[id]?.isNative == true { targets = nil }
        switch (peer, link.isDialled) {
        case (.native(let identity), _): native.add(id, to: identity)
        case (.naive, true): naiveDialled.insert(id)
        case (.naive, false): naiveAccepted.insert(id)
        case (.unknown, true): unnamedDialled.insert(id)
        case (.unknown, false): break
        }
    }

    private mutating func forgetKind(of id: LinkID) {
        unnamedDialled.remove(id)
        naiveDialled.remove(id)
        naiveAccepted.remove(id)
    }

    /// Marks the links that were dialled to this address as naive, since a naive peer has named the address as its own.
    ///
    /// - Returns: the links that were not known to be naive before.
    mutating func recogniseNaive(at address: NodeAddress) -> [LinkID] {
        let found = unnamedDialled.filter { links[$0]?.hasAddress(address) == true }.sorted()
        for id in found { recognise(id, as: .naive) }
        return found
    }

    /// Returns whether a naive peer at this address has opened a link to this node.
    func isNaive(_ address: NodeAddress) -> Bool {
        naiveAccepted.contains { links[$0]?.hasAddress(address) == true }
    }

    /// Returns the link to use for messages to a native peer.
    package func link(to peer: NodeIdentity) -> LinkID? {
        native[peer].map { preferred(of: $0, to: peer) }
    }

    /// Returns all links to a native peer.
    func links(to peer: NodeIdentity) -> [LinkID] { native[peer]?.links ?? [] }

    /// Returns the links that this node has to close so that one link to the peer remains.
    ///
    /// If both nodes have dialled, the link that the node with the smaller identity dialled stays, and that node closes
    /// the other link. If one node has dialled twice, under two spellings of an address, the first link stays, and the
    /// same node closes the rest. Both nodes thus make the same choice, and only one of them acts.
    func surplusLinks(to peer: NodeIdentity) -> [LinkID] {
        guard let entry = native[peer], !entry.others.isEmpty else { return [] }
        let kept = preferred(of: entry, to: peer)
        let keptIsDialled = links[kept]?.isDialled ?? false
        return entry.links.filter { id in
            guard id != kept, let link = links[id] else { return false }
            return link.isDialled == keptIsDialled ? link.isDialled : own < peer
        }
    }

    private func preferred(of entry: NativePeers.Entry, to peer: NodeIdentity) -> LinkID {
        if entry.others.isEmpty { return entry.first }
        let smallerDialled = entry.links.first { links[$0]?.isDialled == (own < peer) }
        return smallerDialled ?? entry.first
    }

    /// Returns the links to send transactions on, one for each peer.
    package mutating func pushTargets() -> PushTargets {
        if let targets { return targets }
        let fresh = PushTargets(
            native: native.entries.map { preferred(of: $0, to: $0.identity) }.sorted(),
            naive: naiveDialled.sorted(),
            unnamed: unnamedDialled.sorted()
        )
        targets = fresh
        return fresh
    }
}

/// The links to send transactions on, by kind of peer.
package struct PushTargets: Equatable, Sendable {
    /// One link to each native peer.
    package var native: [LinkID]
    /// The dialled links to naive peers, which get only HANDSHAKE and TRANSACTION.
    package var naive: [LinkID]
    /// The dialled links to peers that have not identified themselves. Native peers do so at once, naive ones may never
    /// do.
    package var unnamed: [LinkID]
}

extension LinkTable.Link {
    mutating func addAddress(_ address: NodeAddress) {
        if !hasAddress(address) { addresses.append(address) }
    }

    func hasAddress(_ address: NodeAddress) -> Bool {
        addresses.contains { $0.key == address.key }
    }

    /// What the transactions on the link count as.
    var source: TransactionBatch.Source {
        switch peer {
        case .unknown: isDialled ? .naive(id) : .submitter(.link(id))
        case .native: .native(id)
        case .naive: .naive(id)
        }
    }

    /// Whether this node opened the link.
    package var isDialled: Bool {
        if case .dialled = direction { true } else { false }
    }

    /// Whether the other end is a node and not a client: this node dialled it, or it has sent a HANDSHAKE.
    package var isPeer: Bool { source.isFromPeer }

    /// Whether the other end may send SUBSCRIBE. Peers that can be dialled get their transactions in other ways.
    var maySubscribe: Bool { !isPeer || isTunnelOfNaivePeer }

    /// Whether the peer has identified itself as native.
    package var isNative: Bool {
        if case .native = peer { true } else { false }
    }

    /// The identity of a native peer; nil for any other.
    package var nativePeer: NodeIdentity? {
        if case .native(let identity) = peer { identity } else { nil }
    }
}

/// The native peers of a node with their links, in order of identity. Lookups use a binary search, since a full mesh
/// has thousands of peers.
struct NativePeers: Sendable {
    struct Entry: Sendable {
        let identity: NodeIdentity
        /// The link on which the first HANDSHAKE arrived.
        var first: LinkID
        /// Further links in order of their HANDSHAKEs. They exist only until the duplicates are closed.
        var others: [LinkID] = []

        var links: [LinkID] { [first] + others }
    }

    private(set) var entries: [Entry] = []

    var identities: some RandomAccessCollection<NodeIdentity> { entries.lazy.map(\.identity) }

    subscript(identity: NodeIdentity) -> Entry? {
        let index = position(of: identity)
        return holds(identity, at: index) ? entries[index] : nil
    }

    func successor(of identity: NodeIdentity) -> NodeIdentity? {
        let index = position(of: identity)
        let next = holds(identity, at: index) ? index + 1 : index
        return next < entries.count ? entries[next].identity : entries.first?.identity
    }

    mutating func add(_ link: LinkID, to identity: NodeIdentity) {
        let index = position(of: identity)
        if holds(identity, at: index) {
            entries[index].others.append(link)
        } else {
            entries.insert(Entry(identity: identity, first: link), at: index)
        }
    }

    /// Removes a link to a native peer.
    ///
    /// - Returns: whether that was the last link to the peer.
    mutating func remove(_ link: LinkID, to identity: NodeIdentity) -> Bool {
        let index = position(of: identity)
        guard holds(identity, at: index) else { return false }
        let remaining = entries[index].links.filter { $0 != link }
        guard let first = remaining.first else {
            entries.remove(at: index)
            return true
        }
        entries[index].first = first
        entries[index].others = Array(remaining.dropFirst())
        return false
    }

    private func holds(_ identity: NodeIdentity, at index: Int) -> Bool {
        index < entries.count && entries[index].identity == identity
    }

    /// Returns the index of the identity, or the index to insert it at.
    private func position(of identity: NodeIdentity) -> Int {
        var (low, high) = (0, entries.count)
        while low < high {
            let middle = (low + high) / 2
            if entries[middle].identity < identity { low = middle + 1 } else { high = middle }
        }
        return low
    }
}
