import Basics
import ControlAPI
import Gossip
import JSON

/// The faults of this node's links: which peers are cut off, and which messages to others are delayed or lost.
///
/// This pure state machine sits between the connections and ``GossipNode``, which knows nothing about faults.
/// ``WireModel/LinkConditions`` decides about each message, as it does for programs of the user's own.
struct LinkFaults {
    /// What happens to a message.
    enum Outcome: Equatable {
        case passes
        case isLost
        /// The message is sent at this instant.
        case waits(until: Instant)
        /// Too many messages are waiting, so this one is dropped, as if the peer read too slowly.
        case isRefused
    }

    /// The faults as received from the supervisor.
    let faults: WorkerFaults
    private let byName: [String: WorkerFaults.Peer]
    private let byAddress: [NodeAddress.Key: WorkerFaults.Peer]
    private var lines: [LinkID: DelayLine] = [:]
    /// Links that have refused messages and have had no room since.
    private var overfull: Set<LinkID> = []
    /// What happens to messages to each peer, by its name. It outlives the link, so that a redialled link does not lose
    /// the same messages again.
    private var conditions: [String: LinkConditions] = [:]
    /// The dials that silently cut peers do not answer, and when they time out.
    private var hanging: [DialID: (address: NodeAddress, until: Instant)] = [:]

    /// - Parameters:
    ///   - node: the name of this node. Together with the seed, the name determines which messages are lost.
    ///   - before: the faults to replace. Their delayed messages and hanging dials are kept.
    init(_ faults: WorkerFaults, of node: String, replacing before: LinkFaults? = nil) {
        self.faults = faults
        byName = Dictionary(faults.peers.map { ($0.name, $0) }) { first, _ in first }
        let addresses = faults.peers.compactMap { peer in
            peer.address.flatMap { try? NodeAddress($0) }.map { ($0.key, peer) }
        }
        byAddress = Dictionary(addresses) { first, _ in first }
        lines = before?.lines ?? [:]
        overfull = before?.overfull ?? []
        hanging = before?.hanging ?? [:]
        for peer in faults.peers where peer.impairment != .none {
            conditions[peer.name] = LinkConditions(
                peer.impairment,
                seed: faults.seed,
                from: node,
                to: peer.name,
                replacing: before?.conditions[peer.name]
            )
        }
    }

    /// Whether there are no faults, no delayed messages and no hanging dials.
    var isOver: Bool { faults.peers.isEmpty && lines.isEmpty && hanging.isEmpty }

    // MARK: Peers

    /// Returns how the peer at the address is cut off, if it is.
    func cut(_ address: NodeAddress) -> LinkCut? { byAddress[address.key]?.cut }

    /// Whether the peer at the other end is cut off.
    func isCut(_ link: LinkTable.Link) -> Bool { peer(of: link)?.isCut == true }

    /// Whether the sender of this HANDSHAKE is cut off.
    func isCut(_ handshake: Handshake) -> Bool {
        if let node = handshake.node { return byName[node.identity.id]?.isCut == true }
        // A naive node lists its own address last.
        return handshake.addresses.last.flatMap { try? NodeAddress($0) }.flatMap(cut) != nil
    }

    /// Whether the link delays or loses messages, or still has delayed ones.
    func isImpaired(_ link: LinkTable.Link) -> Bool {
        lines[link.id] != nil || impairment(of: link) != .none
    }

    func impairment(of link: LinkTable.Link) -> LinkImpairment { peer(of: link)?.impairment ?? .none }

    /// Finds a native peer by name, and any other by address.
    private func peer(of link: LinkTable.Link) -> WorkerFaults.Peer? {
        if let native = link.nativePeer { return byName[native.id] }
        return link.addresses.lazy.compactMap { byAddress[$0.key] }.first
    }

    // MARK: Messages

    /// Decides whether a message is sent, delayed or lost, and keeps the message if it is delayed.
    mutating func send(_ message: [UInt8], on link: LinkTable.Link, now: Instant) -> Outcome {
        let name = peer(of: link)?.name
        if let name, conditions[name]?.drawLoss(of: message) == true { return .isLost }
        // Ask for room first: a refused message must not use up the link's rate.
        if let line = lines[link.id], !line.hasRoom(for: message) {
            overfull.insert(link.id)
            return .isRefused
        }
        let due = name.flatMap { conditions[$0]?.arrival(ofBytes: message.count, now: now) } ?? now
        guard due > now || lines[link.id] != nil else { return .passes }
        lines[link.id, default: DelayLine()].append(message, until: due)
        return .waits(until: due)
    }

    /// Returns whether so many messages are delayed on a link that the remaining room should be left to pushes.
    func isNearlyFull(_ link: LinkID) -> Bool { lines[link]?.bytes ?? 0 >= DelayLine.maxBytes * 3 / 4 }

    /// Returns when a link with a limited rate has transmitted all messages so far; nil if it has no fault.
    func endOfTransmission(on link: LinkTable.Link) -> Instant? {
        peer(of: link).flatMap { conditions[$0.name]?.freeAt }
    }

    /// When the next delayed message is due, or the next hanging dial times out.
    var nextDeadline: Instant {
        let timeout = hanging.values.reduce(.distantFuture) { min($0, $1.until) }
        return lines.values.reduce(timeout) { min($0, $1.nextDeadline) }
    }

    /// Removes and returns the messages that are due.
    ///
    /// - Returns: the messages of each link in order, and whether a link that had refused messages has room again.
    mutating func takeDue(now: Instant) -> [(link: LinkID, messages: [[UInt8]], hasRoomAgain: Bool)] {
        lines.keys.filter { lines[$0].map { $0.nextDeadline <= now } ?? false }.sorted().map {
            link in
            var messages: [[UInt8]] = []
            while let message = lines[link]?.takeDue(now: now) { messages.append(message) }
            let hasRoom = (lines[link]?.bytes ?? 0) <= DelayLine.maxBytes / 2
            if lines[link]?.isEmpty == true { lines[link] = nil }
            return (link, messages, hasRoom && overfull.remove(link) != nil)
        }
    }

    /// Makes the delayed messages of a link due now.
    mutating func release(_ link: LinkID, now: Instant) {
        lines[link]?.hasten(to: now)
    }

    /// Drops the delayed messages of a link that has closed.
    mutating func closed(_ link: LinkID) {
        lines[link] = nil
        overfull.remove(link)
    }

    // MARK: Dials

    /// Keeps a dial to a silently cut peer until it times out.
    mutating func hang(_ dial: DialID, to address: NodeAddress, until timeout: Instant) {
        hanging[dial] = (address, timeout)
    }

    /// Forgets a dial that is no longer wanted.
    mutating func cancelled(_ dial: DialID) {
        hanging[dial] = nil
    }

    /// Removes and returns the hanging dials that have timed out, and those whose peer is no longer silently cut.
    mutating func takeFailedDials(now: Instant) -> [DialID] {
        let failed = hanging.filter { $1.until <= now || cut($1.address) != .silent }.keys
        for dial in failed { hanging[dial] = nil }
        return failed.sorted { $0.number < $1.number }
    }
}

extension LinkConditions {
    fileprivate mutating func drawLoss(of message: [UInt8]) -> Bool {
        message.withUnsafeBytes { text in
            loses(type: JSONPeek.string("type", in: text) ?? UnsafeRawBufferPointer(start: nil, count: 0))
        }
    }
}

/// Delayed messages to one peer. They are sent in their original order, even if the delay changes.
struct DelayLine {
    /// Number of bytes that may wait, more than any message has. Further messages are refused.
    static let maxBytes = 8 << 20

    private var waiting = FIFOQueue<(due: Instant, message: [UInt8])>()
    private(set) var bytes = 0

    var isEmpty: Bool { waiting.isEmpty }

    var nextDeadline: Instant { waiting.first?.due ?? .distantFuture }

    func hasRoom(for message: [UInt8]) -> Bool { bytes + message.count <= Self.maxBytes }

    /// Delays a message until `due`, or longer if earlier messages are still waiting then.
    mutating func append(_ message: [UInt8], until due: Instant) {
        waiting.append((max(due, waiting.last?.due ?? due), message))
        bytes += message.count
    }

    /// Removes the next message if it is due.
    mutating func takeDue(now: Instant) -> [UInt8]? {
        guard nextDeadline <= now, let message = waiting.popFirst()?.message else { return nil }
        bytes -= message.count
        return message
    }

    /// Makes every message due at `instant` at the latest.
    mutating func hasten(to instant: Instant) {
        waiting.modifyAll { $0.due = min($0.due, instant) }
    }
}
