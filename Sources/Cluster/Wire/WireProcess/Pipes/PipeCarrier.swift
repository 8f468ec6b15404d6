import Basics
import ClusterConfig
import ControlAPI
import EventLoop
import JSON
import MaelstromLines
import MaelstromModel
import Posix
import Supervision
import WireModel

// Nodes that speak Maelstrom's protocol have no sockets. The wire process holds their standard input and output instead.
//
//     PipeCarrier   takes each message to a node, a service or a client, after the latency of cluster.yaml
//     NodePipes     one process of a node: greets it, reads its lines, and notices when it is stuck
//     ClientPort    the node's port, at which clients send requests as lines
//
// Messages between nodes go through a DatagramLink, so faults, traps and recording work as they do for datagrams.

/// Carries the messages of nodes that speak Maelstrom's protocol.
final class PipeCarrier {
    /// Delayed messages that are due within this time of each other take one turn of the loop.
    private static let timerGrain: Duration = .milliseconds(1)
    /// What a waiting message costs besides its body.
    private static let overheadBytes = 200

    /// A node that messages may name, because an `init` has listed it.
    private final class Member {
        /// Nil while it has no process.
        var pipes: NodePipes?
        /// The lines that wait for its process to start and to finish its greeting; nil if lines do not wait.
        var held: [UInt8]? = []
    }

    /// Consecutive messages that arrive together. They share one timer and one buffer.
    private final class DelayedBatch {
        let arrival: Instant
        var bodies: [UInt8] = []
        var messages: [(body: Range<Int>, source: Party, destination: Party, link: LinkDirection?)] = []

        init(arrival: Instant) { self.arrival = arrival }
    }

    unowned let wire: WireProcess
    /// As the daemon that has started the latest process has read it.
    var plan: MaelstromPlan
    /// The index is the node's number. Each message needs several look-ups, and a dictionary would be slower.
    private var members: [Member?] = []
    private var clients: [Int: ClientPort.Client] = [:]
    private var nextClient = 0
    private var services = Services(seed: .random(in: .min ... .max))
    private var random = SeededGenerator(seed: .random(in: .min ... .max))
    private var latestBatch: DelayedBatch?
    private var delayedBytes = 0
    private var unflushed: [LineChannel] = []
    /// An upper bound of the bytes that wait. It is counted again when it reaches the limit.
    private var estimate = 0
    private var lastID = 0
    private var messageCount = 0
    var tape = JSONTape(limits: MaelstromLimits.json)

    init(_ plan: MaelstromPlan, _ wire: WireProcess) {
        (self.plan, self.wire) = (plan, wire)
    }

    var traffic: PipeTraffic {
        PipeTraffic(messages: messageCount, staleAnswers: services.staleAnswers, changes: services.changes)
    }

    // MARK: Nodes and clients

    var nodes: [NodePipes] { members.compactMap { $0?.pipes } }

    /// Takes over the standard input and output of a new process.
    func add(_ order: PipeOrder, input: consuming FileDescriptor, output: consuming FileDescriptor)
        throws(SystemCallError)
    {
        let member = admit(order.node)
        member.pipes?.finish()
        for number in order.members { admit(number) }
        member.held = member.held ?? []
        let pipes = NodePipes(order, try LineChannel(reading: output, writing: input, wire.loop), self)
        member.pipes = pipes
        pipes.greet()
    }

    @discardableResult
    private func admit(_ node: NodeName) -> Member {
        while members.count <= node.number { members.append(nil) }
        let member = members[node.number] ?? Member()
        members[node.number] = member
        return member
    }

    func ended(_ pipes: NodePipes) {
        guard let member = members[pipes.name.number], member.pipes === pipes else { return }
        (member.pipes, member.held) = (nil, nil)
        wire.exitIfUseless()
    }

    /// Lets a node have the messages of other nodes, from now on.
    func release(_ pipes: NodePipes) {
        if let lines = members[pipes.name.number]?.held.take() { write(to: pipes.channel) { $0 += lines } }
    }

    /// Returns the number of a new client.
    func join(_ client: ClientPort.Client?) -> Int {
        clients[nextClient] = client
        defer { nextClient += 1 }
        return nextClient
    }

    func left(_ number: Int) { clients[number] = nil }

    /// Closes all pipes and ports.
    func close() {
        for pipes in nodes { pipes.close() }
    }

    // MARK: Sending

    /// Carries a message that a node has written.
    func carry(_ line: UnsafeRawBufferPointer, from sender: NodePipes) throws(Mistake) {
        let envelope = try Envelope(line, plan, using: &tape)
        let (source, destination) = (envelope.source, envelope.destination)
        let body = UnsafeRawBufferPointer(rebasing: line[envelope.body])
        guard exists(source) else { throw .unknownSource(line) }
        if case .service = source { throw .serviceAsSource(line) }
        guard exists(destination) else { throw .unknownDestination(line) }
        try reserve(body.count)
        if !source.isClient, !destination.isClient { messageCount += 1 }
        switch destination {
        case .client(sender.greeter): try sender.answered(body)
        case .client(let number): clients[number]?.send(line)
        case .node(let receiver) where receiver != sender.name:
            // A node that asks others while it starts needs their replies.
            release(sender)
            let link = wire.datagrams(from: sender.name, to: receiver)
            let passes = link.carry(
                body,
                hasReceiver: members[receiver.number]?.pipes != nil,
                delivery: { [weak self, way = link.link] in self?.transmit($0, from: source, to: destination, over: way)
                }
            )
            if passes { transmit(body, from: source, to: destination, over: link.link) }
        case .node, .service:
            record(body, from: .node(sender.name), to: destination)
            transmit(body, from: source, to: destination)
        }
    }

    private func exists(_ party: Party) -> Bool {
        switch party {
        case .node(let node): members.indices.contains(node.number) && members[node.number] != nil
        case .client(let number): number < nextClient
        case .service: true
        }
    }

    /// Throws if the message would exceed the memory for messages that wait.
    func reserve(_ bytes: Int) throws(Mistake) {
        estimate += bytes + Self.overheadBytes
        guard estimate > MaelstromLimits.waitingBytes else { return }
        let unread = members.enumerated().map {
            (node: NodeName($0), bytes: ($1?.pipes?.channel.waitingBytes ?? 0) + ($1?.held?.count ?? 0))
        }
        estimate = unread.reduce(delayedBytes + bytes) { $0 + $1.bytes }
        guard estimate > MaelstromLimits.waitingBytes else { return }
        let slowest = delayedBytes > estimate / 2 ? nil : unread.max { $0.bytes < $1.bytes }
        throw .flood(of: slowest.map { plan.id(of: $0.node) })
    }

    /// Records a message that no fault can affect.
    private func record(_ body: UnsafeRawBufferPointer, from source: Party, to destination: Party) {
        func name(of party: Party) -> String {
            if case .node(let node) = party { node.text } else { plan.name(of: party) }
        }
        let header = MessageBatch.Header(microseconds: Timestamp.microsecondsNow(), bytes: body.count)
        let type = JSONPeek.string("type", in: body) ?? UnsafeRawBufferPointer(start: nil, count: 0)
        wire.recorder.record(
            header,
            from: name(of: source),
            to: name(of: destination),
            type: type,
            text: body,
            now: wire.loop.now
        )
        wire.recorded()
    }

    /// - Parameter link: counts the bytes when they arrive; nil unless the message travels between two nodes.
    private func transmit(
        _ body: UnsafeRawBufferPointer,
        from source: Party,
        to destination: Party,
        over link: LinkDirection? = nil
    ) {
        guard plan.latency > .zero else { return deliver(body, from: source, to: destination, over: link) }
        let arrival = wire.loop.now + plan.drawLatency(using: &random)
        let batch = delayedBatch(arrivingAt: arrival.roundedUp(to: Self.timerGrain))
        batch.messages.append((batch.bodies.count..<batch.bodies.count + body.count, source, destination, link))
        batch.bodies += body
        delayedBytes += body.count + Self.overheadBytes
    }

    private func delayedBatch(arrivingAt arrival: Instant) -> DelayedBatch {
        if let latestBatch, latestBatch.arrival == arrival { return latestBatch }
        let batch = DelayedBatch(arrival: arrival)
        latestBatch = batch
        wire.loop.schedule(at: arrival) { [weak self] in self?.deliver(batch) }
        return batch
    }

    // MARK: Arriving

    private func deliver(_ batch: DelayedBatch) {
        if latestBatch === batch { latestBatch = nil }
        delayedBytes -= batch.bodies.count + batch.messages.count * Self.overheadBytes
        batch.bodies.withUnsafeBytes { bodies in
            for (body, source, destination, link) in batch.messages {
                deliver(UnsafeRawBufferPointer(rebasing: bodies[body]), from: source, to: destination, over: link)
            }
        }
    }

    /// Hands a message to its receiver at once. It is lost if that is a node without a process.
    func deliver(
        _ body: UnsafeRawBufferPointer,
        from source: Party,
        to destination: Party,
        over link: LinkDirection? = nil
    ) {
        lastID += 1
        let line = { [plan, lastID] in plan.write(body, numbered: lastID, from: source, to: destination, into: &$0) }
        switch destination {
        case .service(let service): serve(body, from: source, at: service)
        case .node(let node):
            guard let member = members[node.number] else { return }
            if case .node = source, var held = member.held.take() {
                line(&held)
                member.held = held
            } else if let channel = member.pipes?.channel {
                write(to: channel, line)
            } else {
                return
            }
            link?.bytes.received += body.count
        case .client(let number):
            var bytes: [UInt8] = []
            line(&bytes)
            bytes.dropLast().withUnsafeBytes { clients[number]?.send($0) }
        }
    }

    private func serve(_ body: UnsafeRawBufferPointer, from sender: Party, at service: Service) {
        guard let request = try? JSONValue(parsing: body, limits: MaelstromLimits.json) else {
            preconditionFailure("the envelope was JSON")
        }
        services.answer(request, to: service, from: sender).bytes().withUnsafeBytes { reply in
            do throws(Mistake) {
                try reserve(reply.count)
            } catch {
                if case .node(let node) = sender { members[node.number]?.pipes?.report(error) }
                return
            }
            if !sender.isClient {
                messageCount += 1
                record(reply, from: .service(service), to: sender)
            }
            transmit(reply, from: .service(service), to: sender)
        }
    }

    func write(to channel: LineChannel, _ lines: (inout [UInt8]) -> Void) {
        // A channel that has bytes waiting is flushed already, or when it has room.
        if channel.waitingBytes == 0 { unflushed.append(channel) }
        channel.append(lines)
    }

    /// Writes what this turn of the loop has brought for each node and client.
    func flush() {
        for channel in unflushed { channel.flush() }
        unflushed.removeAll(keepingCapacity: true)
    }
}
