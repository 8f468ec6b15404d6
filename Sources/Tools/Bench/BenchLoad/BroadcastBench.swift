import Basics
import ClusterFiles
import CommandKit
import ControlAPI
import EventLoop
import Posix
import Submitting
import Supervision
import Transport
import WebSocket

/// Submits a load to a running mesh and watches the transactions arrive. ``BroadcastLedger`` keeps the score.
///
/// The bench opens two connections to each node. On one it is a client that submits transactions. On the other it is a
/// peer that announces an address; the node dials that address and forwards its transactions there.
package final class BroadcastBench {
    package enum Phase: Equatable {
        case joining, sending, draining, done
    }

    /// The purpose of a connection.
    package enum Purpose {
        case joining(Int)
        /// Opened by a node, which its first message identifies.
        case watching(Int?)
    }

    /// A node under test.
    package struct Target {
        package let name: NodeName
        let host: String
        package let port: Int
        /// The WebSocket address; nil if the node has none.
        package let address: WebSocketURL?
        /// The address that the node lists as its own in a handshake.
        let announced: WebSocketURL?
        let isPublic: Bool
        let token: String?
    }

    /// How long to wait for nodes to dial.
    private static let joinTimeout: Duration = .seconds(5)
    /// How long to wait for nodes that the bench cannot dial. A built-in node hears of the bench when it next compares
    /// addresses with a peer, which an idle one does within 15 s.
    private static let introductionTimeout: Duration = .seconds(20)
    /// How long to wait at the end until the nodes have closed their connections.
    private static let farewell: Duration = .seconds(2)
    package static let redialPause: Duration = .milliseconds(50)

    package let load: BroadcastLoad
    package let loop: EventLoop
    package let transport: Transport
    let guest: MeshGuest
    package let targets: [Target]
    /// The indices of the targets that transactions are submitted to.
    package let sources: [Int]
    /// The most transactions in flight: few enough that nodes do not treat the bench as a slow reader.
    package let window: Int
    package var transactions: BenchTransactions
    package var phase = Phase.joining
    package var purposes: [UInt64: Purpose] = [:]
    package var clients: [Int: TransactionClient] = [:]
    /// Connections from the targets, by index. Those open when the load begins are measured.
    package var watched: [Int: Connection] = [:]
    package var places: [Int: Int] = [:]
    /// The targets whose connection to the bench has ended during the load.
    package var disconnected: Set<Int> = []
    /// Those of them that seem to lack transactions, and whose pool could not be read.
    package var unchecked: Set<Int> = []
    package var ledger: BroadcastLedger
    package var start = Instant.origin
    package var lastProgress = Instant.origin
    /// The number of transactions that are no longer waited for.
    package var givenUp = 0
    package var ownAddress = ""
    /// The error for the first rejected transaction.
    package var firstError: String?
    /// How long the bench has sent, if Ctrl-C or the limit on transactions has ended the load before its time.
    package private(set) var shortenedTime: Duration?
    private var ownPort: ObserverPort?
    private var wakeUp: (id: TimerID, at: Instant)?
    private var report: (String) -> Void = { _ in }
    private let isFullMesh: Bool
    private var isInterrupted = false

    /// - Parameter announcedPorts: by node number, for nodes that may believe they have another port than the status says.
    package init(
        _ load: BroadcastLoad,
        _ status: ClusterStatus,
        _ control: ControlClient,
        announcedPorts: [NodeName: Int]
    )
        throws(Failure)
    {
        self.load = load
        let ready = status.nodes.filter { $0.state == .ready }
        let credentials = try ready.map { node throws(Failure) in try control.credentials(of: node.name) }
        targets = zip(ready, credentials).map { node, credentials in
            let announcedPort = announcedPorts[node.name] ?? node.port
            // The firewall of a private program lets clients in.
            let listens = node.listens?.contains { $0.transport == "tcp" && $0.port == announcedPort } == true
            let text = node.address ?? (listens ? "ws://\(node.host):\(node.port)" : nil)
            let address = text.flatMap { try? WebSocketURL($0) }
            return Target(
                name: node.name,
                host: node.host,
                port: node.port,
                address: address?.scheme == .webSocket ? address : nil,
                announced: announcedPort == node.port
                    ? address : try? WebSocketURL("ws://\(node.host):\(announcedPort)"),
                isPublic: node.isPublic,
                token: credentials?.token
            )
        }
        isFullMesh = status.mesh.degree == nil
        sources = try Self.sources(load.sources, targets, outOf: status.nodes)
        // Needed in case a connection closes before the measured nodes are known.
        ledger = BroadcastLedger(nodeCount: 0, sourceCount: targets.count)
        window = max(16, (512 << 10) / (load.size + 64))
        var random = SystemRandomNumberGenerator()
        transactions = BenchTransactions(run: random.next(), size: load.size, at: .now())
        loop = try reporting(EventLoop())
        transport = Transport(loop: loop)
        guest = MeshGuest(secret: credentials.compactMap { $0?.secret }.first, on: transport)
        transport.delegate = self
        transport.turnEnds = { [unowned self] in pump() }
    }

    private static func sources(
        _ names: [NodeName]?,
        _ targets: [Target],
        outOf all: [NodeStatus]
    ) throws(Failure) -> [Int] {
        let able = targets.indices.filter { targets[$0].address != nil && (targets[$0].isPublic || names != nil) }
        let advice: Sentence = "Check the nodes with: supervisor status"
        guard let names else {
            if able.isEmpty { throw Failure(.failed, "no ready node accepts WebSocket connections", advice: advice) }
            return able
        }
        let missing = names.filter { name in !all.contains { $0.name == name } }
        guard missing.isEmpty else { throw .noNodes(missing) }
        let chosen = able.filter { names.contains(targets[$0].name) }
        guard !chosen.isEmpty else {
            let nodes = ReadableText.list(names.map { name in all.first { $0.name == name }?.label ?? name.text })
            throw Failure(.failed, "\(nodes) must be ready and accept WebSocket connections", advice: advice)
        }
        return chosen
    }

    // MARK: The whole run

    /// - Parameter report: called regularly with the progress.
    /// - Returns: how many TRANSACTION messages each target has sent during the run; nil if that is not known.
    package func run(report: @escaping (String) -> Void) throws(Failure) -> [Int?] {
        self.report = report
        // The closure may hold the bench.
        defer { self.report = { _ in } }
        let signals = try reporting(
            SignalSource([.interrupt, .terminate], loop: loop) { [unowned self] _ in interrupted() }
        )
        defer { signals.cancel() }
        let outcome = Result(catching: measure)
        try leave()
        return try outcome.get()
    }

    private func measure() throws(Failure) -> [Int?] {
        let address = try reporting(transport.listen(on: SocketAddress.loopbacks(port: 0)[0]))
        ownPort = try reporting(ObserverPort(address))
        ownAddress = "ws://\(address)"
        try join()
        let before = copiesSent()
        try send()
        let copies = zip(before, copiesSent()).map { before, after -> Int? in
            // A restarted node counts from 0 again.
            guard let before, let after, before <= after else { return nil }
            return after - before
        }
        findUnseen()
        return copies
    }

    /// Closes all connections with the closing handshake, so that no program takes the end of the bench for an error.
    private func leave() throws(Failure) {
        phase = .done
        transport.stopListening()
        for client in clients.values { client.close() }
        for id in purposes.keys {
            guard let connection = transport.connection(id) else { continue }
            if connection.canSend { connection.close(.normal) } else { connection.drop() }
        }
        let deadline = MonotonicClock.now() + Self.farewell
        while transport.connectionCount > 0, MonotonicClock.now() < deadline { try turn(until: deadline) }
    }

    private func interrupted() {
        if phase == .sending { shortenedTime = loop.now - start }
        if phase == .draining { isInterrupted = true }
        phase = phase == .sending ? .draining : .done
    }

    /// Connects to every node and waits until they have dialled back.
    private func join() throws(Failure) {
        for index in targets.indices { join(index) }
        for index in sources { connect(index) }
        let began = MonotonicClock.now()
        let deadline = began + Self.joinTimeout
        while watched.count < targets.count || clients.values.contains(where: { !$0.canSubmit }) {
            try turn(until: deadline)
            if phase == .done { throw .interrupted }
            if loop.now >= deadline { break }
        }
        guard !watched.isEmpty else {
            throw Failure(
                .failed,
                "nothing to measure: the benchmark tried to join the mesh as a peer, to watch transactions spread. "
                    + "No node connected back to it and sent a valid HANDSHAKE",
                kind: .notJoined
            )
        }
        if isFullMesh { try awaitPrivateNodes(until: began + Self.introductionTimeout) }
        for (place, index) in watched.keys.sorted().enumerated() { places[index] = place }
        ledger = BroadcastLedger(nodeCount: places.count, sourceCount: targets.count)
    }

    private func awaitPrivateNodes(until deadline: Instant) throws(Failure) {
        for (index, target) in targets.enumerated() where !target.isPublic && target.address == nil {
            while watched[index] == nil, loop.now < deadline {
                report("waiting for the private \(target.name) to hear of the bench")
                try turn(until: deadline)
                if phase == .done { throw .interrupted }
            }
        }
    }

    private func send() throws(Failure) {
        start = MonotonicClock.now()
        lastProgress = start
        phase = .sending
        var nextLine = start
        while phase != .done {
            try turn(until: min(nextLine, deadline))
            if isInterrupted { throw .interrupted }
            if loop.now >= nextLine {
                report(progress)
                nextLine = loop.now + .milliseconds(200)
            }
        }
    }

    private func turn(until deadline: Instant) throws(Failure) {
        try reporting(loop.turn(until: deadline))
    }

    private var deadline: Instant {
        let end = phase == .sending ? start + .seconds(load.seconds) : .distantFuture
        return min(end, lastProgress + load.timeout)
    }

    private var progress: String {
        let seconds = min(load.seconds, Int((loop.now - start).seconds))
        return "\(seconds) of \(load.seconds) s: \(ledger.sentCount) sent, \(ledger.completeCount) on all nodes"
    }

    // MARK: The load

    /// Submits transactions that are due, at the end of each turn.
    private func pump() {
        switch phase {
        case .joining, .done: return
        case .draining: break
        case .sending: submitDue()
        }
        let now = loop.now
        if phase == .draining, ledger.isComplete { phase = .done }
        guard now - lastProgress >= load.timeout else { return }
        // Missing transactions must not block the rest of the load.
        givenUp = inFlight
        lastProgress = now
        if phase == .draining { phase = .done }
    }

    /// At a fixed rate, a transaction stops counting once a node has taken it. Otherwise a slow or cut link would lower
    /// the load.
    private var inFlight: Int {
        ledger.sentCount - (load.rate == nil ? ledger.completeCount + ledger.rejectedCount : ledger.takenCount)
    }

    private func submitDue() {
        let end = start + .seconds(load.seconds)
        while inFlight - givenUp < window {
            let now = MonotonicClock.now()
            let due = load.rate.map { start + .nanoseconds(Int64(ledger.sentCount) * 1_000_000_000 / Int64($0)) } ?? now
            if due >= end || ledger.sentCount == BroadcastLoad.maxTransactions {
                if due < end { shortenedTime = now - start }
                phase = .draining
                return
            }
            if due > now { return wake(at: due) }
            guard let source = nextSource, let client = clients[source] else { break }
            client.submit(transactions.message(ledger.sentCount))
            ledger.sent(to: source, due: due)
        }
        if loop.now >= end { phase = .draining }
    }

    /// The next source in turn that can be written to.
    private var nextSource: Int? {
        (0..<sources.count).lazy.map { [self] in sources[(ledger.sentCount + $0) % sources.count] }.first { source in
            guard let connection = clients[source]?.connection else { return false }
            return connection.canSend && connection.backlog < transport.limits.highMark
        }
    }

    private func wake(at instant: Instant) {
        guard wakeUp.map({ $0.at > instant || $0.at <= loop.now }) ?? true else { return }
        if let wakeUp { loop.cancel(wakeUp.id) }
        wakeUp = (loop.schedule(at: instant) {}, instant)
    }
}
