import Basics
import Gossip
import WebSocket

// Simulator takes events from an EventQueue in order of simulated time, and passes them to the production GossipNode.
//
//     Nodes/     a Host has a node and a Disk; the simulator carries out the node's actions as the worker would
//     Network/   opens and breaks connections, and delays, loses or reorders messages
//     Checks/    checks safety after each event, against the Ledger of all transactions
//     Runs/      a SimulationRun gives the orders of a SimulationPlan (Simulator+Orders), and returns a
//                SimulationReport

/// Runs real gossip nodes on a simulated network.
///
/// Events execute in order of simulated time, and all randomness comes from one seed. The same seed and the same orders
/// therefore give exactly the same run.
///
/// Nodes are numbered from 1. Callers give orders such as ``start(_:after:)`` and ``submit(_:to:)`` between runs.
/// ``run(for:)`` executes the events that are due and checks safety after each one. The cost of a check does not depend
/// on the number of nodes or transactions.
package struct Simulator: Sendable {
    enum Event: Sendable {
        case start(host: Int)
        /// A dial reaches its target.
        case arrived(connection: Int)
        /// The response to a dial reaches the dialling node.
        case answered(connection: Int)
        case refused(connection: Int)
        case message(EndPoint, MessageInFlight)
        case closed(EndPoint)
        /// A congested link has room again.
        case drained(EndPoint)
        case wake(host: Int)
        /// Both nodes give up the links that this partition cuts.
        case silence(partition: Int)
    }

    /// A message in transit.
    struct MessageInFlight: Sendable {
        let bytes: [UInt8]
        /// Number of links that the transaction in the message has crossed on arrival; 0 for other messages.
        var hop = 0
    }

    package let settings: SimulationSettings
    package internal(set) var now = Instant.origin
    package internal(set) var traffic = TrafficCounts()
    package internal(set) var ledger = Ledger()
    /// The current quality of links.
    package var quality: LinkQuality
    /// Number of events executed so far.
    package internal(set) var steps = 0
    /// What has happened so far; nil for a run that nobody wants to look at.
    package var record: SimulationRecord?
    var hosts: [Host]
    /// The current turn: which node runs, and how far its transactions have travelled.
    var turn = Turn()
    /// Every connection ever dialled, indexed by number.
    var connections: [SimulatedConnection] = []
    /// The HANDSHAKEs in the requests that open connections, by number of the connection.
    var earlyGreetings: [Int: [UInt8]] = [:]
    /// The end of the last pause. From then on no node is frozen.
    var lastPauseEnd = Instant.origin
    var partitions: [Int: SimulatedPartition] = [:]
    var nextPartition = 1
    var queue = EventQueue<Event>()
    var random: SeededGenerator
    /// Number of native nodes that are up, and how many of them are private.
    package internal(set) var liveNatives = 0
    var livePrivates = 0
    private var hostAt: [NodeAddress.Key: Int] = [:]

    /// Creates a network in which no node is running yet.
    package init(_ settings: SimulationSettings, seed: UInt64) throws(WebSocketURLError) {
        self.settings = settings
        quality = settings.quality
        random = SeededGenerator(seed: seed)
        hosts = []
        for index in 0..<settings.natives + settings.naives {
            let address = try SimulationSettings.address(index + 1)
            let isNaive = index >= settings.natives
            let isPrivate = !isNaive && index >= settings.natives - settings.privates
            hosts.append(Host(index: index, address: address, isNaive: isNaive, isPrivate: isPrivate))
            if !isPrivate { hostAt[address.key] = index }
        }
    }

    // MARK: Running

    /// Executes the events that are due within `duration`.
    package mutating func run(for duration: Duration) throws(SafetyViolation) {
        let end = now + duration
        while let instant = queue.nextInstant, instant <= end { try step() }
        now = end
    }

    /// Runs until `isDone` returns true, which is checked every simulated millisecond.
    ///
    /// - Returns: the simulated time that passed; nil if `limit` was reached first.
    package mutating func run(
        until isDone: (borrowing Simulator) -> Bool,
        limit: Duration
    ) throws(SafetyViolation) -> Duration? {
        let start = now
        while !isDone(self) {
            guard now - start < limit else { return nil }
            try run(for: .milliseconds(1))
        }
        return now - start
    }

    private mutating func step() throws(SafetyViolation) {
        guard let (instant, event) = queue.popFirst() else { return }
        now = instant
        if let resumesAt = delay(of: event) {
            postpone(event, to: resumesAt)
            return
        }
        steps += 1
        switch event {
        case .start(let host): try boot(host)
        case .arrived(let connection): try arrived(connection)
        case .answered(let connection): try answered(connection)
        case .refused(let connection): try refused(connection)
        case .message(let endPoint, let inFlight): try deliver(inFlight, to: endPoint)
        case .closed(let endPoint): try end(endPoint)
        case .drained(let endPoint): try drain(endPoint)
        case .wake(let host): try wake(host)
        case .silence(let partition): silence(partition)
        }
    }

    // MARK: Frozen nodes

    /// Returns when a frozen node can handle the event; nil if the node is not frozen.
    private func delay(of event: Event) -> Instant? {
        guard now < lastPauseEnd else { return nil }
        let index: Int
        switch event {
        case .wake(let host): index = host
        case .arrived(let number): index = connections[number].host(at: .acceptor)
        case .answered(let number), .refused(let number): index = connections[number].host(at: .dialler)
        case .message(let endPoint, _), .closed(let endPoint), .drained(let endPoint):
            index = connections[endPoint.connection].host(at: endPoint.end)
        case .start, .silence: return nil
        }
        guard index >= 0, hosts[index].pausedUntil > now else { return nil }
        return hosts[index].pausedUntil
    }

    private mutating func postpone(_ event: Event, to instant: Instant) {
        switch event {
        case .wake(let host):
            guard hosts[host].wakesAt == now else { return }
            hosts[host].wakesAt = instant
        case .arrived(let number):
            let expiry = connections[number].dialledAt + settings.dialTimeout
            if expiry < instant { return queue.add(.refused(connection: number), at: max(expiry, now)) }
        case .start, .answered, .refused, .message, .closed, .drained, .silence:
            break
        }
        queue.add(event, at: instant)
    }

    // MARK: The network

    func host(at address: NodeAddress) -> Int? { hostAt[address.key] }

    mutating func latency() -> Duration { settings.latency.draw(using: &random) }

    mutating func drawChance(_ share: Double) -> Bool {
        share > 0 && Double.random(in: 0..<1, using: &random) < share
    }

    /// Returns whether a partition keeps messages of the sender from the receiver.
    func isBlocked(_ sender: Int, _ receiver: Int) -> Bool {
        !partitions.isEmpty && partitions.values.contains { $0.blocks(sender, receiver) }
    }
}
