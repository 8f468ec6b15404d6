import Basics
import ControlAPI
import EventLoop
import Supervision
import WireModel

/// Turns the connections in the wire process into the links of the mesh, and explains those that were lost.
final class RelayedLinks {
    private typealias Ends = LinkHistory.Ends

    private static let maxFindings = 4

    private unowned let cluster: Cluster
    private let loop: EventLoop
    private var connections: [Int: LinkHistory.Connection] = [:]
    /// How many of these connections have the same ends.
    private var counts: [Ends: Int] = [:]
    private var nextID = 1
    private var history = LinkHistory()
    /// The process of each node, to notice its exit even if the next one starts at once.
    private var pids: [String: Int32] = [:]
    private var ready: Set<String> = []
    private lazy var expiry = DeadlineTimer(loop) { [unowned self] in expire { _ in false } }

    init(_ cluster: Cluster) {
        self.cluster = cluster
        loop = cluster.loop
    }

    // MARK: Connections

    func dialled(from: String, to: String) { history.dialled(Ends(from: from, to: to), now: loop.now) }

    /// Returns an id that no connection in the wire process has.
    func makeID() -> Int {
        defer { nextID += 1 }
        return nextID
    }

    /// Adds a connection that an earlier daemon has made.
    func adopt(_ id: Int, from: String, to: String) {
        nextID = max(nextID, id + 1)
        opened(id, from: from, to: to)
    }

    func opened(_ id: Int, from: String, to: String) {
        let ends = Ends(from: from, to: to)
        let connection = LinkHistory.Connection(ends: ends, openedAt: loop.now)
        if connections.updateValue(connection, forKey: id) == nil { counts[ends, default: 0] += 1 }
        history.opened(ends)
        cluster.observer?.linkChanged(from: from, to: to, isOpen: true)
    }

    func speaks(_ id: Int, _ form: StreamProtocol) { connections[id]?.form = form }

    func closed(_ id: Int, by cause: LinkHistory.Cause? = nil) {
        guard let connection = connections.removeValue(forKey: id) else { return }
        let ends = connection.ends
        let rest = (counts[ends] ?? 1) - 1
        counts[ends] = rest > 0 ? rest : nil
        if rest > 0 { return }
        history.closed(connection, by: cause ?? cut(ends), isReverseOpen: isOpen(ends.reversed), now: loop.now)
        if history.lingers(ends) { awaitExpiry() } else { unlink(ends) }
    }

    func wireExited() {
        for id in connections.keys { closed(id, by: .exitOfWire) }
    }

    /// Notes the nodes that have lost their own connection to a peer, and send over the one that the peer has dialled.
    func noteSenders(in batch: UnsafeRawBufferPointer) throws(DamagedMessageBatch) {
        if history.lost.isEmpty { return }
        var reader = MessageBatchReader(batch)
        while let entry = try reader.next() {
            // These only answer the peer's messages.
            if entry.type.elementsEqual("SUCCESS".utf8) || entry.type.elementsEqual("ERROR".utf8) { continue }
            let (from, to) = (String(decoding: entry.from, as: UTF8.self), String(decoding: entry.to, as: UTF8.self))
            history.spoke(Ends(from: from, to: to))
        }
    }

    // MARK: Nodes and faults

    func changed(_ node: Node) {
        let (name, pid) = (node.name, node.process?.pid)
        if node.lifecycle.state != .ready {
            ready.remove(name)
        } else if ready.insert(name).inserted {
            history.disturbed(name, now: loop.now)
        }
        if let before = pids[name], before != pid {
            history.exited(name, now: loop.now)
            expire { $0.from == name || $0.to == name }
        }
        pids[name] = pid
    }

    func faultsChanged() {
        for name in ready { history.disturbed(name, now: loop.now) }
        expire { cut($0) != nil }
    }

    private func expire(orWhere isBroken: (Ends) -> Bool) {
        for ends in history.expire(now: loop.now, orWhere: isBroken) where !isOpen(ends) { unlink(ends) }
        awaitExpiry()
    }

    private func awaitExpiry() {
        if !expiry.isSet, let next = history.nextExpiry { expiry.set(to: next) }
    }

    private func unlink(_ ends: Ends) { cluster.observer?.linkChanged(from: ends.from, to: ends.to, isOpen: false) }

    // MARK: Questions

    /// What `status` says about programs that do not dial again.
    var notes: [String] {
        // In a partial mesh, other links may have replaced the lost ones.
        if cluster.formation.isPartial, cluster.formation.isFormed { return [] }
        let findings = history.lost.compactMap { ends -> String? in
            guard ready.contains(ends.from), ready.contains(ends.to), cut(ends) == nil,
                cluster.observer?[ends.from] != nil
            else { return nil }
            return history.finding(about: ends, isReverseOpen: isOpen(ends.reversed), now: loop.now)
        }
        if findings.isEmpty { return [] }
        let rest = findings.count - Self.maxFindings
        return findings.sorted().prefix(Self.maxFindings) + (rest > 0 ? ["and \(rest) more"] : []) + [
            "a node has to forget a closed connection and dial again; see also: supervisor check --only 14"
        ]
    }

    /// Returns the protocol other than WebSocket that two nodes speak with each other; nil if it is WebSocket, or if
    /// they have not said anything yet.
    func otherProtocol(between one: String, _ other: String) -> StreamProtocol? {
        let pair = NodePair(one, other)
        let forms = connections.values.filter { NodePair($0.ends.from, $0.ends.to) == pair }.compactMap(\.form)
        return forms.contains(.webSocket) ? nil : forms.contains(.lines) ? .lines : forms.first
    }

    private func isOpen(_ ends: Ends) -> Bool { counts[ends] != nil }

    private func cut(_ ends: Ends) -> LinkHistory.Cause? {
        guard cluster.faults.isCut(ends.from, ends.to) else { return nil }
        let isParted = cluster.faults.partition.contains { $0.contains(ends.from) != $0.contains(ends.to) }
        return isParted ? .partition : .fault
    }
}
