import Gossip
import Posix
import Transport
import WebSocket

/// Follows the addresses of the known peers' names, and warns of known peers that cannot be reached.
extension Worker {
    /// The pause between two lookups of a name, which gains and loses addresses as nodes come and go.
    private static let lookupInterval: Duration = .seconds(5)

    /// Dials the known peers, and starts to look up their names.
    func joinMesh() {
        execute(node.start(now: loop.now))
        for peer in settings.knownPeers where peer.isHostName { follow(KnownName(peer)) }
    }

    private func follow(_ name: KnownName) {
        transport.lookUp(name.address) { [weak self] answer in
            guard let self, !isStopping else { return }
            var updated = name
            updated.resolved(to: answer, isOwn: listens)
            for peer in name.peers where !updated.peers.contains(peer) { failedDials[peer.key] = nil }
            execute(node.replaceKnownPeers(name.peers, with: updated.peers, now: loop.now))
            loop.schedule(after: Self.lookupInterval) { [weak self] in self?.follow(updated) }
        }
    }

    private func listens(at address: SocketAddress) -> Bool {
        guard address.port == settings.port else { return false }
        let wildcard = address.ipFamily.any.with(port: settings.port)
        return settings.listen.contains(address) || settings.listen.contains(wildcard) && address.isOfThisMachine
    }

    /// Warns of a known peer that cannot be reached several times in a row: its address may be wrong.
    func noteFailure(to address: NodeAddress, _ end: ConnectionEnd, wasAnswered: Bool) {
        guard node.addresses.isKnownPeer(address) else { return }
        let warns = failedDials[address.key, default: DialFailures()].failed(reason: "\(end)")
        // `status` omits unanswered dials to the loopback, because their target is usually a node that the user has
        // stopped.
        let isProblem = wasAnswered || !address.isLoopback
        failedDials[address.key]?.problem = isProblem ? "cannot link with the known peer \(address.text): \(end)" : nil
        if let family = address.pinnedIP.flatMap({ SocketAddress(literal: $0, port: 0) })?.ipFamily {
            failedDials[address.key]?.isInOtherFamily = !settings.listen.contains { $0.ipFamily == family }
        }
        guard warns else { return }
        log.write(.warn, "cannot reach a known peer; trying again", ["address": address.text, "reason": "\(end)"])
    }

    /// Why dials of known peers keep failing, unless those peers have reached this node.
    var knownPeerProblems: [String] {
        failedDials.compactMap { key, failures in
            guard failures.isLasting, let problem = failures.problem else { return nil }
            if failures.isInOtherFamily, !node.peerNames.isEmpty { return nil }
            return node.links.all.contains { $0.addresses.contains { $0.key == key } } ? nil : problem
        }
        .sorted()
    }
}

/// The failed dials of a known peer since it was last reached.
///
/// Each reason gets one warning, because the first may hide the lasting one: a proxy answers 502 until its node runs.
struct DialFailures {
    private static let failuresBeforeWarning = 5
    /// Further reasons appear only in the debug log.
    private static let maxWarnings = 4

    private var count = 0
    private var reported: Set<String> = []
    /// The latest failure, as `status` tells it; nil if it is not worth telling.
    var problem: String?
    /// Whether the address is one of several for a name, and this node does not listen in its IP family. The other nodes
    /// then probably do not either, and are reached at their other addresses.
    var isInOtherFamily = false

    var isLasting: Bool { count >= Self.failuresBeforeWarning }

    /// Records a failure, and returns whether to warn of it.
    mutating func failed(reason: String) -> Bool {
        count += 1
        guard isLasting, reported.count < Self.maxWarnings else { return false }
        return reported.insert(reason).inserted
    }
}
