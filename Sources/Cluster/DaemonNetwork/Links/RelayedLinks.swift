import Basics
import ClusterConfig
import ControlAPI
import EventLoop
import Supervision
import WireModel

/// Turns the connections and datagrams in the wire process into the links of the mesh, and explains lost links.
///
/// A link of datagrams begins with the first one that finds a receiver. Only a cut or an exit ends the link.
final class RelayedLinks {
    private typealias Ends = LinkHistory.Ends

    private static let maxFindings = 4
    /// How many round trips follow TCP's own before a connection counts as a link: one for an upgrade or TLS, and one for
    /// the programs' greetings. Otherwise `up` would call a mesh formed in which no byte has arrived yet.
    private static let roundTripsToLink = 2

    let loop: EventLoop
    let endpoints: Endpoints
    let report: (NetworkEvent) -> Void
    private var connections: [Int: LinkHistory.Connection] = [:]
    /// The ends of the connections whose process has exited, until the wire reports that they have closed.
    private var abandoned: [Int: Ends] = [:]
    /// How many of the ``connections`` have the same ends.
    private var counts: [Ends: Int] = [:]
    /// The ends of the connections that speak HTTP, by id.
    private var httpConnections: [Int: Ends] = [:]
    /// The links of datagrams, and whether any datagram on them has had a type.
    private var datagrams: [Ends: Bool] = [:]
    /// How many datagrams were dropped since the faults have last changed, because too many waited.
    private var overflow: [Ends: Int] = [:]
    /// How many datagrams each node's uplink and downlink have dropped since its process started.
    private var uplinkDrops: [NodeName: Int] = [:]
    private var downlinkDrops: [NodeName: Int] = [:]
    private(set) var hasSeenWebSocket = false
    /// Whether nodes have spoken a protocol without transactions. HTTP carries them only with `websocket: false`.
    private(set) var hasSeenOtherProtocol = false
    private var nextID = 1
    private var history = LinkHistory()
    /// The process of each node, to notice its exit even if the next one starts at once.
    private var pids: [NodeName: Int32] = [:]
    /// The nodes whose process has exited, and that have no new one yet.
    private var exited: Set<NodeName> = []
    private var ready: Set<NodeName> = []
    private lazy var expiry = DeadlineTimer(loop) { [unowned self] in expire { _ in false } }

    init(_ endpoints: Endpoints, _ loop: EventLoop, report: @escaping (NetworkEvent) -> Void) {
        self.endpoints = endpoints
        self.loop = loop
        self.report = report
    }

    // MARK: Connections

    func dialled(from: NodeName, to: NodeName) { history.dialled(Ends(from: from, to: to), now: loop.now) }

    /// Returns an id that no connection in the wire process has.
    func makeID() -> Int {
        defer { nextID += 1 }
        return nextID
    }

    /// Adds a connection that an earlier daemon has made.
    func adopt(_ id: Int, from: NodeName, to: NodeName) {
        nextID = max(nextID, id + 1)
        opened(id, from: from, to: to)
    }

    func opened(_ id: Int, from: NodeName, to: NodeName) {
        // The wire also carries connections from a NAT to programs that are no nodes, and those of the client.
        if from == to || from == .client { return }
        let ends = Ends(from: from, to: to)
        let connection = LinkHistory.Connection(ends: ends, openedAt: loop.now)
        if connections.updateValue(connection, forKey: id) == nil { counts[ends, default: 0] += 1 }
        history.opened(ends)
        guard let one = endpoints[from]?.settings.place.region, let other = endpoints[to]?.settings.place.region
        else { return link(ends) }
        loop.schedule(after: one.roundTrip(to: other) * Self.roundTripsToLink) { [unowned self] in link(ends) }
    }

    func speaks(_ id: Int, _ form: StreamProtocol) {
        connections[id]?.form = form
        if let ends = connections[id]?.ends {
            endpoints[ends.from]?.protocols.insert(form)
            endpoints[ends.to]?.protocols.insert(form)
        }
        httpConnections[id] = form == .http ? connections[id]?.ends : nil
        let mayGossip = form == .http && !hasSeenOtherProtocol && endpoints.all.contains { !$0.settings.usesWebSocket }
        if form == .webSocket { hasSeenWebSocket = true } else if !mayGossip { hasSeenOtherProtocol = true }
    }

    func closed(_ id: Int, by cause: LinkHistory.Cause? = nil) {
        // The wire reports a connection's last messages before its close. They were not sent over a new connection.
        if let ends = abandoned.removeValue(forKey: id) { history.forgetMessages(between: ends) }
        guard let connection = connections.removeValue(forKey: id) else { return }
        httpConnections[id] = nil
        let ends = connection.ends
        let rest = (counts[ends] ?? 1) - 1
        counts[ends] = rest > 0 ? rest : nil
        if rest > 0 { return }
        history.closed(connection, by: cause ?? cut(ends), isReverseOpen: isOpen(ends.reversed), now: loop.now)
        if history.lingers(ends) { awaitExpiry() } else { unlink(ends) }
    }

    func wireExited() {
        for id in connections.keys { closed(id, by: .exitOfWire) }
        abandoned = [:]
        endDatagrams { _ in true }
    }

    /// Whether some nodes speak HTTP, or count as linked only because of a recent request. An HTTP client keeps idle
    /// connections, but does not dial again until it has a request.
    var connectsOnDemand: Bool { !httpConnections.isEmpty || briefLinks.contains { _ in true } }

    /// Returns the nodes with which this one connects on demand.
    func onDemandPeers(of node: NodeName) -> Set<NodeName> {
        let links = (Array(httpConnections.values) + briefLinks).filter { $0.from == node || $0.to == node }
        return Set(links.map { $0.from == node ? $0.to : $0.from })
    }

    /// The pairs of nodes that speak HTTP, or that are between two of their short connections.
    var onDemandLinks: Set<NodePair> {
        let brief = history.allLingeringLinks.filter { !isOpen($0) && !isOpen($0.reversed) }
        return Set((httpConnections.values + brief).map { NodePair($0.from, $0.to) })
    }

    private var briefLinks: some Sequence<Ends> {
        history.lingeringLinks(at: loop.now).lazy.filter { !self.isOpen($0) && !self.isOpen($0.reversed) }
    }

    // MARK: Datagrams

    var hasDatagrams: Bool { !datagrams.isEmpty }

    func sendsDatagrams(from: NodeName, to: NodeName, areTyped: Bool) {
        let ends = Ends(from: from, to: to)
        // The report may have crossed a cut or an exit.
        guard cut(ends) == nil, [from, to].allSatisfy({ endpoints[$0]?.pid != nil }) else { return }
        datagrams[ends] = areTyped
        for node in [from, to] { endpoints[node]?.hasExchangedDatagrams = true }
        hasSeenOtherProtocol = true
        report(.link(from: from, to: to, isOpen: true))
    }

    func overflowed(from: NodeName, to: NodeName, count: Int, reason: DropReason?) {
        switch reason {
        case .uplinkFull: if pids[from] != nil { uplinkDrops[from, default: 0] += count }
        case .downlinkFull: if pids[to] != nil { downlinkDrops[to, default: 0] += count }
        default: overflow[Ends(from: from, to: to), default: 0] += count
        }
    }

    /// What `status` says about nodes that have more traffic than their lines take.
    var fullLines: [Sentence] {
        func notes(_ drops: [NodeName: Int], _ cause: String) -> [Sentence] {
            drops.sorted(on: \.value, by: >).prefix(Self.maxFindings).map { node, count in
                "\(node: node) \(cause), which has dropped \(ReadableText.count(count, "datagram"))"
            }
        }
        return notes(uplinkDrops, "has sent faster than its uplink")
            + notes(downlinkDrops, "was sent too much for its downlink")
    }

    /// What `status` says about datagrams that no fault has meant to lose.
    var overflows: [Sentence] {
        let limit = ReadableText.byteCount(DatagramQueue.maxBytes)
        return overflow.sorted(on: \.value, by: >).prefix(Self.maxFindings).map { ends, count in
            "dropped \(ReadableText.count(count, "datagram")) from \(node: ends.from) to \(node: ends.to), "
                + "because the queue of that link was full (it holds \(limit))"
        }
    }

    private func endDatagrams(where isBroken: (Ends) -> Bool) {
        for ends in datagrams.keys where isBroken(ends) {
            datagrams[ends] = nil
            if !isOpen(ends), !history.lingers(ends) { unlink(ends) }
        }
    }

    /// Notes the nodes that have lost their own connection to a peer, and send over the one that the peer has dialled.
    func noteSenders(in batch: UnsafeRawBufferPointer) throws(DamagedMessageBatch) {
        if history.lost.isEmpty { return }
        var reader = MessageBatchReader(batch)
        while let entry = try reader.next() {
            // These only answer the peer's messages.
            if entry.type.elementsEqual("SUCCESS".utf8) || entry.type.elementsEqual("ERROR".utf8) { continue }
            guard let from = NodeName(linkEnd: String(decoding: entry.from, as: UTF8.self)),
                let to = NodeName(linkEnd: String(decoding: entry.to, as: UTF8.self))
            else { continue }
            history.spoke(Ends(from: from, to: to))
        }
    }

    // MARK: Nodes and faults

    func changed(_ node: Endpoint) {
        let (name, pid) = (node.name, node.pid)
        if node.state != .ready {
            ready.remove(name)
        } else if ready.insert(name).inserted {
            history.disturbed(name, now: loop.now)
        }
        if let before = pids[name], before != pid {
            history.exited(name, now: loop.now)
            exited.insert(name)
            uplinkDrops[name] = nil
            downlinkDrops[name] = nil
            expire { $0.from == name || $0.to == name }
        }
        if pid != nil, exited.remove(name) != nil { forgetConnections(ofEarlierProcess: name) }
        pids[name] = pid
    }

    /// Forgets the connections of a process that has exited, so that they do not count as links of the node's next one.
    ///
    /// The wire keeps such a connection until the peer closes its end too. A peer that never reads from it does not, and
    /// a fault may keep the exit from the peer.
    private func forgetConnections(ofEarlierProcess node: NodeName) {
        for (id, connection) in connections where connection.ends.from == node || connection.ends.to == node {
            closed(id)
            abandoned[id] = connection.ends
        }
    }

    func faultsChanged() {
        for name in ready { history.disturbed(name, now: loop.now) }
        expire { cut($0) != nil }
        overflow = [:]
    }

    private func expire(orWhere isBroken: (Ends) -> Bool) {
        endDatagrams(where: isBroken)
        for ends in history.expire(now: loop.now, orWhere: isBroken) where !isOpen(ends) { unlink(ends) }
        awaitExpiry()
    }

    private func awaitExpiry() {
        if !expiry.isSet, let next = history.nextExpiry { expiry.set(to: next) }
    }

    private func link(_ ends: Ends) {
        guard isOpen(ends) || history.lingers(ends) else { return }
        report(.link(from: ends.from, to: ends.to, isOpen: true))
    }

    private func unlink(_ ends: Ends) {
        if datagrams[ends] == nil { report(.link(from: ends.from, to: ends.to, isOpen: false)) }
    }

    // MARK: Questions

    /// What `status` says about programs that do not dial again.
    var notes: [Sentence] {
        let findings = history.lost.compactMap { ends -> Sentence? in
            guard ready.contains(ends.from), ready.contains(ends.to), cut(ends) == nil,
                endpoints[ends.from]?.settings.driver == .observed
            else { return nil }
            return history.finding(about: ends, isReverseOpen: isOpen(ends.reversed), now: loop.now)
        }
        if findings.isEmpty { return [] }
        let rest = findings.count - Self.maxFindings
        // `check` refuses a cluster with roles.
        let hasRoles = endpoints.all.contains { $0.settings.role != nil }
        let test = hasRoles ? "" : ". To test whether it does, type: supervisor check --only 14"
        let shown = findings.sorted(on: \.plain).prefix(Self.maxFindings)
        let more: [Sentence] = rest > 0 ? ["and \(rest) more"] : []
        return shown + more + ["your program has to reconnect by itself after a connection is closed\(test)"]
    }

    /// Returns whether any datagram between two nodes has had a type; nil if they have exchanged none.
    func haveTypedDatagrams(_ one: NodeName, _ other: NodeName) -> Bool? {
        let known = [Ends(from: one, to: other), Ends(from: other, to: one)].compactMap { datagrams[$0] }
        return known.isEmpty ? nil : known.contains(true)
    }

    private func isOpen(_ ends: Ends) -> Bool { counts[ends] != nil }

    private func cut(_ ends: Ends) -> LinkHistory.Cause? {
        guard endpoints.faults.isCut(ends.from, ends.to) else { return nil }
        let isParted = endpoints.faults.partition.contains { $0.contains(ends.from) != $0.contains(ends.to) }
        return isParted ? .partition : .fault
    }
}
