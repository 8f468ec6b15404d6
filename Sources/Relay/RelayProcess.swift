import ControlAPI
import EventLoop
import Posix
import Time
import Wire

/// The wire process: carries the connections between nodes that run programs of the user's own.
///
/// It outlives the daemon, so that connections go on when the daemon is killed. It also keeps duplicates of the
/// descriptors at which the nodes' intercepted calls arrive. While no daemon runs, it refuses connections that a fault
/// has cut, and lets all others proceed; then it returns the descriptors to the next daemon. It exits when the daemon
/// says so, or when there are neither a daemon nor nodes.
package final class RelayProcess {
    /// The nodes' calls that are kept, and those that the daemon may not have answered.
    private final class KeptCalls: EventSource {
        let node: String
        let pid: Int
        let ports: [Int]
        let calls: InterceptedCalls
        /// The last call that is known to have been received. The kernel numbers the calls in sequence.
        private var latest: UInt64?
        private var isAnswering = false
        private unowned let relay: RelayProcess

        init(
            _ node: String,
            _ pid: Int,
            _ ports: [Int],
            _ calls: consuming InterceptedCalls,
            _ relay: RelayProcess
        ) throws(SystemCallError) {
            self.node = node
            self.pid = pid
            self.ports = ports
            self.calls = calls
            self.relay = relay
            super.init()
            // The end of the last process is always reported.
            try relay.loop.register(self.calls.descriptor.rawValue, source: self, interest: [])
        }

        func willBeAnswered(_ call: UInt64) {
            latest = call
        }

        /// Lets all calls proceed from now on, or leaves them to a daemon again.
        func answer(_ isAnswering: Bool) {
            if let latest {
                // The last daemon may have been killed between receiving one of these and answering it. The kernel
                // ignores the answers to all others. Nobody knows where that call leads, so a node that a fault has
                // parted from any other is refused.
                let isCut = relay.isCutFromAny(node)
                for call in (0...RelayLimits.unannouncedCalls).map({ latest &+ $0 }) {
                    if isCut { calls.end(call, .refused) } else { calls.proceed(call) }
                }
            }
            self.isAnswering = isAnswering
            try? relay.loop.modify(self, interest: isAnswering ? .readable : [])
        }

        override func ready(_ readiness: Readiness) {
            if readiness.contains(.readable) {
                // A daemon that has connected in this turn may have taken the call, and waiting for another would block.
                guard isAnswering, let call = (try? calls.next()) ?? nil else { return }
                latest = call.id
                // Without the right to read the address, no fault can be applied.
                let address = call.isListen ? nil : (try? calls.address(of: call)) ?? nil
                if let address, relay.isCut(from: node, to: address) {
                    calls.end(call.id, .refused)
                } else {
                    calls.proceed(call.id)
                }
            } else {
                relay.loop.deregister(self)
                relay.ended(self)
            }
        }
    }

    let loop: EventLoop
    /// Where connections read into, one after the other.
    let input = UnsafeMutableRawBufferPointer.allocate(byteCount: RelayLimits.readBytes, alignment: 16)
    private let listener: FileDescriptor
    private var daemon: PacketChannel?
    private var kept: [Int: KeptCalls] = [:]
    private var connections: [Int: RelayedConnection] = [:]
    private var links: [String: [String: LinkDirection]] = [:]
    private var faults = Faults()
    /// The connections on which transactions are repeated, and the nodes among their ends that form a loop.
    private var repeating: [Int: RelayedConnection] = [:]
    private var looping: Set<String> = []
    private var loopCheck: TimerID?
    var recorder = MessageRecorder(largestBatch: RelayLimits.unreadBytes)
    private var reportTimer: TimerID?
    private var acceptor: Acceptor?

    private final class Acceptor: EventSource {
        var accept: () -> Void = {}
        override func ready(_ readiness: Readiness) { accept() }
    }

    /// - Parameter listener: where daemons connect; see ``EventLoop/PacketChannel``.
    package init(_ listener: consuming FileDescriptor) throws(SystemCallError) {
        self.listener = listener
        loop = try EventLoop()
        loop.wakefulness = RelayLimits.wakefulness
        let acceptor = Acceptor()
        acceptor.accept = { [unowned self] in acceptDaemon() }
        self.acceptor = acceptor
        try loop.register(self.listener.rawValue, source: acceptor, interest: .readable)
    }

    deinit {
        input.deallocate()
    }

    /// Relays until it is no longer needed.
    package func run() throws(SystemCallError) {
        // The daemon has intercepted this call, too: it tries out on it what it does with the calls of nodes. No packet
        // is sent.
        StreamSocket.connectDatagram(to: .loopbackIPv4(port: 9))
        // The daemon connects now, unless it was killed meanwhile.
        loop.schedule(after: RelayLimits.patienceWithDaemon) { [unowned self] in exitIfUseless() }
        try loop.run()
    }

    // MARK: The daemon

    private func acceptDaemon() {
        do throws(SystemCallError) {
            guard let socket = try listener.accept() else { return }
            guard try socket.peerCredentials().uid == CurrentProcess.uid else { return }
            // A new daemon holds the cluster's lock, so the old one is gone.
            daemon?.cancel()
            let channel = try PacketChannel(
                socket,
                loop: loop,
                received: { [unowned self] in received($0, &$1) },
                ended: { [unowned self] in daemonIsGone() }
            )
            daemon = channel
            handOver(to: channel)
        } catch let error where error.isOutOfDescriptors && !connections.isEmpty {
            // The daemon is needed more than any connection. It waits, and is accepted in the next turn.
            connections.values.first?.reset()
        } catch {
            Self.log("cannot accept the daemon's connection: \(error)")
        }
    }

    private func handOver(to channel: PacketChannel) {
        channel.send(WireReport.hello(version: WireReport.version, pid: Int(CurrentProcess.pid)).bytes)
        // Before the calls: the daemon numbers the connections that it makes on account of them after these.
        for connection in connections.values {
            let link = connection.forth
            channel.send(WireReport.relaying(id: connection.id, from: link.from, to: link.to).bytes)
            if let form = connection.knownForm { channel.send(WireReport.speaks(id: connection.id, form).bytes) }
            if connection.isCut { channel.send(WireReport.closed(id: connection.id).bytes) }
        }
        for calls in kept.values {
            calls.answer(false)
            guard let copy = try? calls.calls.descriptor.duplicate() else { continue }
            channel.send(WireReport.calls(node: calls.node, pid: calls.pid).bytes, owning: [copy.take()])
        }
        if !looping.isEmpty { channel.send(WireReport.loop(senders: Array(looping)).bytes) }
        channel.send(WireReport.complete.bytes)
        if !recorder.isEmpty { recorded() }
    }

    private func daemonIsGone() {
        daemon = nil
        for calls in kept.values { calls.answer(true) }
        exitIfUseless()
    }

    private func exitIfUseless() {
        if daemon == nil, kept.isEmpty { loop.stop() }
    }

    private func received(_ message: [UInt8], _ descriptors: inout ReceivedDescriptors) {
        do {
            switch try WireOrder(parsing: message) {
            case .keepCalls(let node, let pid, let ports):
                guard let descriptor = descriptors.take() else {
                    Self.log("cannot keep the calls of \(node): too many open files; raise `ulimit -n`")
                    return
                }
                kept[pid] = try KeptCalls(node, pid, ports, InterceptedCalls(descriptor), self)
            case .answering(let pid, let call): kept[pid]?.willBeAnswered(call)
            case .relay(let id, let from, let to):
                guard let dialler = descriptors.take(), let accepter = descriptors.take() else {
                    report(.closed(id: id))
                    Self.log("closed a connection from \(from) to \(to): too many open files; raise `ulimit -n`")
                    return
                }
                try relay(id, from, to, dialler, accepter)
            case .faults(let faults): apply(faults)
            case .sync(let request):
                recorder.take(now: loop.now, all: true) { report(.messages(Array($0))) }
                report(.synced(request: request))
            case .end: loop.stop()
            }
        } catch {
            Self.log("cannot follow an order of the daemon: \(error)")
        }
    }

    /// The last process that the calls came from has exited.
    private func ended(_ calls: KeptCalls) {
        if kept[calls.pid] === calls { kept[calls.pid] = nil }
        exitIfUseless()
    }

    private func isCutFromAny(_ node: String) -> Bool {
        !faults.isEmpty && kept.values.contains { faults.isCut(node, $0.node) }
    }

    /// Whether a fault has cut the link from a node to the node at the address.
    private func isCut(from node: String, to address: SocketAddress) -> Bool {
        guard !faults.isEmpty, let port = address.port, address.isOfThisMachine else { return false }
        return kept.values.contains { $0.ports.contains(Int(port)) && faults.isCut(node, $0.node) }
    }

    // MARK: Connections

    private func relay(
        _ id: Int,
        _ from: String,
        _ to: String,
        _ dialler: consuming FileDescriptor,
        _ accepter: consuming FileDescriptor
    ) throws(SystemCallError) {
        let (forth, back) = (link(from: from, to: to), link(from: to, to: from))
        do {
            let connection = try RelayedConnection(id, self, dialler: dialler, accepter: accepter, forth, back)
            connections[id] = connection
            // The fault may have been set while the connection was on its way here.
            if faults.isCut(from, to) { connection.cut() }
        } catch {
            report(.closed(id: id))
            throw error
        }
    }

    private func link(from: String, to: String) -> LinkDirection {
        if let known = links[from]?[to] { return known }
        let link = LinkDirection(from: from, to: to)
        link.apply(faults.impairment(from: from, to: to), seed: faults.seed)
        links[from, default: [:]][to] = link
        return link
    }

    /// A program has reached the next stage of repeating transactions.
    func repeats(_ connection: RelayedConnection) {
        repeating[connection.id] = connection
        findLoop()
    }

    /// Slows down a circle at once, before its nodes are flooded, and reports it when it has proved endless.
    private func findLoop() {
        let suspects = LinkDirection.sendersInLoop(repeating.values.flatMap { $0.directions(at: .burst) })
        for connection in repeating.values { connection.slowDown(suspects) }
        let senders = LinkDirection.sendersInLoop(repeating.values.flatMap { $0.directions(at: .endless) })
        if senders != looping { report(.loop(senders: Array(senders))) }
        looping = senders
        guard !looping.isEmpty, loopCheck == nil else { return }
        // No message tells that a loop has ended.
        loopCheck = loop.schedule(after: RelayLimits.loopCheckInterval) { [unowned self] in
            loopCheck = nil
            for connection in repeating.values { connection.forgetRepetitions() }
            findLoop()
        }
    }

    func closed(_ connection: RelayedConnection) {
        if repeating.removeValue(forKey: connection.id) != nil { findLoop() }
        guard connections.removeValue(forKey: connection.id) != nil, !connection.isCut else { return }
        report(.closed(id: connection.id))
    }

    private func apply(_ faults: Faults) {
        self.faults = faults
        for link in links.values.flatMap(\.values) {
            link.apply(faults.impairment(from: link.from, to: link.to), seed: faults.seed)
        }
        for connection in Array(connections.values) {
            if faults.isCut(connection.forth.from, connection.forth.to) {
                connection.cut()
            } else {
                connection.reconsider()
            }
        }
    }

    // MARK: Reports

    /// Writes a line to standard error, which is the daemon's log.
    private static func log(_ message: String) {
        try? StandardStream.standardError.write(Array("\(Timestamp.now()) wire: \(message)\n".utf8))
    }

    func report(_ report: WireReport) {
        daemon?.send(report.bytes)
    }

    /// Reports recorded messages soon.
    func recorded() {
        guard reportTimer == nil else { return }
        reportTimer = loop.schedule(after: RelayLimits.reportPause) { [unowned self] in
            reportTimer = nil
            reportMessages()
        }
    }

    private func reportMessages() {
        // While the daemon is slow or gone, the recorder counts what does not fit.
        guard let daemon else { return }
        if daemon.waitingBytes < RelayLimits.unreadBytes {
            recorder.take(now: loop.now) { report(.messages(Array($0))) }
        }
        if !recorder.isEmpty { recorded() }
    }
}
