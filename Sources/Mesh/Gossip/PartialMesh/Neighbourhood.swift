import Basics

// A partial mesh has two layers: membership (HyParView) chooses the links, and broadcast (Plumtree) uses them.
//
//     Neighbourhood              the state of the membership: neighbours, candidates and requests
//     GossipNode+Neighbourhood   negotiates with a peer whether the two become neighbours
//     GossipNode+Walks           finds candidates by random walks, and replaces lost neighbours
//     BroadcastTree              the state of the broadcast: announced and missing transactions, and a Branch per
//                                neighbour
//     GossipNode+Tree            pushes along the tree, and repairs it with GRAFT and PRUNE

/// A node's place in a partial mesh: its neighbours, the candidates for new ones, and the requests under way.
///
/// The design follows HyParView (Leitão, Pereira and Rodrigues, 2007). Each node has a small active view of symmetric
/// links and a larger passive view of addresses. Random walks spread newcomers evenly, and nodes with too few
/// neighbours have priority.
///
/// HyParView drops a neighbour to make room for a newcomer. Here the node hands that neighbour over to the newcomer: a
/// link u–v becomes u–n and n–v, so that nobody ends up with fewer neighbours. Law and Siu (2003) insert nodes into
/// random graphs the same way.
struct Neighbourhood: Sendable {
    /// A native peer that this node exchanges transactions with.
    struct Neighbour: Sendable {
        let identity: NodeIdentity
        /// The neighbour's address; nil for a private node.
        let address: NodeAddress?
        /// The neighbour's state in the tree along which transactions are pushed.
        var branch: Branch
    }

    enum Request: Sendable {
        case neighbour(NeighbourSignal)
        /// Offers a place to a newcomer whose random walk has ended at this node. If necessary, another neighbour makes
        /// room.
        case place
    }

    let limits: GossipLimits
    let degree: Int
    /// Whether this is a private node, which nobody can dial.
    let isPrivate: Bool
    private(set) var neighbours: [Neighbour] = []
    var passive: PassiveView
    private(set) var requests: [NodeAddress.Key: Request] = [:]
    /// Public neighbours whose links closed without LEAVE.
    private(set) var lost: [NodeAddress.Key: NodeIdentity] = [:]
    /// Links that have not led to a neighbourhood, and when to close them.
    private(set) var settling: [(link: LinkID, until: Instant)] = []
    /// Candidates that have refused since the last pause.
    private var refused: Set<NodeAddress.Key> = []
    /// Length of the next pause, after which candidates that have refused are asked again. `healsAt` is when the
    /// current pause ends.
    private var pause: Duration
    var healsAt = Instant.distantFuture
    var shufflesAt = Instant.distantFuture
    /// When this node last insisted on a neighbourhood after a refusal. One such link is enough to rejoin a split mesh.
    var insistedAt: Instant?
    /// The time at which this node sent `join`; nil unless the node is waiting for walks.
    private var askedToJoinAt: Instant?

    /// Creates the state of a node that has no neighbours yet; nil in a full mesh.
    init?(_ settings: GossipNode.Settings) {
        guard case .partial(let degree) = settings.topology else { return nil }
        self.degree = degree
        limits = settings.limits
        isPrivate = settings.address == nil
        passive = PassiveView(capacity: degree * settings.limits.passivePerDegree)
        pause = settings.limits.firstHealingPause
    }

    // MARK: Neighbours

    /// Number of public neighbours that this node wants.
    var wanted: Int { isPrivate ? min(degree, limits.neighboursOfPrivateNode) : degree }

    var publicCount: Int { neighbours.count { $0.address != nil } }

    /// Number of public neighbours that this node still has to request.
    var missing: Int { wanted - publicCount - requests.count }

    /// Returns whether a node can become a neighbour without replacing another.
    func hasRoom(forPrivate: Bool) -> Bool {
        forPrivate ? neighbours.count - publicCount < limits.maxTunnels : publicCount < wanted
    }

    func index(of identity: NodeIdentity) -> Int? { neighbours.firstIndex { $0.identity == identity } }

    func isNeighbour(_ identity: NodeIdentity) -> Bool { index(of: identity) != nil }

    func isNeighbour(_ address: NodeAddress) -> Bool { neighbours.contains { $0.address == address } }

    mutating func add(_ identity: NodeIdentity, _ address: NodeAddress?) {
        neighbours.append(Neighbour(identity: identity, address: address, branch: Branch(limits: limits)))
        guard let address else { return }
        passive.remove(address)
        requests[address.key] = nil
        lost[address.key] = nil
        refused = []
        pause = limits.firstHealingPause
    }

    mutating func remove(_ identity: NodeIdentity) -> Neighbour? {
        index(of: identity).map { neighbours.remove(at: $0) }
    }

    mutating func change(_ identity: NodeIdentity, _ body: (inout Neighbour) -> Void) {
        if let index = index(of: identity) { body(&neighbours[index]) }
    }

    mutating func changeAll(_ body: (inout Neighbour) -> Void) {
        for index in neighbours.indices { body(&neighbours[index]) }
    }

    /// Returns a random public neighbour other than the given ones.
    func anyNeighbour(
        except identity: NodeIdentity?,
        at address: NodeAddress? = nil,
        using random: inout some RandomNumberGenerator
    ) -> Neighbour? {
        neighbours.filter { $0.address != nil && $0.identity != identity && $0.address != address }
            .randomElement(using: &random)
    }

    mutating func rememberLost(_ neighbour: Neighbour) {
        guard let address = neighbour.address, lost.count < 2 * degree else { return }
        lost[address.key] = neighbour.identity
    }

    mutating func forgetLost(_ address: NodeAddress) { lost[address.key] = nil }

    // MARK: Requests

    /// Records a request.
    /// - Returns: false if too many requests are under way.
    mutating func recordRequest(_ request: Request, to address: NodeAddress) -> Bool {
        guard requests.count < limits.maxRequests else { return false }
        requests[address.key] = request
        return true
    }

    mutating func endRequest(to address: NodeAddress) { requests[address.key] = nil }

    mutating func wasRefused(by address: NodeAddress) {
        requests[address.key] = nil
        refused.insert(address.key)
    }

    /// Returns the addresses that may still be asked for a neighbourhood before the next pause.
    ///
    /// The list is empty once two nodes have refused for each free place, or `degree` nodes in all, since the others would
    /// probably refuse too.
    func candidates() -> [NodeAddress] {
        guard !awaitsWalks, refused.count < min(degree, 2 * (wanted - publicCount)) else { return [] }
        return passive.addresses.filter { !refused.contains($0.key) && requests[$0.key] == nil && !isNeighbour($0) }
    }

    /// Starts a pause, after which candidates that have refused are asked again.
    mutating func backOff(now: Instant, using random: inout some RandomNumberGenerator) {
        guard healsAt == .distantFuture else { return }
        // A single missing neighbour does no harm, so the next attempt can wait.
        if missing <= 1 && publicCount > 1 { pause = limits.maxHealingPause }
        healsAt = now + pause * Double.random(in: 0.75...1.25, using: &random)
        pause = min(pause * 2, limits.maxHealingPause)
    }

    var awaitsWalks: Bool { askedToJoinAt != nil }

    /// Starts a pause that keeps the free places for the neighbours that walks bring. No walk can reach a private node.
    mutating func awaitWalks(now: Instant) {
        guard !isPrivate else { return }
        askedToJoinAt = now
        healsAt = now + limits.walkingTime
    }

    /// Shortens the wait for walks if `join` was answered quickly. In a fast mesh, a late walk is probably lost.
    mutating func joinWasAnswered(now: Instant) {
        guard let askedToJoinAt else { return }
        healsAt = min(healsAt, now + (now - askedToJoinAt) * limits.walkingRoundTrips)
    }

    /// Ends the pause, so that candidates that have refused can be asked again.
    mutating func resume() {
        askedToJoinAt = nil
        healsAt = .distantFuture
        refused = []
    }

    /// Ends the pause and makes the next one short, because a neighbour was lost.
    mutating func startOver() {
        resume()
        pause = limits.firstHealingPause
    }

    /// Whether this node needs neighbours so urgently that others should make room for it: HyParView's high priority.
    var hasHighPriority: Bool { publicCount == 0 || (wanted - publicCount >= 2 && pause > limits.firstHealingPause) }

    // MARK: Settling

    /// Gives a link ``GossipLimits/settlingTime`` to become a neighbourhood, so that a silent peer cannot hold it open.
    mutating func startSettling(_ link: LinkID, now: Instant) {
        guard !settling.contains(where: { $0.link == link }) else { return }
        settling.append((link, now + limits.settlingTime))
    }

    mutating func takeOverdue(now: Instant) -> [LinkID] {
        let overdue = settling.prefix { $0.until <= now }.map(\.link)
        settling.removeFirst(overdue.count)
        return overdue
    }

    var nextDeadline: Instant {
        min(healsAt, shufflesAt, settling.first?.until ?? .distantFuture)
    }
}

/// Addresses of nodes that could become neighbours: a small random sample of the mesh that keeps changing.
struct PassiveView: Sendable {
    private(set) var addresses: [NodeAddress] = []
    private let capacity: Int

    init(capacity: Int) {
        self.capacity = capacity
    }

    func contains(_ address: NodeAddress) -> Bool { addresses.contains(address) }

    /// Adds an address. If the view is full, the new address replaces a random one.
    mutating func add(_ address: NodeAddress, using random: inout some RandomNumberGenerator) {
        guard !contains(address) else { return }
        if addresses.count < capacity {
            addresses.append(address)
        } else {
            addresses[Int.random(in: addresses.indices, using: &random)] = address
        }
    }

    mutating func remove(_ address: NodeAddress) {
        guard let index = addresses.firstIndex(of: address) else { return }
        addresses.swapAt(index, addresses.count - 1)
        addresses.removeLast()
    }

    /// Returns at most `count` random addresses.
    func sample(_ count: Int, using random: inout some RandomNumberGenerator) -> [NodeAddress] {
        var backOff = addresses
        var drawn: [NodeAddress] = []
        while drawn.count < count, !backOff.isEmpty {
            let index = Int.random(in: backOff.indices, using: &random)
            backOff.swapAt(index, backOff.count - 1)
            if let last = backOff.popLast() { drawn.append(last) }
        }
        return drawn
    }
}
