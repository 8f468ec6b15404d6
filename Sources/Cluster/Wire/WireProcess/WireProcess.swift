import ClusterConfig
import ControlAPI
import EventLoop
import Posix
import Supervision
import WireCalls
import WireModel

// The wire process is a proxy between nodes. The daemon sends it WireOrders and sockets, and gets WireReports back.
//
//     WireProcess            follows the orders, and hands everything that it holds to the next daemon
//     RelayedConnection      one connection between two programs; cuts it when a fault demands
//     RelayEnd               one socket of a connection: reads into a MessageStream, and writes each piece when it is
//                            due
//     SocketTimeoutEmulator  applies keep-alive and TCP_USER_TIMEOUT to a program's socket, which ProgramSockets finds
//     DatagramLink           the datagrams from one node to another: passes them to a DatagramQueue, and sends them
//                            later
//     WireNetwork            gives links their distance, lets them take turns on the uplinks, and measures lateness
//     Pipes/                 the messages of nodes that speak Maelstrom's protocol; PipeCarrier has their map
//     Publishing/            a PortForwarder listens on each port of `publish`, and joins two ForwardedEnds for each
//                            client
//     KeptCalls              answers a node's intercepted calls, once it sends datagrams and while no daemon runs
//
// This target makes the system calls. WireModel decides about the bytes, and DaemonNetwork supplies the sockets.

/// The wire process: carries the connections and datagrams between nodes that run programs of the user's own.
///
/// It outlives the daemon, so that connections go on when the daemon is killed. It also keeps duplicates of the
/// descriptors at which the nodes' intercepted calls arrive. While no daemon runs, it refuses connections that a fault
/// has cut, and lets all others through; then it returns the descriptors to the next daemon. It exits when the daemon
/// says so, or when there are neither a daemon nor nodes.
package final class WireProcess: EventSource {
    let loop: EventLoop
    /// Where connections read into, one after the other.
    let input = UnsafeMutableRawBufferPointer.allocate(byteCount: RelayLimits.readBytes, alignment: 16)
    private let listener: FileDescriptor
    private var daemon: PacketChannel?
    private var kept: [Int: KeptCalls] = [:]
    /// The descriptor of the daemon's ``FirstCall``.
    private var firstCall: FileDescriptor?
    private var connections: [Int: RelayedConnection] = [:]
    private var links: [NodeName: [NodeName: LinkDirection]] = [:]
    /// By the numbers of sender and receiver.
    private var datagramLinks: [SIMD2<Int>: DatagramLink] = [:]
    /// Nil until a node speaks Maelstrom's protocol.
    private var pipes: PipeCarrier?
    private var forwarders: [UInt16: [PortForwarder]] = [:]
    var forwardedEndCount = 0
    private var faults = Faults()
    let book = SocketBook()
    private(set) lazy var network = WireNetwork(self)
    private(set) lazy var programSockets = ProgramSockets(self)
    /// The connections on which transactions are repeated, and the nodes among their ends that form a loop.
    private var repeating: [Int: RelayedConnection] = [:]
    private var looping: Set<NodeName> = []
    private var loopCheck: TimerID?
    let recorder = MessageRecorder(maxBatchBytes: RelayLimits.unreadBytes)
    let traps = ArmedTraps()
    private(set) lazy var gateways = DatagramGateways(book, loop) { [unowned self] payload, link, reason in
        report(payload, on: link, droppedFor: reason)
    }
    private var isWatched = true
    private var nextReport: (timer: TimerID, isUrgent: Bool)?

    /// - Parameter listener: where daemons connect; see ``EventLoop/PacketChannel``.
    package init(_ listener: consuming FileDescriptor) throws(SystemCallError) {
        self.listener = listener
        loop = try EventLoop()
        loop.busyPollTime = RelayLimits.busyPollTime
        super.init()
        loop.endOfTurn = { [unowned self] in pipes?.flush() }
        book.changed = { [unowned self] in report(.book($0.encoded)) }
        try loop.register(self.listener.rawValue, source: self, interest: .readable)
    }

    deinit {
        input.deallocate()
    }

    /// Relays until it is no longer needed.
    package func run() throws(SystemCallError) {
        // The daemon connects now, unless it was killed meanwhile.
        loop.schedule(after: RelayLimits.daemonTimeout) { [unowned self] in exitIfUseless() }
        try loop.run()
    }

    // MARK: The daemon

    var hasDaemon: Bool { daemon != nil }

    /// Follows the orders that have arrived, ahead of their turn.
    func readOrders() { daemon?.readRest() }

    /// Accepts a daemon.
    package override func ready(_ readiness: Readiness) {
        do throws(SystemCallError) {
            guard let socket = try listener.accept() else { return }
            guard try socket.peerCredentials().uid == CurrentProcess.uid else { return }
            // A new daemon holds the cluster's lock, so the old one is gone.
            daemon?.cancel()
            releaseTraps { _ in true }
            daemon = try PacketChannel(
                socket,
                loop: loop,
                received: { [unowned self] in received($0, &$1) },
                ended: { [unowned self] in daemonIsGone() }
            )
            handOver()
        } catch let error where error.isOutOfDescriptors && !connections.isEmpty {
            // Frees descriptors for the daemon, which matters more than any connection. The next turn accepts it.
            connections.values.first?.reset()
        } catch {
            Self.log("cannot accept the daemon's connection: \(error)")
        }
    }

    /// Tells a new daemon everything that the last one knew.
    private func handOver() {
        report(.hello(compatibility: Version.compatibility, pid: Int(CurrentProcess.pid)))
        // Connections come before calls, so that the daemon knows the ids in use when it answers the first call.
        for connection in connections.values {
            let link = connection.dialler.link
            report(.relaying(id: connection.id, from: link.from, to: link.to))
            if let form = connection.knownForm { report(.speaks(id: connection.id, form)) }
        }
        for change in book.contents { report(.book(change.encoded)) }
        for link in datagramLinks.values { link.reportLink() }
        for node in pipes?.nodes ?? [] { node.reportState() }
        noteUnannouncedCall()
        for calls in kept.values {
            calls.answerLostCalls()
            calls.receive(false)
            guard let copy = try? calls.sockets.calls.descriptor.duplicate() else { continue }
            let report = WireReport.calls(node: calls.node, pid: calls.pid)
            daemon?.send(report.bytes, owning: [copy.take()])
        }
        if !looping.isEmpty { report(.loop(senders: Array(looping))) }
        report(.complete)
        if !recorder.isEmpty { recorded() }
    }

    private func daemonIsGone() {
        daemon = nil
        releaseTraps { _ in true }
        noteUnannouncedCall()
        for calls in kept.values {
            calls.answerLostCalls()
            calls.receive(true)
        }
        exitIfUseless()
    }

    /// Recovers the id of a process's first intercepted call from ``FirstCall``. The daemon may have been killed after
    /// it received the call, but before it sent us the id.
    private func noteUnannouncedCall() {
        guard let descriptor = firstCall.take(), let (pid, id) = FirstCall.read(from: descriptor) else { return }
        if let calls = kept[Int(pid)], calls.latest == nil { calls.latest = id }
    }

    func exitIfUseless() {
        if daemon == nil, kept.isEmpty, pipes?.nodes.isEmpty ?? true { loop.stop() }
    }

    private func received(_ message: [UInt8], _ descriptors: inout ReceivedDescriptors) {
        do {
            switch try WireOrder(parsing: message) {
            case .keepCalls(let node, let pid):
                guard let descriptor = descriptors.take() else {
                    Self.log("cannot keep the calls of \(node): too many open files; raise `ulimit -n`")
                    return
                }
                let calls = KeptCalls(node, pid, InterceptedCalls(descriptor), self)
                // Even without an interest, epoll reports the exit of the last process.
                try loop.register(calls.sockets.calls.descriptor.rawValue, source: calls, interest: [])
                kept[pid] = calls
                firstCall = descriptors.take()
            case .receiveCalls(let pid): kept[pid]?.receive(true) ?? report(.cannotReceive(pid: pid))
            case .book(let change): apply(try BookChange(decoding: change))
            case .datagram(let route, let payload):
                let route = try DatagramRoute(decoding: route)
                payload.withUnsafeBytes {
                    if carry($0, route) { datagrams(from: route.from, to: route.to).send($0, route) }
                }
            case .answering(let pid, let call): kept[pid]?.latest = call
            case .holding(let pid, let call): kept[pid]?.noteHeldSync(call)
            case .relay(let id, let from, let to):
                guard let dialler = descriptors.take(), let accepter = descriptors.take() else {
                    report(.closed(id: id))
                    Self.log("closed a connection from \(from) to \(to): too many open files; raise `ulimit -n`")
                    return
                }
                let forth = RelayEnd(.dialler, dialler, link(from: from, to: to), self)
                let back = RelayEnd(.accepter, accepter, link(from: to, to: from), self)
                try add(RelayedConnection(id, self, dialler: forth, accepter: back))
            case .pipes(let order): try takePipes(order, &descriptors)
            case .publish(let ports, let privatePorts):
                publish(Set(ports.map(UInt16.init(clamping:))), privatePorts: Set(privatePorts))
            case .forgetPipes: pipes.take()?.close()
            case .faults(let faults): apply(faults)
            case .trap(let trap): traps.arm(trap)
            case .release(let id): releaseTraps { $0 == id }
            case .watched(let isWatched):
                self.isWatched = isWatched
                if !recorder.isEmpty { recorded() }
            case .sync(let request):
                recorder.take(now: loop.now, all: true) { report(.messages(Array($0))) }
                for link in datagramLinks.values { link.reportOverflow() }
                network.reportLateness()
                if let pipes { report(.pipes(.carried(pipes.traffic))) }
                report(.synced(request: request))
            case .reportTraffic: reportTraffic()
            case .forgetTraffic(let node): forgetTraffic(of: node)
            case .end: loop.stop()
            }
        } catch {
            Self.log("cannot follow an order of the daemon: \(error)")
        }
    }

    /// The last process that the calls came from has exited.
    func ended(_ calls: KeptCalls) {
        if kept[calls.pid] === calls { kept[calls.pid] = nil }
        exitIfUseless()
    }

    func firstProcesses(of node: NodeName) -> [Int32] { kept.values.filter { $0.node == node }.map { Int32($0.pid) } }

    func isCutFromAny(_ node: NodeName) -> Bool {
        !faults.isEmpty && kept.values.contains { faults.isCut(node, $0.node) }
    }

    func isCut(_ one: NodeName, _ other: NodeName) -> Bool { faults.isCut(one, other) }

    // MARK: Datagrams

    /// Takes a datagram, and returns true if the caller is to send it at once.
    func carry(_ payload: UnsafeRawBufferPointer, _ route: DatagramRoute) -> Bool {
        if route.crossing == nil { return datagrams(from: route.from, to: route.to).carry(payload, route) }
        if let route = gateways.leave(payload, route) {
            datagrams(from: route.from, to: route.to).carryToFilter(payload, route)
        }
        return false
    }

    func datagrams(from: NodeName, to: NodeName) -> DatagramLink {
        let ends = SIMD2(from.number, to.number)
        if let known = datagramLinks[ends] { return known }
        let made = DatagramLink(link(from: from, to: to), faults, self)
        datagramLinks[ends] = made
        return made
    }

    private func apply(_ change: BookChange) {
        book.apply(change)
        gateways.tables.apply(change)
        switch change {
        case .added(let node, _), .placed(let node, _): reroute(node)
        case .rebound(let node):
            let name = node
            for connection in connections.values where connection.ends.contains(where: { $0.link.from == name }) {
                connection.reset()
            }
        case .unplugged(let node):
            for end in ends(of: node) { end.dropUnsent() }
            for (ends, link) in datagramLinks where ends.x == node.number { link.dropUnsent() }
        case .removed(let node):
            programSockets.forget()
            for end in ends(of: node) {
                loop.schedule(after: RelayLimits.farewell) { [weak end] in end?.dropUnsent() }
            }
        case .exited(let node):
            for (ends, link) in datagramLinks where ends.x == node.number || ends.y == node.number { link.unlink() }
        default: break
        }
    }

    private func ends(of node: NodeName) -> [RelayEnd] {
        let name = node
        return connections.values.flatMap(\.ends).filter { $0.link.isSlow && $0.link.from == name }
    }

    private func publish(_ ports: Set<UInt16>, privatePorts: Set<Int>) {
        for port in forwarders.keys where !ports.contains(port) {
            for forwarder in forwarders.removeValue(forKey: port) ?? [] { forwarder.close() }
        }
        for port in ports where forwarders[port] == nil {
            forwarders[port] = SocketAddress.loopbacks(port: port).map { PortForwarder(at: $0, self) }
        }
        for (port, all) in forwarders {
            for forwarder in all { forwarder.isPrivate = privatePorts.contains(Int(port)) }
        }
    }

    // MARK: Pipes

    private func takePipes(_ order: PipeOrder, _ descriptors: inout ReceivedDescriptors) throws(SystemCallError) {
        guard let input = descriptors.take(), let output = descriptors.take() else {
            return Self.log("cannot forward the messages of \(order.node): too many open files; raise `ulimit -n`")
        }
        guard let plan = MaelstromPlan(order.plan) else {
            return Self.log("cannot understand the daemon's `maelstrom`")
        }
        // These programs take longer to answer than the loop would poll, and need the processors themselves.
        loop.busyPollTime = .zero
        let carrier = pipes ?? PipeCarrier(plan, self)
        (pipes, carrier.plan) = (carrier, plan)
        try carrier.add(order, input: input, output: output)
    }

    // MARK: Connections

    private func add(_ connection: RelayedConnection) throws(SystemCallError) {
        connections[connection.id] = connection
        try connection.begin()
        // A fault may have cut the link while the connection was on its way here.
        connection.apply(faults)
    }

    func link(from: NodeName, to: NodeName) -> LinkDirection {
        if let known = links[from]?[to] { return known }
        let link = LinkDirection(from: from, to: to)
        impair(link)
        if !book.places.isEmpty { network.route(link) }
        links[from, default: [:]][to] = link
        return link
    }

    private func impair(_ link: LinkDirection) {
        let back = faults.impairment(from: link.to, to: link.from)
        link.apply(faults.impairment(from: link.from, to: link.to), back: back, seed: faults.seed)
    }

    /// Updates the links from and to a node that may have a new place.
    private func reroute(_ node: NodeName) {
        for link in links[node, default: [:]].values { network.route(link) }
        for link in links.values.compactMap({ $0[node] }) { network.route(link) }
    }

    /// A program has reached the next stage of repeating transactions.
    func repeats(_ connection: RelayedConnection) {
        repeating[connection.id] = connection
        findLoop()
    }

    /// Finds nodes that forward a transaction in a cycle. Throttles them at once, and reports the cycle if it persists.
    private func findLoop() {
        let ends = repeating.values.flatMap(\.ends)
        let suspects = LinkDirection.sendersInLoop(ends.filter { $0.stream.repetitions.stage >= .burst }.map(\.link))
        for end in ends where suspects.contains(end.link.from) { end.stream.repetitions.slowDown() }
        let senders = LinkDirection.sendersInLoop(ends.filter { $0.stream.repetitions.stage == .endless }.map(\.link))
        if senders != looping { report(.loop(senders: Array(senders))) }
        looping = senders
        guard !looping.isEmpty, loopCheck == nil else { return }
        // The end of a loop causes no event, so a timer checks for it.
        loopCheck = loop.schedule(after: RelayLimits.loopCheckInterval) { [unowned self] in
            loopCheck = nil
            for end in repeating.values.flatMap(\.ends) { end.stream.repetitions.forgetIfOver(now: loop.now) }
            findLoop()
        }
    }

    func closed(_ connection: RelayedConnection) {
        if repeating.removeValue(forKey: connection.id) != nil { findLoop() }
        guard connections.removeValue(forKey: connection.id) != nil else { return }
        if !book.crossings.isEmpty { book.apply(.crossed(connection: connection.id, nil)) }
        // The connection's last messages go first. If they followed the close, the daemon would conclude that the
        // dialler still reaches its peer over another connection, and would not report the lost link.
        if connection.knownForm == .webSocket { reportMessagesIfRoom(all: true) }
        report(.closed(id: connection.id))
    }

    private func apply(_ faults: Faults) {
        // A new daemon repeats the faults that hold, which must not clear what they have affected.
        if faults != self.faults { reportContacts(before: faults.revision ?? 0) }
        self.faults = faults
        for link in links.values.flatMap(\.values) { impair(link) }
        for connection in Array(connections.values) { connection.apply(faults) }
        for link in datagramLinks.values { link.apply(faults) }
    }

    private func releaseTraps(where isMeant: (_ id: Int) -> Bool) {
        traps.disarm(where: isMeant)
        for end in connections.values.flatMap(\.ends) { end.releaseTraps(where: isMeant) }
        for link in datagramLinks.values { link.releaseTraps(where: isMeant) }
    }

    // MARK: Reports

    /// Writes a line to standard error, which is the daemon's log.
    static func log(_ message: String) {
        try? StandardStream.standardError.write(Array("\(Timestamp.now()) wire: \(message)\n".utf8))
    }

    func report(_ report: WireReport) {
        daemon?.send(report.bytes)
    }

    func report(_ caught: TrappedMessage, on link: LinkDirection) {
        for trap in caught.traps {
            report(
                .sprung(trap: trap.id, from: link.from, to: link.to, messageType: caught.type, summary: caught.summary)
            )
        }
    }

    func report(_ datagram: UnsafeRawBufferPointer, on link: LinkDirection, droppedFor reason: DropReason?) {
        context(on: link).report(datagram: datagram, droppedFor: reason)
        recorded()
    }

    private func reportTraffic() {
        var nodes: [NodeName: PeerTraffic] = [:]
        for link in links.values.flatMap(\.values) where link.from != link.to {
            nodes[link.from, default: PeerTraffic()][link.to.text].sent = link.bytes.sent
            nodes[link.to, default: PeerTraffic()][link.from.text].received = link.bytes.received
        }
        report(.traffic(nodes))
    }

    /// Clears a removed node's byte counts. Its peers keep theirs, because a counter must never decrease.
    private func forgetTraffic(of node: NodeName) {
        for link in links[node, default: [:]].values { link.bytes.sent = 0 }
        for outgoing in links.values { outgoing[node]?.bytes.received = 0 }
    }

    private func reportContacts(before revision: Int) {
        let contacts = links.values.flatMap(\.values).flatMap { $0.takeContacts() }
        if !contacts.isEmpty { report(.met(revision: revision, contacts)) }
    }

    /// Returns the context of what passes a link now.
    func context(on link: LinkDirection) -> StreamContext {
        StreamContext(
            on: link,
            now: loop.now,
            microseconds: Timestamp.microsecondsNow(),
            recorder: recorder,
            traps: traps
        )
    }

    /// Reports recorded messages soon: a report for each one would wake the daemon as often.
    func recorded() {
        if nextReport?.isUrgent == true { return }
        // The daemon itself reads the messages of connections, to learn about links and pools.
        let isUrgent = isWatched || !connections.isEmpty || recorder.byteCount >= RelayLimits.unwatchedReportBytes
        if let nextReport {
            guard isUrgent else { return }
            loop.cancel(nextReport.timer)
        }
        let pause = isUrgent ? RelayLimits.reportPause : RelayLimits.unwatchedReportPause
        nextReport = (loop.schedule(after: pause) { [unowned self] in reportMessages() }, isUrgent)
    }

    private func reportMessages() {
        nextReport = nil
        reportMessagesIfRoom(all: false)
        if hasDaemon, !recorder.isEmpty { recorded() }
    }

    /// Reports the recorded messages, unless the daemon is slow or gone. The recorder then counts what does not fit.
    private func reportMessagesIfRoom(all: Bool) {
        guard let daemon, daemon.waitingBytes < RelayLimits.unreadBytes else { return }
        recorder.take(now: loop.now, all: all) { report(.messages(Array($0))) }
    }
}
