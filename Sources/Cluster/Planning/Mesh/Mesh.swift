import Basics
import ClusterConfig
import ControlAPI
import Supervision

// Mesh decides whether the nodes have all expected links and the same transactions. It only computes; MeshTracker passes in
// the time and the links. The links come from the wire process if one runs, and otherwise from KernelLinks.
// MeshSplits finds the nodes that an exit or a fault has left apart, and CrashLoops those that crash after each start.
// With several roles, IdleNodes lets the mesh count as formed although some nodes have no links. Introductions joins the
// parts of a split mesh of built-in nodes. MeshClients knows the roles that only use such a mesh. PoolCensus knows the
// transactions outside the ready nodes.

/// The links and pools of the nodes, and how many links to expect.
///
/// With `mesh: {links: auto}`, every node should at first be linked to every other. Some programs make fewer links,
/// for example in a star. If the links connect all nodes and have not changed for a while, the mesh counts as
/// complete. Once a mesh has been full, it must regain each link that a fault or an exit breaks, unless it has gained
/// nodes since. That does not apply if a program has closed the link itself, or if the programs connect only on
/// demand.
package struct Mesh {
    /// How the programs talk to each other, as far as the wire has seen.
    package struct Traffic {
        var hasDatagrams = false
        /// Whether some nodes open a connection only when they have a request to send, as HTTP clients do. Two such
        /// nodes are often not connected, although both are healthy.
        var isOnDemand = false
        /// The pairs of such nodes. Only a mesh that ``Mesh/hasSplits`` needs them.
        package var onDemandLinks: Set<NodePair> = []

        package init(hasDatagrams: Bool = false, isOnDemand: Bool = false) {
            self.hasDatagrams = hasDatagrams
            self.isOnDemand = isOnDemand
        }
    }

    /// Why the process of a node has exited.
    package enum ExitCause {
        /// The node was ready, and the supervisor has not ended it.
        case crash
        /// The supervisor has killed the node without warning, or the node has died while it was paused.
        case kill
        /// The node was stopped in the usual way, or was not ready.
        case other
    }

    /// How long the links have to stay the same, and how long ready programs may take to make their first one.
    private static let timeout: Duration = .seconds(2)

    /// A connection may close this long before the daemon learns that its process has exited.
    static let exitDelay: Duration = .seconds(1)

    private var policy: MeshPolicy
    private var planned: MeshPolicy.Links
    private var hasBuiltInRole: Bool
    private var clients = MeshClients()
    /// The members that run programs of the user's.
    private var programs: Set<NodeName> = []
    /// Built-in nodes link as their topology says, so there is nothing to find out about a mesh of only those.
    private var expected: MeshPolicy.Links { planned == .auto && hasBuiltInRole && programs.isEmpty ? .full : planned }
    /// Whether the daemon finds the links. Otherwise the nodes report them.
    package let isObserved: Bool
    package var formation: ClusterFormation
    package private(set) var faults = Faults()
    /// Nil unless the mesh may form without some nodes.
    private var idle: IdleNodes?
    /// Whether any two observed nodes have ever been linked; some programs make no links.
    package private(set) var hasHadLinks = false
    /// Whether the wait for the first link has timed out.
    package var isQuiet = false
    /// Whether a removed node's transactions are still on their way to another node.
    package var hasHandovers = false
    package private(set) var lastPools = LastPools()
    private var reaches: [NodeName: NodeReach] = [:]
    private var hasHadJob = false
    /// Whether any node but a job has been started. `up` with the name of a job may leave all others stopped.
    private var hasStartedServer = false
    private var meantToRun: Set<NodeName> = []
    /// How many expected links the faults cut. The count visits every pair of nodes, so it is kept until a change.
    private var linksCut: Int?
    private var seen = (links: 0, ready: 0)
    /// The largest number of nodes that have had all possible links.
    private var linkedCompletely = 0
    private var settleAt: Instant?
    private var quietAt: Instant?
    private var settings: [NodeName: NodeSettings] = [:]
    private var splits = MeshSplits()
    private var loops = CrashLoops()
    /// The links that an exit or a fault has ended, and that have not come back. Only a mesh with idle nodes needs them.
    private var lostLinks: Set<NodePair> = []
    /// Whether a node or the wire has stopped, or a fault has cut a link, since the mesh was last full.
    package var isDisturbed = false
    /// When a program has closed the first link of a full mesh.
    private var thinnedAt: Instant?

    package init(_ plan: ClusterPlan) {
        policy = plan.mesh
        planned = plan.expectedLinks
        hasBuiltInRole = plan.hasBuiltInRole
        isObserved = plan.observesLinks
        idle = plan.allowsIdleNodes ? IdleNodes() : nil
        formation = ClusterFormation(isPartial: policy.topology == .partial || planned == .connected)
    }

    package mutating func follow(_ plan: ClusterPlan) {
        let old = exchange(&policy, with: plan.mesh)
        idle = plan.allowsIdleNodes ? idle ?? IdleNodes() : nil
        if idle == nil { formation.excuse([]) }
        hasBuiltInRole = plan.hasBuiltInRole
        guard old.topology != policy.topology || planned != plan.expectedLinks else { return }
        planned = plan.expectedLinks
        formation.isPartial = policy.topology == .partial || expected == .connected
        linksCut = nil
        linkedCompletely = 0
        seen = (0, 0)
        settleAt = nil
    }

    /// When to call ``advance(to:_:)`` although nothing has changed.
    package var deadline: Instant {
        min(
            settleAt ?? .distantFuture,
            quietAt ?? .distantFuture,
            idle?.deadline ?? .distantFuture,
            loops.deadline ?? .distantFuture,
            clients.deadline ?? .distantFuture
        )
    }

    /// Adds a node, or replaces its settings.
    package mutating func add(_ node: NodeSettings) {
        let wasReady = formation.isReady(node.name) || clients.isReady(node.name)
        let wasClient = isClient(node.name)
        clients.add(node)
        let isMember = !node.isJob && !isClient(node.name)
        if isMember, !node.traits.carriesMesh { programs.insert(node.name) } else { programs.remove(node.name) }
        if node.isJob {
            hasHadJob = true
            reaches[node.name] = nil
            return formation.nodeRemoved(node.name)
        }
        if isObserved { settings[node.name] = isMember ? node : nil }
        let reach: NodeReach = !node.place.canBeDialled ? .dialsOnly : node.usesWebSocket ? .webSocket : .http
        if reaches.updateValue(reach, forKey: node.name) != reach { formation.nodeRemoved(node.name) }
        formation.nodeAdded(node.name, reach: reach, isNative: !isObserved)
        if wasClient != isClient(node.name) { setReadiness(of: node.name, to: wasReady) }
    }

    package var hasClients: Bool { !clients.isEmpty }

    package func isClient(_ name: NodeName) -> Bool { clients.contains(name) }

    /// Records that a node takes part in the gossip. If it was a client, its whole role becomes a part of the mesh.
    package mutating func admit(_ name: NodeName) {
        for node in clients.admitRole(of: name) { add(node) }
    }

    /// The formation has the clients too, so that their links are known if they become members. It counts only ready
    /// nodes, so a client is never ready there.
    private mutating func setReadiness(of name: NodeName, to isReady: Bool) {
        linksCut = nil
        clients.update(name, isReady: isReady)
        formation.readinessChanged(name, isReady: isReady && !isClient(name))
        lastPools.update(name, isReady: isReady)
    }

    private var readyCount: Int { formation.readyCount + clients.readyCount }

    package mutating func remove(_ name: NodeName) {
        update(name, state: .stopped)
        reaches[name] = nil
        settings[name] = nil
        clients.remove(name)
        programs.remove(name)
        idle?.forget(name)
        splits.forget(name)
        lostLinks = lostLinks.filter { $0.first != name && $0.second != name }
        formation.nodeRemoved(name)
    }

    /// Forgets the pool of a removed node, whose transactions have gone to another node or into a file.
    package mutating func forgetPool(of name: NodeName) { lastPools.remove(name) }

    package mutating func update(_ name: NodeName, state: NodeState) {
        if state.isMeantToRun { meantToRun.insert(name) } else { meantToRun.remove(name) }
        if state.isMeantToRun, reaches[name] != nil { hasStartedServer = true }
        if [.stopping, .stopped, .failed].contains(state) { loops.forget(name) }
        if state != .ready, reaches[name] != nil, !isClient(name) { isDisturbed = true }
        setReadiness(of: name, to: state == .ready)
    }

    /// Replaces the faults. Call this before the links that they cut have closed.
    ///
    /// - Parameter onDemandLinks: the links that exist only for single requests. These have nothing to dial again.
    package mutating func apply(_ new: Faults, onDemandLinks: @autoclosure () -> Set<NodePair>) {
        let old = exchange(&faults, with: new)
        linksCut = nil
        guard idle != nil, !new.isEmpty else { return }
        if old.isEmpty { idle?.faultsBegin(in: &formation) }
        let onDemand = onDemandLinks()
        for node in settings.values {
            for name in formation.peers(of: node.name) where node.name < name && new.isCut(node.name, name) {
                guard let peer = settings[name], node.isPeer(of: peer), !onDemand.contains(NodePair(node.name, name))
                else { continue }
                splits.linkLost(between: node, peer, to: .fault)
            }
        }
    }

    package var hasSplits: Bool { !splits.isEmpty }

    /// Stops expecting lost links back, because all nodes begin anew.
    package mutating func forgetSplits() { splits = MeshSplits() }

    /// - Parameter pool: nil if the pool of the node is unknown.
    package mutating func poolReported(by name: NodeName, _ pool: PoolReport?) {
        formation.poolReported(by: name, pool)
        guard let pool, !isClient(name) else { return }
        lastPools.reported(by: name, pool, isAgreed: formation.readyCount > 1 && !formation.hasDifferentPools)
    }

    package mutating func launched(_ name: NodeName, at now: Instant) {
        if reaches[name] != nil { loops.launched(name, at: now) }
    }

    /// - Parameter onDemandPeers: the nodes with which it connected for single requests. These have nothing to dial again.
    package mutating func processEnded(
        of name: NodeName,
        _ status: ExitStatus,
        by cause: ExitCause,
        onDemandPeers: Set<NodeName>,
        at now: Instant
    ) {
        if let node = settings[name] {
            let peers = Set(formation.peers(of: name) + splits.recentPeers(of: name, at: now)).subtracting(
                onDemandPeers
            )
            if idle != nil { lostLinks.formUnion(peers.map { NodePair(name, $0) }) }
            for peer in peers.compactMap({ settings[$0] }) { noteLoss(ofLinkBetween: node, peer, by: cause) }
        }
        loops.exited(name, status, wasReady: cause == .crash, at: now)
        formation.processEnded(name)
        if cause == .crash, reaches[name] != nil { idle?.crashed(name) }
    }

    /// - Parameter node: the node whose process has exited.
    private mutating func noteLoss(ofLinkBetween node: NodeSettings, _ peer: NodeSettings, by cause: ExitCause) {
        switch cause {
        case .crash: splits.linkLost(between: node, peer, to: .crash(of: node.name))
        case .kill: splits.linkLost(between: node, peer, to: .kill(of: node.name))
        case .other:
            // After a graceful stop, expect only running peers of the same role to reconnect. A client in another role,
            // such as a web server whose database was restarted, may not reconnect until its next request.
            guard idle != nil, node.role?.name == peer.role?.name, formation.isReady(peer.name) else { return }
            splits.linkLost(between: node, peer, to: .stop(of: node.name))
        }
    }

    package mutating func observed(from: NodeName, to: NodeName, isOpen: Bool, at now: Instant) {
        hasHadLinks = true
        if isOpen {
            lostLinks.remove(NodePair(from, to))
            formation.linkOpened(from: from, to: to)
        } else {
            if idle != nil, faults.isCut(from, to) { lostLinks.insert(NodePair(from, to)) }
            splits.linkClosed(NodePair(from, to), at: now)
            formation.linkClosed(from: from, to: to)
        }
    }

    /// Replaces the links of these nodes.
    package mutating func observed(_ links: [NodeName: Set<NodeName>]) {
        hasHadLinks = hasHadLinks || links.values.contains { !$0.isEmpty }
        lostLinks = lostLinks.filter { links[$0.first]?.contains($0.second) != true }
        for (node, peers) in links { formation.peersReported(by: node, peers) }
    }

    /// What the status says about the crashes and splits that keep the mesh from being formed.
    package var notes: [Sentence] {
        let current = loops.current
        let looping = Dictionary(grouping: current.keys.sorted()) { current[$0]?.text ?? "" }
        let separated = faults.isEmpty && expected != .none ? splits.note : nil
        let notes: [Sentence] = looping.map { "\(nodes: $1) \($0), and may crash again" }
        return notes.sorted(on: \.plain) + [separated].compactMap(\.self)
    }

    /// Begins the wait for the first link, if nodes are ready that could make one.
    package mutating func awaitFirstLink(from now: Instant) {
        if !hasHadLinks, quietAt == nil, formation.readyCount > 1 { quietAt = now + Self.timeout }
    }

    /// Decides which nodes and links to expect. Call this after changes, and at the ``deadline``.
    package mutating func advance(to now: Instant, _ traffic: Traffic) {
        if let end = quietAt, end <= now {
            quietAt = nil
            isQuiet = true
        }
        let isComplete = formation.readyCount == reaches.count
        loops.advance(to: now)
        clients.advance(to: now)
        splits.advance(formation, settings, faults: faults, onDemandLinks: traffic.onDemandLinks)
        idle?.advance(
            &formation,
            to: now,
            isComplete: isComplete,
            hasFaults: !faults.isEmpty,
            required: splits.requiredNodes
        )
        if expected == .auto, policy.topology == .full { chooseShape(at: now, traffic) }
        if readyCount == meantToRun.count, loops.hasNewcomers, progress(during: nil).isUp { loops.meshFormed() }
    }

    /// Decides whether the programs mean to make a full mesh, or only a connected one.
    private mutating func chooseShape(at now: Instant, _ traffic: Traffic) {
        let before = exchange(&seen, with: (formation.links, formation.readyCount))
        if countLinksCut() > 0 { isDisturbed = true }
        if seen.links < before.links, !formation.isPartial, !isDisturbed, faults.isEmpty || traffic.isOnDemand {
            formation.isPartial = true
            thinnedAt = now
        }
        // If a node turns out to have exited, its exit has closed the links, and they are expected back.
        if isDisturbed, let time = thinnedAt.take(), now - time < Self.exitDelay { formation.isPartial = false }
        if traffic.isOnDemand { linkedCompletely = 0 }
        if isFull, countLinksCut() == 0 { isDisturbed = false }
        if seen != before {
            // Programs that gossip in datagrams pick their partners at random, and find new ones for a long time.
            let keepsGrowing = traffic.hasDatagrams && seen.ready == before.ready && seen.links > before.links
            reconsider(settlingAt: keepsGrowing ? settleAt ?? now + Self.timeout : now + Self.timeout)
        }
        guard let end = settleAt, end <= now else { return }
        // Faults may keep the programs from making their usual links, so wait until the user has healed them.
        settleAt = faults.isEmpty ? nil : now + Self.timeout
        if faults.isEmpty, formation.isConnected { formation.isPartial = true }
    }

    /// The shape counts only when all nodes are ready: the first two or three are often fully linked even in a sparse mesh.
    private var isFull: Bool {
        seen.ready > 2 && seen.ready + clients.readyCount == meantToRun.count && seen.links == formation.pairsExpected
    }

    private mutating func reconsider(settlingAt end: Instant) {
        settleAt = nil
        if isFull {
            linkedCompletely = seen.ready
            formation.isPartial = false
        } else if seen.links > 0, seen.ready > linkedCompletely, !formation.isPartial {
            settleAt = end
        }
    }

    /// Returns the progress. With `links: auto`, no links are expected of programs that have made none so far.
    ///
    /// - Parameter hook: the name of the running hook.
    package mutating func progress(during hook: String?) -> MeshProgress {
        let makesNoLinks = policy.links == .auto && expected != .full && isQuiet && !hasHadLinks
        let linksExpected = linksExpected
        let isLinkless =
            expected == .none || makesNoLinks || idle != nil && formation.readyCount > 1 && linksExpected == 0
        let isSplit = idle != nil && splits.missingLinks > 0
        let hasOnlyJobs = hasHadJob && (reaches.isEmpty || !hasStartedServer && meantToRun.isEmpty)
        // Programs without links have nothing left to wait for, unless their pools are known to differ.
        let isAtRest = formation.readyCount == 1 || isLinkless && formation.readyCount > 0 || hasOnlyJobs
        let crashLoops = loops.current
        let areMembersStable = crashLoops.keys.allSatisfy(isClient)
        let isConverged = isAtRest ? !formation.hasDifferentPools : formation.isConverged
        // After `up db`, the built-in nodes may all be stopped, and clients need no links with each other.
        let hasOnlyClients = clients.readyCount > 0 && meantToRun.allSatisfy(isClient)
        let hasAllLinks = isAtRest || hasOnlyClients || formation.isFormed && !isSplit
        var mesh = MeshStatus(
            isFormed: hasAllLinks && areMembersStable && !clients.isUndecided,
            isConverged: isConverged.map { $0 && !isSplit && areMembersStable && !hasHandovers },
            links: isLinkless ? 0 : formation.links,
            linksExpected: isLinkless ? 0 : linksExpected,
            degree: policy.topology == .partial ? policy.degree : nil,
            linksCut: isLinkless ? 0 : countLinksCut(),
            faults: faults,
            isSparse: formation.isPartial && policy.topology == .full,
            hook: hook
        )
        mesh.crashLoops = crashLoops
        mesh.clients = clients.readyCount
        mesh.isUndecided = clients.isUndecided
        var progress = MeshProgress(ready: readyCount, nodes: meantToRun.count, mesh: mesh)
        if idle != nil, mesh.isFormed, !isAtRest { progress.mesh.idle = formation.outsiders.count }
        if mesh.isFormed, expected != .none, !lostLinks.isEmpty { progress.mesh.lostLinks = lostLinksOfIdleNodes }
        if mesh.isSparse { progress.linksPossible = formation.pairsExpected }
        return progress
    }

    /// Peers that have split lack a link, even if the nodes of another role are linked with all of them.
    private var linksExpected: Int {
        idle == nil ? formation.linksExpected : max(formation.linksExpected, formation.links + splits.missingLinks)
    }

    private var lostLinksOfIdleNodes: [NodePair] {
        let outsiders = formation.outsiders
        let areRunning = { (link: NodePair) in meantToRun.contains(link.first) && meantToRun.contains(link.second) }
        return lostLinks.filter { areRunning($0) && (outsiders.contains($0.first) || outsiders.contains($0.second)) }
            .sorted()
    }

    private mutating func countLinksCut() -> Int {
        if faults.isEmpty { return 0 }
        let count = linksCut ?? formation.countExpected(where: faults.isCut)
        linksCut = count
        // In a partial mesh no particular links are expected, only their number.
        return formation.isPartial ? min(count, linksExpected - formation.links) : count
    }
}
