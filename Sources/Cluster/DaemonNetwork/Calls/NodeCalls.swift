import ClusterConfig
import ClusterFiles
import ControlAPI
import EventLoop
import Posix
import Supervision
import WireCalls
import WireModel

/// Receives the intercepted calls of one node's processes, and has ``SocketCalls`` answer those about sockets.
///
/// From the node's first datagram on, the wire process receives the calls, and passes on those that need the daemon.
final class NodeCalls: EventSource {
    /// How many calls the wire process may have received after the last announcement that has arrived here. In a flood of
    /// datagrams, announcements queue behind the reports of messages.
    private static let unannouncedCalls: UInt64 = 8_192

    let node: NodeName
    let pid: Int32
    let signalGuard: SignalGuard
    private let sockets: SocketCalls
    private unowned let all: InterceptedNodes
    private var endpoint: Endpoint? { all.endpoints[node] }
    private var wire: WireHandle { all.wire.process }
    /// The last call that is known to have been received, and the last one that the wire process was told of.
    var latest: UInt64?
    private var announced: UInt64?
    private var isWithWire = false
    /// The calls that wait for the slow disk, or in a trap.
    private var heldSyncs: Set<UInt64> = []

    init(
        of node: NodeName,
        pid: Int32,
        _ calls: consuming InterceptedCalls,
        _ signalGuard: SignalGuard,
        among all: InterceptedNodes
    ) throws(SystemCallError) {
        self.node = node
        self.pid = pid
        sockets = SocketCalls(calls, on: node, all.book)
        self.signalGuard = signalGuard
        self.all = all
        super.init()
        signalGuard.unguarded = { [unowned all] in all.interrupted.add($0, of: node, because: $1) }
        // A job's traffic is that of a command: it makes no links, and meets no faults.
        if endpoint?.settings.isJob != true { sockets.traffic = self }
        try all.loop.register(sockets.calls.descriptor.rawValue, source: self, interest: .readable)
    }

    var hasProcesses: Bool { !sockets.calls.descriptor.isHungUp }

    /// Ends the given connections that belong to the node's processes, and returns their number.
    ///
    /// - Parameter sockets: the inodes of the sockets.
    @discardableResult
    func endConnections(_ sockets: Set<UInt64>) -> Int {
        ProcessTree.members(under: pid).reduce(0) { $0 + TCPSocket.end(sockets, heldBy: $1) }
    }

    /// Lets the writes of the node's processes block as early as on a slow line, or as late as on the loopback.
    func resizeSendBuffers() {
        for member in ProcessTree.members(under: pid) { TCPSocket.limitUnsentBytes(sendsSlowly, heldBy: member) }
    }

    // MARK: Answering

    override func ready(_ readiness: Readiness) {
        guard readiness.contains(.readable) else { return all.remove(self) }
        // The wire process may have taken the call, and waiting for another would block.
        if isWithWire { return }
        do throws(SystemCallError) {
            let first = latest == nil ? all.firstCall : nil
            first?.expect(from: pid)
            guard let call = try sockets.calls.next(notingIn: first) else { return }
            if let latest, call.id != latest &+ 1 { all.interrupted.missedCall(of: node, before: call.executable) }
            announceIfDue(call.id)
            answer(call)
        } catch {
            DaemonLog.write("cannot receive a call of \(node): \(error)")
            all.remove(self)
        }
    }

    func answer(_ call: InterceptedCall) {
        switch call.kind {
        case .write: return passToDisk(call)
        case .sync, .file:
            if call.kind == .file { sockets.noticeWrite(call) }
            return isTrapped(call) ? () : passToDisk(call)
        // A file may have got a watched descriptor.
        case .send, .renumber:
            if failIfDiskDoes(call) { return }
            if all.addedCalls.contains(.write) { tellCache(of: call) }
        case .ringSetup: if call.mayNeedRing { endpoint?.wasRefusedRing = true }
        case .signals, .allSignals: signalGuard.notice(call)
        default: break
        }
        do {
            try sockets.answer(call)
        } catch {
            // The program has closed the socket or exited, or the daemon may not inspect it.
            sockets.answerBlindly(call, after: error)
            if error.isPermissionDenied || error.isOutOfDescriptors {
                all.markUnobserved(node, because: error)
            }
        }
    }

    // MARK: The disk

    /// Suspends the call if a trap matches it, and returns whether one does.
    private func isTrapped(_ call: InterceptedCall) -> Bool {
        guard all.addedCalls.contains(.file), let named = FileCall(call, of: node, in: all.layout),
            let caller = call.caller,
            let trap = all.traps.files.trap(for: named, of: node)
        else { return false }
        heldSyncs.insert(call.id)
        announce(heldSync: call.id)
        all.traps.files.hold(TrappedCall(call, by: caller, of: self), in: trap, all.loop) { [traps = all.traps, node] in
            traps.sprung(trap.id, from: node, to: node, type: "", summary: named.file, newFile: named.newFile)
        }
        return true
    }

    func isWaiting(_ call: InterceptedCall) -> Bool { sockets.calls.isWaiting(call) }

    /// Lets a call go on that a trap has held.
    func resume(_ call: InterceptedCall) {
        heldSyncs.remove(call.id)
        passToDisk(call)
    }

    private func passToDisk(_ call: InterceptedCall) {
        if failIfDiskDoes(call) { return }
        if call.kind == .sync, let disk = endpoint?.disk, disk.isSlow { hold(call, on: disk) } else { proceed(call) }
    }

    /// Ends a call that needs the failing disk, and returns whether it has.
    private func failIfDiskDoes(_ call: InterceptedCall) -> Bool {
        guard let disk = endpoint?.disk, disk.isFailing, let error = call.diskError(in: all.layout),
            sockets.calls.isWaiting(call)
        else { return false }
        disk.failedCount += 1
        sockets.calls.end(call.id, error)
        return true
    }

    /// Lets a call on files proceed. A sync counts from here on, and not while it waits for a slow disk.
    private func proceed(_ call: InterceptedCall) {
        tellCache(of: call)
        sockets.calls.proceed(call.id)
    }

    private func tellCache(of call: InterceptedCall) {
        guard let cache = all.pageCache, call.kind == .sync || call.kind == .file || cache.hasSynchronousFiles,
            sockets.calls.isWaiting(call)
        else { return }
        cache.notice(call, of: node)
    }

    private func hold(_ sync: InterceptedCall, on disk: NodeDisk) {
        let id = sync.id
        heldSyncs.insert(id)
        announce(heldSync: id)
        disk.hold(sync.thread) { [weak self] in
            self?.heldSyncs.remove(id)
            self?.proceed(sync)
        }
    }

    /// Tells the wire process of a delayed sync, so that it can release the call if the daemon is killed.
    private func announce(heldSync id: UInt64) {
        wire.send(.holding(pid: Int(pid), call: id))
    }

    // MARK: Sharing the calls with the wire process

    /// Gives the wire process a duplicate of the descriptor, so that it can answer the calls while no daemon runs.
    func shareWithWire() {
        DaemonLog.noting {
            let copy = try sockets.calls.descriptor.duplicate()
            let firstCall = try all.firstCall?.descriptor.duplicate().take()
            wire.send(.keepCalls(node: node, pid: Int(pid)), owning: [copy.take(), firstCall].compactMap(\.self))
            for id in heldSyncs { announce(heldSync: id) }
            announceLatest()
        }
    }

    private func leaveToWire() {
        // The wire process would pass every write on to the daemon, but miss those to files with a watched descriptor.
        if all.addedCalls.contains(.write) { return }
        if isWithWire { return }
        isWithWire = true
        // Even without an interest, epoll reports the exit of the last process. This cannot fail for a registered one.
        try? all.loop.modify(self, interest: [])
        wire.send(.receiveCalls(pid: Int(pid)))
    }

    /// Receives the calls again, because the wire process cannot, and ends those that it has left open.
    func takeBackFromWire() {
        guard isWithWire else { return }
        isWithWire = false
        all.pageCache?.loseTrack(of: node, because: "the wire process has exited with some of its calls")
        try? all.loop.modify(self, interest: .readable)
        let isCut = all.endpoints.all.contains { all.endpoints.faults.isCut(node, $0.name) }
        guard let latest else { return }
        sockets.endLostCalls(from: latest, count: Self.unannouncedCalls, except: heldSyncs, isCut: isCut)
    }

    /// Announces a call to the wire process before answering it, so that the calling program does not hang if the daemon
    /// is killed now. The kernel numbers the calls in sequence, so announcing a few of them is enough.
    private func announceIfDue(_ call: UInt64) {
        latest = call
        if let announced, call &- announced < WireOrder.callsPerAnnouncement { return }
        announceLatest()
    }

    private func announceLatest() {
        guard let latest else { return }
        announced = latest
        wire.send(.answering(pid: Int(pid), call: latest))
    }
}

extension NodeCalls: NodeTraffic {
    var sendsSlowly: Bool {
        all.endpoints.slowedSenders.contains(node) || all.book.places.values.contains(where: \.delaysMessages)
    }

    func connect(
        _ socket: borrowing FileDescriptor,
        _ dial: Dial,
        answer: (InterceptedCall.Result?) -> Void
    ) throws(SystemCallError) {
        guard all.wire.isActive else { return answer(dial.connectDirectly(socket)) }
        try all.connector.connect(socket, dial, answer: answer)
    }

    /// The daemon must not overtake datagrams that the wire process delays. It delays none without faults, traps or a network.
    func isClear(_ route: DatagramRoute) -> Bool {
        all.endpoints.faults.isEmpty && all.traps.isEmpty
            && all.book.places[route.from]?.delaysMessages != true && all.book.places[route.to]?.delaysMessages != true
    }

    func carry(_ payload: UnsafeRawBufferPointer, _ route: DatagramRoute) -> Bool {
        guard all.wire.sharesBook else {
            let to = route.to
            guard all.endpoints.faults.isCut(node, to) else { return true }
            all.connector.contacts.cut(from: node, to: to)
            return false
        }
        wire.send(.datagram(route: route.encoded, Array(payload)))
        leaveToWire()
        return false
    }

    /// The connections that wait for the node can now be made, and the node may be ready.
    func opened(_ asked: SocketAddress, _ transport: IPProtocol, error: SystemCallError?) {
        endpoint?.refusedPort = error.map { RefusedPort(asked: asked, transport: transport, error: $0) }
        guard error == nil else { return }
        all.connector.retryHeldConnections(to: node)
        all.report(.listening(node: node))
    }
}
