import Basics
import Gossip

/// Starts, crashes and pauses nodes, and submits transactions to them.
extension Simulator {
    /// Starts or restarts a node with the pool on its disk.
    package mutating func start(_ number: Int, after delay: Duration = .zero) {
        hosts[number - 1].isStarting = true
        queue.add(.start(host: number - 1), at: now + delay)
    }

    /// What a crash does to the node's pool file.
    package enum Crash: CaseIterable, Sendable {
        /// The process is killed between two turns. Everything that it has written survives.
        case process
        /// The process is killed while it writes its next batch. Some lines may be written, but nothing has been sent
        /// or answered.
        case whileWriting
        /// The machine loses power. Lines that were not synchronised may be lost.
        case power
    }

    /// Crashes a node. Messages from the node still arrive, messages to it are lost. Does nothing if the node is down.
    package mutating func crash(_ number: Int, _ crash: Crash = .process) throws(SafetyViolation) {
        let index = number - 1
        guard hosts[index].isUp else { return }
        switch crash {
        case .process:
            stop(index)
        case .whileWriting where !hosts[index].isNaive:
            hosts[index].crashesOnNextWrite = true
        case .whileWriting:
            stop(index)
        case .power:
            stop(index)
            try losePower(index)
        }
    }

    mutating func stop(_ index: Int) {
        let dials = hosts[index].dials.values.sorted()
        let links = hosts[index].sortedEndPoints
        if hosts[index].isNativeAndUp {
            liveNatives -= 1
            if hosts[index].isPrivate { livePrivates -= 1 }
            for line in hosts[index].disk.lines { ledger.wentDown(Int(line)) }
            ledger.reviewAll(of: liveNatives, now: now)
        }
        hosts[index].stop()
        record?.note(.crashed(node: index + 1), at: now)
        for connection in dials { abandon(EndPoint(connection: connection, end: .dialler)) }
        for endPoint in links { abandon(endPoint) }
    }

    private mutating func losePower(_ index: Int) throws(SafetyViolation) {
        for number in hosts[index].disk.losePower(now: now, using: &random) {
            ledger.erased(number)
            let entry = ledger.entries[number]
            if entry.isAcknowledged, entry.holders == 0 { throw .lost(entry.id) }
        }
    }

    /// Freezes a node's process. Events and its own deadlines wait until it resumes.
    package mutating func pause(_ number: Int, for duration: Duration) {
        guard hosts[number - 1].isUp else { return }
        hosts[number - 1].pausedUntil = max(hosts[number - 1].pausedUntil, now + duration)
        lastPauseEnd = max(lastPauseEnd, now + duration)
        record?.froze(number, until: now + duration, at: now)
    }

    /// Advances a node's clock, as happens when a machine wakes from sleep.
    package mutating func advanceClock(of number: Int, by jump: Duration) {
        hosts[number - 1].clockOffset += jump
        record?.note(.trouble("the clock of node-\(number) jumps ahead by \(Self.text(jump))"), at: now)
        if !hosts[number - 1].isPaused(now) { arm(number - 1) }
    }

    /// Submits transactions to a node in one turn. Does nothing if the node is down or frozen.
    ///
    /// - Parameter numbers: the numbers to create transactions from, one each.
    package mutating func submit(_ numbers: Range<Int>, to node: Int) throws(SafetyViolation) {
        let index = node - 1
        guard hosts[index].isUp, !hosts[index].isPaused(now) else { return }
        let entries = numbers.map { ledger.submitted(text($0), now: now) }
        if hosts[index].isNaive {
            let texts = entries.map { Array(ledger.text($0)) }
            let actions = texts.flatMap { hosts[index].naive?.apply($0) ?? [] }
            return try execute(actions, on: index)
        }
        for entry in entries {
            ledger.entries[entry].message.withUnsafeBytes { hosts[index].node.submitted($0, by: 1) }
        }
        try finishTurn(of: index, [])
    }

    /// Returns a transaction in canonical form, padded to the size in the settings.
    private func text(_ number: Int) -> [UInt8] {
        let bare = Array(#"{"amount":\#(number)"#.utf8)
        let filling = settings.transactionBytes - bare.count - Self.fillingFrame
        guard filling > 0 else { return bare + [UInt8(ascii: "}")] }
        return bare + Array(#","memo":"\#(String(repeating: "x", count: filling))"}"#.utf8)
    }

    private static var fillingFrame: Int { #","memo":""}"#.utf8.count }
}

extension Host {
    /// Whether the process is frozen.
    func isPaused(_ now: Instant) -> Bool { pausedUntil > now }
}

/// Causes and ends faults in the network between the nodes.
extension Simulator {

    /// Cuts nodes off from all others. Partitions may overlap.
    ///
    /// - Parameters:
    ///   - numbers: the nodes to cut off.
    ///   - isOneWay: whether messages from these nodes still arrive.
    package mutating func partition(_ numbers: some Sequence<Int>, isOneWay: Bool = false) {
        var isFar = [Bool](repeating: false, count: hosts.count)
        for number in numbers { isFar[number - 1] = true }
        partitions[nextPartition] = SimulatedPartition(isFar: isFar, isOneWay: isOneWay)
        queue.add(.silence(partition: nextPartition), at: now + settings.silenceTimeout)
        nextPartition += 1
        recordPartitions()
    }

    package mutating func healAll() {
        if partitions.isEmpty { return }
        partitions = [:]
        recordPartitions()
    }

    /// Breaks the link between two nodes, if there is one. Messages in transit are lost, and both nodes are notified.
    package mutating func breakLink(between first: Int, and second: Int) {
        guard let endPoint = link(from: first, to: second) else { return }
        sever(endPoint.connection)
        record?.note(.trouble("the link between node-\(first) and node-\(second) breaks"), at: now)
    }

    /// Returns a duration in seconds, with two decimals at most.
    private static func text(_ duration: Duration) -> String { "\((duration.seconds * 100).rounded() / 100) s" }

    /// Congests a link for a while, as if the second node read too slowly. The first node holds back its transactions.
    package mutating func congest(_ first: Int, to second: Int, for duration: Duration) {
        guard let endPoint = link(from: first, to: second) else { return }
        connections[endPoint.connection][endPoint.end].isCongested = true
        queue.add(.drained(endPoint), at: now + duration)
        let link = "the link from node-\(first) to node-\(second)"
        record?.note(.trouble("\(link) is congested for \(Self.text(duration))"), at: now)
    }

    /// Resumes every frozen node.
    package mutating func resumeAll() {
        // Postponed events keep their times, which are no later than the end of the pause.
        for index in hosts.indices where hosts[index].isPaused(now) { hosts[index].pausedUntil = now }
        record?.resumeNodes(all: true, at: now)
    }

    /// Cancels the crash of every node that was to be killed during its next write.
    package mutating func cancelWriteCrashes() {
        for index in hosts.indices { hosts[index].crashesOnNextWrite = false }
    }

    private func link(from first: Int, to second: Int) -> EndPoint? {
        hosts[first - 1].sortedEndPoints.first { endPoint in
            connections[endPoint.connection].host(at: endPoint.end.other) == second - 1
        }
    }
}

/// Starts a mesh that is already formed.
extension Simulator {
    /// Starts every node with links to all others. The mesh must be full, without naive or private nodes, and nothing
    /// may have happened in it yet.
    package mutating func startFormed() throws(SafetyViolation) {
        precondition(settings.topology == .full && settings.naives == 0 && settings.privates == 0 && steps == 0)
        for index in hosts.indices { prepare(index) }
        // Connect the nodes in the order in which each one keeps its peers, so that every insertion is a cheap append.
        let order = hosts.indices.sorted { hosts[$0].node.settings.identity < hosts[$1].node.settings.identity }
        for (position, index) in order.enumerated() {
            for peer in order[..<position] { connect(peer, index) }
        }
        for index in hosts.indices { try begin(index) }
    }

    /// Connects two nodes as if the first had dialled the second.
    private mutating func connect(_ first: Int, _ second: Int) {
        let number = connections.count
        connections.append(SimulatedConnection(dial: DialID(number: 0), at: now, from: first, to: second))
        for (end, index, peer) in [(End.dialler, first, second), (.acceptor, second, first)] {
            let endPoint = EndPoint(connection: number, end: end)
            connections[number][end].isOpen = true
            connections[number][end].isReading = true
            hosts[index].endPoints.insert(endPoint)
            let (identity, address) = (hosts[peer].node.settings.identity, hosts[peer].address)
            hosts[index].node.adopt(endPoint.link, isDialled: end == .dialler, to: identity, at: address, now: now)
        }
    }
}
