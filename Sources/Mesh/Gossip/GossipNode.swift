import Basics
import JSON
import WebSocket

// GossipNode decides what a node does, and returns GossipActions. The worker and the simulator carry them out.
//
//     Addresses/                AddressBook decides which address to dial, and when
//     Links/                    HANDSHAKE identifies the peer of each link; LinkTable keeps one link to each
//     Messages/                 reads and writes the messages
//     Transactions/             checks the transactions of a turn, and adds them to the PoolIndex
//     Validation/               holds transactions back until the user's validator has accepted them
//     AntiEntropy/              compares pools, and streams to each peer what it lacks
//     Feed/                     the cursors, requests and formats with which programs read a node's transactions
//     FullMesh/, PartialMesh/   choose peers, and whom to push to; GossipNode+Topology calls one or the other

/// A node of the mesh, as a state machine. It decides whom to dial, what to send, and which transactions are new.
///
/// Every node must end up with every transaction, although links break and nodes crash. Pushing a new transaction to
/// peers is fast, but misses whoever is away. Comparing pools (``AntiEntropy``) misses nobody, but takes round trips.
/// So a node does both.
///
/// A *naive* peer speaks only HANDSHAKE and TRANSACTION, and may crash on any other message. A *native* peer has
/// identified itself in its HANDSHAKE, and understands all of them. A *private* node has no address: it dials, but
/// cannot be dialled. *Known peers* are the addresses that a node starts with.
///
/// The shell reports each event by calling a method, and carries out the actions that the method returns. Transactions
/// are the bulk of the traffic and take another way: they gather in ``batch``, which the shell stores, forwards and
/// answers once per turn of its loop (``BatchShell``). The node reads no clock, file or socket, and takes all
/// randomness from a seeded generator. A simulation can therefore run the same code and replay it.
///
/// Every message arrives in ``received(_:on:now:)``. The functions in `GossipNode+Topology.swift` contain everything
/// that differs between a full and a partial mesh.
package struct GossipNode: Sendable {
    /// What makes this node different from others.
    package struct Settings: Sendable {
        package var identity: NodeIdentity
        /// Where others can dial the node; nil for a private node.
        package var address: NodeAddress?
        /// The addresses that the node dials from the start and never gives up.
        package var knownPeers: [NodeAddress]
        package var topology: Topology
        /// The name of the mesh for which the node has a validator, which may be empty; nil if it has no validator.
        package var validatedMesh: String?
        package var limits: GossipLimits

        package init(
            identity: NodeIdentity,
            address: NodeAddress?,
            knownPeers: [NodeAddress],
            topology: Topology = .full,
            validatedMesh: String? = nil,
            limits: GossipLimits = GossipLimits()
        ) {
            self.identity = identity
            self.address = address
            self.knownPeers = knownPeers
            self.topology = topology
            self.validatedMesh = validatedMesh
            self.limits = limits
        }
    }

    package let settings: Settings
    /// Every address the node has heard of.
    package internal(set) var addresses: AddressBook
    /// The open links and the peers at their other ends.
    package internal(set) var links: LinkTable
    /// The identities of the stored transactions.
    package internal(set) var pool: PoolIndex
    package private(set) var formerIDs = FormerIDs()
    /// The transactions that arrived in the current turn of the loop.
    package internal(set) var batch = TransactionBatch()
    var reader: MessageReader
    var inspector: TransactionInspector
    /// Nil if the node has no validator.
    package internal(set) var validation: ValidationQueue?
    var antiEntropy: AntiEntropy
    var catchUp = CatchUp()
    /// What the node still has to send to peers that lack transactions.
    package internal(set) var transfers: [LinkID: PoolTransfer] = [:]
    /// Decides which node forwards transactions between nodes that are not linked.
    var relays: Relays
    /// The node's place in a partial mesh; nil in a full one.
    var neighbourhood: Neighbourhood?
    /// Transactions on their way through a partial mesh.
    var tree: BroadcastTree
    var greetings = Greetings()
    /// When to remind peers of the addresses that this node knows.
    var reminderAt = Instant.distantFuture
    var random: SeededGenerator

    var limits: GossipLimits { settings.limits }

    /// - Parameter seed: determines every random choice of the node.
    package init(_ settings: Settings, seed: UInt64) {
        self.settings = settings
        addresses = AddressBook(limits: settings.limits)
        links = LinkTable(own: settings.identity)
        pool = PoolIndex(seed: seed)
        reader = MessageReader(limits: settings.limits)
        inspector = TransactionInspector(limits: settings.limits)
        if settings.validatedMesh != nil { validation = ValidationQueue(limits: settings.limits) }
        antiEntropy = AntiEntropy(limits: settings.limits)
        relays = Relays(own: settings.identity, limits: settings.limits)
        neighbourhood = Neighbourhood(settings)
        tree = BroadcastTree(limits: settings.limits)
        random = SeededGenerator(seed: seed)
    }

    // MARK: Start

    /// The result of restoring a transaction: its identity, and whether it was new to the pool.
    package typealias Restored = (id: TransactionID, isNew: Bool)

    /// Adds a transaction from the pool file. Call this before ``start(now:)``.
    package mutating func restore(_ text: UnsafeRawBufferPointer, at location: TextLocation) throws(Rejection)
        -> Restored
    {
        try beginRestoring(text)
        return try finishRestoring(at: [location])[0].get()
    }

    /// Checks a transaction from the pool file, except for its hash.
    package mutating func beginRestoring(_ text: UnsafeRawBufferPointer) throws(Rejection) {
        if let plain = PlainTransaction(text), inspector.admit(plain) { return }
        let data: JSONEntry
        do {
            data = try reader.readValue(text)
        } catch {
            throw .malformedMessage("\(error)")
        }
        let hasLongWholeNumber = try inspector.admit(data, on: reader.tape)
        if hasLongWholeNumber { formerIDs.add(data, on: reader.tape) }
    }

    /// Adds the transactions that were checked since the last call. To hash many at a time is faster.
    ///
    /// - Parameter locations: where the transactions are in the file, in order.
    package mutating func finishRestoring(at locations: [TextLocation]) -> [Result<Restored, Rejection>] {
        zip(identifyAdmitted(), locations).map { result, location in
            result.map { id in (id, pool.insert(id, at: location)) }
        }
    }

    /// Dials the known peers. Call this once the node listens.
    package mutating func start(now: Instant) -> [GossipAction] {
        if let own = settings.address { addresses.markOwn(own) }
        for peer in settings.knownPeers { addresses.addKnownPeer(peer, now: now) }
        antiEntropy.started(now: now)
        catchUp.started(now: now)
        started(now: now)
        return dueDials(now: now)
    }

    // MARK: Links

    /// Records a link that a peer or a client has opened to this node.
    ///
    /// - Parameter host: the field `Host` of the opening request.
    package mutating func accepted(
        _ link: LinkID,
        _ privilege: LinkTable.Privilege = .member(name: nil),
        dialledAs host: String? = nil
    ) {
        links.add(link, .accepted, privilege, dialledHost: host)
    }

    /// Records a successful dial, and sends HANDSHAKE as the dialling side.
    ///
    /// - Parameter isGreeted: whether the HANDSHAKE of ``earlyGreeting(to:)`` was sent with the dial.
    package mutating func opened(
        _ dial: DialID,
        as link: LinkID,
        _ privilege: LinkTable.Privilege = .member(name: nil),
        isGreeted: Bool = false,
        now: Instant
    ) -> [GossipAction] {
        // The address book forgets a dial once it has opened, so ask first.
        let hadFailed = addresses.target(of: dial)?.hasFailed ?? false
        guard let address = addresses.opened(dial, as: link, now: now) else {
            return [.close(link, .duplicate)]
        }
        addressProved(address)
        links.add(link, .dialled(address), privilege)
        links[link]?.addresses = [address]
        // A native node would have proved that it knows the mesh's secret, so a peer that is merely local is naive.
        guard privilege != .local, !links.isNaive(address) else {
            links.recognise(link, as: .naive)
            return [.send(link, handshake(for: privilege)), .peersChanged]
        }
        greetings.greeted(link, pause: limits.firstGreetingPause, now: now)
        return isGreeted ? [] : greet(address, on: link, isRepeated: false, hadFailed: hadFailed, now: now)
    }

    /// Records a failed dial, and returns the dials that are due.
    package mutating func failed(_ dial: DialID, now: Instant) -> [GossipAction] {
        let address = addresses.target(of: dial)?.address
        addresses.failed(dial, now: now, using: &random)
        dialFailed(address, now: now)
        return dueDials(now: now)
    }

    /// Records that either end has closed a link, or the HTTP connection that brought a HANDSHAKE.
    package mutating func closed(_ link: LinkID, now: Instant) -> [GossipAction] {
        // Handling the link's last transactions needs its peer, so do that before the link is removed.
        let actions = identifyArrivals(now: now)
        addresses.sourceClosed(link, now: now)
        guard let (closed, lost) = links.remove(link) else { return actions }
        antiEntropy.linkClosed(link)
        validation?.trustedLinks.remove(link)
        if let lost { catchUp.lost(lost) }
        transfers[link] = nil
        return actions + linkClosed(closed, lost: lost, now: now)
    }

    /// Records a link to a public native peer as if both ends had sent their HANDSHAKEs. For full meshes only.
    ///
    /// The time to form a mesh grows with the number of links, so a simulation of thousands of nodes starts with a
    /// formed one.
    package mutating func adopt(
        _ link: LinkID,
        isDialled: Bool,
        to peer: NodeIdentity,
        at address: NodeAddress,
        now: Instant
    ) {
        links.add(link, isDialled ? .dialled(address) : .accepted)
        links.recognise(link, as: .native(peer))
        links[link]?.addresses = [address]
        links[link]?.reference = .address(address)
        _ = addresses.connected(address, by: link, now: now)
        addresses.markNative(address)
    }

    /// The names of all linked peers, sorted. A naive peer has no name, so its address is listed instead. A peer that this
    /// node has dialled is missing until it has shown whether it is native or naive.
    package var peerNames: [String] {
        let naive = links.all.filter { $0.isDialled && $0.peer == .naive }.compactMap { $0.addresses.first?.text }
        return (nativeNeighbours.map(\.id) + naive).sorted()
    }

    // MARK: The pool

    /// The number of transactions in the pool file. The pool also has the new ones of the batch, at its end.
    package var storedCount: Int { pool.count - batch.newCount }

    /// Returns how many transactions the node will have once it has caught up; nil if it is not catching up.
    package func catchUpGoal(now: Instant) -> Int? { catchUp.goal(poolCount: pool.count, now: now) }

    /// Returns whether the node has just started and still waits for a first answer from the mesh. Until then it cannot
    /// know what it lacks.
    ///
    /// The wait ends when all first dials have failed. Otherwise the first node of a mesh would wait for ever.
    package func awaitsFirstPeer(now: Instant) -> Bool {
        guard catchUp.mayAwaitFirstPeer(now: now) else { return false }
        return addresses.hasFirstDial || links.all.contains { $0.isDialled && $0.peer == .unknown }
    }

    // MARK: Time

    /// When to call ``tick(now:)`` next.
    package var nextDeadline: Instant {
        // For a plain getter, a class that holds the node would copy it in each turn, and retain all of its arrays.
        mutating get {
            min(addresses.nextDialDeadline, antiEntropy.nextDeadline, topologyDeadline, greetings.nextDeadline)
        }
    }

    /// Does everything that is due.
    package mutating func tick(now: Instant) -> [GossipAction] {
        tickTopology(now: now) + endRaceIfDue(now: now) + dueComparisons(now: now) + dueAnnouncements(now: now)
    }

    mutating func dueDials(now: Instant) -> [GossipAction] {
        addresses.beginDueDials(now: now).map { .dial($0, $1) }
    }
}
