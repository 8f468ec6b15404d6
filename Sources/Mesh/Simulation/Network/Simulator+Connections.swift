import Basics
import Gossip

/// One end of a connection.
enum End: UInt8, Sendable {
    case dialler = 0
    case acceptor = 1

    var other: End { self == .dialler ? .acceptor : .dialler }
}

/// Identifies one end of a connection. The node at this end sees it as the number of a link.
struct EndPoint: Hashable, Sendable {
    let connection: Int
    let end: End

    var link: LinkID { LinkID(number: UInt64(connection) * 2 + UInt64(end.rawValue)) }

    init(connection: Int, end: End) {
        self.connection = connection
        self.end = end
    }

    init(_ link: LinkID) {
        connection = Int(link.number / 2)
        end = link.number.isMultiple(of: 2) ? .dialler : .acceptor
    }

    var other: EndPoint { EndPoint(connection: connection, end: end.other) }
}

/// A connection between two nodes, or an attempt to open one. The type is small, since a full mesh of thousands of
/// nodes has millions of connections.
struct SimulatedConnection: Sendable {
    /// The state of one end.
    struct Side: Sendable {
        /// Index of the node; negative if no node has the dialled address.
        let host: Int32
        /// Whether the node at this end knows the link.
        var isOpen = false
        /// Whether arriving messages are passed to the node.
        var isReading = false
        /// Whether the node holds back transactions because the peer reads too slowly.
        var isCongested = false
        /// When the last ordered message to this end arrives. Later ones arrive after that.
        var lastArrival = Instant.origin
    }

    let dial: DialID
    let dialledAt: Instant
    var dialler: Side
    var acceptor: Side
    /// Whether both ends have closed the connection.
    var isOver = false

    init(dial: DialID, at instant: Instant, from dialler: Int, to acceptor: Int?) {
        self.dial = dial
        dialledAt = instant
        self.dialler = Side(host: Int32(dialler))
        self.acceptor = Side(host: Int32(acceptor ?? -1))
    }

    subscript(end: End) -> Side {
        get { end == .dialler ? dialler : acceptor }
        set {
            switch end {
            case .dialler: dialler = newValue
            case .acceptor: acceptor = newValue
            }
        }
    }

    func host(at end: End) -> Int { Int(self[end].host) }
}

/// A partition of the network: messages and dials do not cross from one side to the other. A one-way partition still
/// lets the far side send. No node is notified.
struct SimulatedPartition: Sendable {
    /// Whether each node is on the far side, by index of the node.
    let isFar: [Bool]
    /// Whether messages from the far side still arrive.
    let isOneWay: Bool

    func blocks(_ sender: Int, _ receiver: Int) -> Bool {
        guard isFar[sender] != isFar[receiver] else { return false }
        return !isOneWay || !isFar[sender]
    }
}

/// Opens, closes and breaks connections.
extension Simulator {
    mutating func dial(_ dial: DialID, _ address: NodeAddress, from index: Int) throws(SafetyViolation) {
        let target = host(at: address)
        try check(dialOf: address, to: target, from: index)
        traffic.dials += 1
        let number = connections.count
        connections.append(SimulatedConnection(dial: dial, at: now, from: index, to: target))
        hosts[index].dials[dial] = number
        if !hosts[index].isNaive { earlyGreetings[number] = hosts[index].node.earlyGreeting(to: address) }
        if let target, isBlocked(index, target) {
            queue.add(.refused(connection: number), at: now + settings.dialTimeout)
        } else {
            queue.add(.arrived(connection: number), at: now + latency())
        }
    }

    mutating func arrived(_ number: Int) throws(SafetyViolation) {
        let connection = connections[number]
        let index = connection.host(at: .acceptor)
        guard !connection.isOver else { return try arrivedTooLate(connection, number) }
        guard index >= 0, hosts[index].isUp else {
            return queue.add(.refused(connection: number), at: now + latency())
        }
        // The dial has arrived, but a partition blocks the response.
        guard !isBlocked(index, connection.host(at: .dialler)) else {
            return queue.add(.refused(connection: number), at: max(now, connection.dialledAt + settings.dialTimeout))
        }
        let endPoint = accept(number)
        queue.add(.answered(connection: number), at: orderedArrival(at: endPoint.other))
        if !hosts[index].isNaive, let greeting = earlyGreetings[number] { try deliver(early: greeting, to: endPoint) }
    }

    /// Handles a dial that has been given up while its request was on the way. The acceptor reads the request all the same.
    private mutating func arrivedTooLate(_ connection: SimulatedConnection, _ number: Int) throws(SafetyViolation) {
        let index = connection.host(at: .acceptor)
        guard let greeting = earlyGreetings.removeValue(forKey: number), index >= 0, hosts[index].isNativeAndUp,
            !isBlocked(connection.host(at: .dialler), index)
        else { return }
        connections[number].isOver = false
        let endPoint = accept(number)
        queue.add(.closed(endPoint), at: orderedArrival(at: endPoint))
        try deliver(early: greeting, to: endPoint)
    }

    private mutating func accept(_ number: Int) -> EndPoint {
        let endPoint = EndPoint(connection: number, end: .acceptor)
        let index = connections[number].host(at: .acceptor)
        connections[number].acceptor.isOpen = true
        connections[number].acceptor.isReading = true
        hosts[index].endPoints.insert(endPoint)
        if !hosts[index].isNaive { hosts[index].node.accepted(endPoint.link) }
        return endPoint
    }

    private mutating func deliver(early greeting: [UInt8], to endPoint: EndPoint) throws(SafetyViolation) {
        let connection = connections[endPoint.connection]
        let (sender, receiver) = (connection.host(at: .dialler), connection.host(at: .acceptor))
        traffic.count(.handshake, bytes: greeting.count, toNaive: false)
        hosts[sender].bytesSent += greeting.count
        record?.sent(greeting, from: sender + 1, to: receiver + 1, latency: .zero, at: now)
        try deliver(MessageInFlight(bytes: greeting), to: endPoint)
    }

    /// Returns when a message that is sent now arrives, which is after all earlier ones.
    mutating func orderedArrival(at endPoint: EndPoint) -> Instant {
        let last = connections[endPoint.connection][endPoint.end].lastArrival
        let instant = max(now + latency(), last + .nanoseconds(1))
        connections[endPoint.connection][endPoint.end].lastArrival = instant
        return instant
    }

    /// Closes one end. Messages from this end still arrive, but it reads no more.
    mutating func close(_ endPoint: EndPoint) {
        connections[endPoint.connection][endPoint.end].isReading = false
        queue.add(.closed(endPoint.other), at: orderedArrival(at: endPoint.other))
        queue.add(.closed(endPoint), at: orderedArrival(at: endPoint) + settings.latency.upperBound)
    }

    /// Removes one end, because its node has crashed or given up the dial.
    mutating func abandon(_ endPoint: EndPoint) {
        connections[endPoint.connection][endPoint.end].isOpen = false
        connections[endPoint.connection][endPoint.end].isReading = false
        if connections[endPoint.connection][endPoint.end.other].isOpen {
            queue.add(.closed(endPoint.other), at: orderedArrival(at: endPoint.other))
        }
        noteIfOver(endPoint.connection)
    }

    /// Breaks a link. Messages in transit are lost, and both ends are notified.
    mutating func sever(_ number: Int) {
        for end in [End.dialler, .acceptor] {
            connections[number][end].isReading = false
            queue.add(.closed(EndPoint(connection: number, end: end)), at: now + latency())
        }
    }

    /// Breaks the links that a lasting partition cuts, since both nodes give up a silent peer.
    mutating func silence(_ number: Int) {
        guard let partition = partitions[number] else { return }
        for (position, connection) in connections.enumerated() where !connection.isOver {
            guard connection.dialler.isOpen || connection.acceptor.isOpen, connection.acceptor.host >= 0 else {
                continue
            }
            let (dialler, acceptor) = (connection.host(at: .dialler), connection.host(at: .acceptor))
            if partition.blocks(dialler, acceptor) || partition.blocks(acceptor, dialler) { sever(position) }
        }
    }

    /// Marks a connection as over if both ends are closed and no dial waits for it.
    mutating func noteIfOver(_ number: Int) {
        let connection = connections[number]
        let isAwaited = hosts[connection.host(at: .dialler)].dials[connection.dial] == number
        if !connection.dialler.isOpen, !connection.acceptor.isOpen, !isAwaited { connections[number].isOver = true }
    }
}
