import Gossip
import Hashing

/// Answers questions about the state of the network.
extension Simulator {
    /// The numbers of all nodes, native ones first.
    package var nodeNumbers: Range<Int> { 1..<hosts.count + 1 }

    /// Returns whether the node's process exists, even if it is frozen.
    package func isUp(_ number: Int) -> Bool { hosts[number - 1].isUp }

    /// Returns whether the node accepts transactions: it is up and not frozen.
    package func takesTransactions(_ number: Int) -> Bool {
        hosts[number - 1].isUp && !hosts[number - 1].isPaused(now)
    }

    /// Number of transactions submitted so far.
    package var submittedCount: Int { ledger.entries.count }

    /// Returns the number of transactions that a node has stored.
    package func storedCount(_ number: Int) -> Int {
        let host = hosts[number - 1]
        return host.isNaive ? host.naive?.stored.count ?? 0 : host.disk.count
    }

    /// Bytes of messages that each node has sent and received.
    package var bytesPerNode: [(sent: Int, received: Int)] { hosts.map { ($0.bytesSent, $0.bytesReceived) } }

    /// Number of links between native nodes.
    package var nativeLinkCount: Int {
        hosts.reduce(0) { sum, host in sum + (host.node.links.nativePeers.count) }
            / 2
    }

    /// Whether all ordered starts are done and the mesh is complete.
    ///
    /// In a full mesh every native node needs exactly one recognised link to every other. In a partial mesh every
    /// native node has to be reachable from every other.
    package var isFormed: Bool {
        guard !hosts.indices.contains(where: { hosts[$0].isStarting }) else { return false }
        switch settings.topology {
        case .full: return hosts.indices.allSatisfy { !hosts[$0].isNativeAndUp || isLinkedWithAll($0) }
        case .partial: return isConnected
        }
    }

    private var isConnected: Bool {
        guard let first = hosts.indices.first(where: { hosts[$0].isNativeAndUp }) else { return true }
        var isReached = [Bool](repeating: false, count: hosts.count)
        var pending = [first]
        isReached[first] = true
        var count = 1
        while let index = pending.popLast() {
            for endPoint in hosts[index].endPoints where hosts[index].node.links[endPoint.link]?.isNative == true {
                let peer = connections[endPoint.connection].host(at: endPoint.end.other)
                guard !isReached[peer], hosts[peer].isNativeAndUp else { continue }
                isReached[peer] = true
                count += 1
                pending.append(peer)
            }
        }
        return count == liveNatives
    }

    private func isLinkedWithAll(_ index: Int) -> Bool {
        // Two private nodes cannot be linked.
        let expected = liveNatives - (hosts[index].isPrivate ? livePrivates : 1)
        guard hosts[index].dials.isEmpty, hosts[index].endPoints.count >= expected else { return false }
        let peers = hosts[index].endPoints.compactMap { endPoint -> Int? in
            guard hosts[index].node.links[endPoint.link]?.isNative == true else { return nil }
            return connections[endPoint.connection].host(at: endPoint.end.other)
        }
        return peers.count == expected && Set(peers).count == peers.count
    }

    /// Whether all native nodes that are up have the same transactions. The ledger keeps count, so this takes constant
    /// time.
    package var isConverged: Bool { ledger.liveCopies == ledger.liveCount * liveNatives }

    /// Whether every node that is up, naive ones included, has every transaction that was ever submitted.
    package var isComplete: Bool {
        hosts.indices.allSatisfy { !hosts[$0].isUp || storedCount($0 + 1) == submittedCount }
    }

    /// The native nodes that are up and lack transactions that others have, with the number that each lacks.
    package var shortfalls: [(node: String, lacks: Int)] {
        hosts.compactMap { host in
            guard host.isNativeAndUp, host.disk.count < ledger.liveCount else { return nil }
            return (host.name, ledger.liveCount - host.disk.count)
        }
    }

    /// A digest of the run so far. Equal seeds and orders give equal digests, in any process.
    package var fingerprint: Digest256 {
        var hash = SHA256()
        let counts = [traffic.bytes, traffic.messages, traffic.dials, traffic.lost, steps, Int(now.nanoseconds)]
        for count in counts { withUnsafeBytes(of: UInt64(count).littleEndian) { hash.update($0) } }
        for host in hosts {
            for line in host.disk.lines { withUnsafeBytes(of: line.littleEndian) { hash.update($0) } }
        }
        return hash.finalize()
    }
}
