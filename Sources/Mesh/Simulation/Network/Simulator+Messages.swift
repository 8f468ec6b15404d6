import Basics
import Gossip

/// Sends, loses, delays and delivers messages.
extension Simulator {
    /// Sends a message, unless a partition or the quality of the link loses it.
    ///
    /// - Parameter number: the number of the transaction in the message; nil for any other message.
    mutating func send(_ bytes: [UInt8], transaction number: Int? = nil, from link: LinkID, of index: Int)
        throws(SafetyViolation)
    {
        let endPoint = EndPoint(link)
        guard hosts[index].endPoints.contains(endPoint) else {
            throw .deadLink(node: hosts[index].name, link: link.number)
        }
        let receiver = connections[endPoint.connection].host(at: endPoint.end.other)
        let type = number == nil ? MessageType(ofEncoded: bytes) : .transaction
        try check(bytes, of: type, from: endPoint, of: index, to: receiver)
        traffic.count(type, bytes: bytes.count, toNaive: hosts[receiver].isNaive)
        hosts[index].bytesSent += bytes.count
        guard !isBlocked(index, receiver), !drawChance(quality.loss) else {
            traffic.lost += 1
            record?.sent(bytes, from: index + 1, to: receiver + 1, latency: nil, at: now)
            return
        }
        let hop = number.map { hosts[index].disk.has($0) ? hosts[index].disk.hop(of: $0) + 1 : 1 } ?? 0
        let arrival = pass(MessageInFlight(bytes: bytes, hop: hop), to: endPoint.other)
        record?.sent(bytes, from: index + 1, to: receiver + 1, latency: arrival - now, at: now)
    }

    /// Returns when the message arrives.
    private mutating func pass(_ inFlight: MessageInFlight, to endPoint: EndPoint) -> Instant {
        if drawChance(quality.duplication) {
            traffic.duplicated += 1
            queue.add(.message(endPoint, inFlight), at: now + latency() + latency())
        }
        let isReordered = drawChance(quality.reordering)
        if isReordered { traffic.reordered += 1 }
        let arrival = isReordered ? now + latency() + latency() : orderedArrival(at: endPoint)
        queue.add(.message(endPoint, inFlight), at: arrival)
        return arrival
    }

    mutating func deliver(_ inFlight: MessageInFlight, to endPoint: EndPoint) throws(SafetyViolation) {
        let side = connections[endPoint.connection][endPoint.end]
        guard side.isReading else { return }
        let index = Int(side.host)
        hosts[index].bytesReceived += inFlight.bytes.count
        guard !hosts[index].isNaive else { return try deliverToNaive(inFlight, endPoint, index) }
        let time = clock(index)
        let actions = inFlight.bytes.withUnsafeBytes { hosts[index].node.received($0, on: endPoint.link, now: time) }
        try finishTurn(of: index, actions, hop: inFlight.hop)
    }

    private mutating func deliverToNaive(_ inFlight: MessageInFlight, _ endPoint: EndPoint, _ index: Int)
        throws(SafetyViolation)
    {
        // A naive node does not read from the links that it has dialled.
        guard endPoint.end == .acceptor else { return }
        let actions: [GossipAction]?
        do {
            actions = try hosts[index].naive?.received(inFlight.bytes)
        } catch {
            let sender = hosts[connections[endPoint.connection].host(at: .dialler)].name
            throw .unfitForNaiveNode(
                sender: sender,
                node: hosts[index].name,
                message: String(decoding: inFlight.bytes, as: UTF8.self)
            )
        }
        try execute(actions ?? [], on: index)
    }
}

/// Counters for the messages and connections of a simulated network.
package struct TrafficCounts: Equatable, Sendable {
    /// Connections that nodes tried to open.
    package var dials = 0
    /// Dials cancelled because the peer had reached the node first.
    package var cancelledDials = 0
    /// Links closed because two nodes had more than one.
    package var duplicateLinks = 0
    /// Copies of transactions sent to native nodes, including lost ones.
    package var copiesToNatives = 0
    package var copiesToNaives = 0
    /// DIGEST messages. Each one starts a comparison of pools, and most comparisons find no difference.
    package var digests = 0
    /// SUMMARIES, IDS, WANT and HAVE messages.
    package var reconciliationMessages = 0
    package var handshakes = 0
    /// Messages of any other type, SUCCESS and ERROR included.
    package var otherMessages = 0
    package var bytes = 0
    /// Messages that did not arrive.
    package var lost = 0
    /// Messages that arrived a second time.
    package var duplicated = 0
    /// Messages that could overtake earlier ones.
    package var reordered = 0

    package init() {}

    /// All messages that were sent.
    package var messages: Int {
        copiesToNatives + copiesToNaives + digests + reconciliationMessages + handshakes + otherMessages
    }

    mutating func count(_ type: MessageType?, bytes count: Int, toNaive: Bool) {
        bytes += count
        switch type {
        case .transaction where toNaive: copiesToNaives += 1
        case .transaction: copiesToNatives += 1
        case .handshake: handshakes += 1
        case .digest: digests += 1
        case .summaries, .ids, .want, .have: reconciliationMessages += 1
        case .success, .error, .subscribe, .tunnels, .graft, .prune, .walk, .shuffle, .leave, nil:
            otherMessages += 1
        }
    }

    package static func - (later: TrafficCounts, earlier: TrafficCounts) -> TrafficCounts {
        var difference = TrafficCounts()
        for count in counts { difference[keyPath: count] = later[keyPath: count] - earlier[keyPath: count] }
        return difference
    }

    private static var counts: [WritableKeyPath<TrafficCounts, Int>] {
        [
            \.dials, \.cancelledDials, \.duplicateLinks, \.copiesToNatives, \.copiesToNaives, \.digests,
            \.reconciliationMessages, \.handshakes, \.otherMessages, \.bytes, \.lost, \.duplicated, \.reordered,
        ]
    }
}
