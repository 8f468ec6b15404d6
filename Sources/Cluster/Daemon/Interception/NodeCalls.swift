import EventLoop
import Posix
import WireModel

/// Receives and answers the intercepted calls of one node's processes: `connect`, `listen`, `io_uring_setup` and, with
/// `wire: all`, `fsync`.
final class NodeCalls: EventSource {
    let node: String
    let pid: Int32
    private let calls: InterceptedCalls
    private unowned let cluster: Cluster
    /// The last call that was received, and the last one that the wire process was told of.
    private var latest: UInt64?
    private var announced: UInt64?

    init(
        of node: String,
        pid: Int32,
        _ calls: consuming InterceptedCalls,
        _ cluster: Cluster
    ) throws(SystemCallError) {
        self.node = node
        self.pid = pid
        self.calls = calls
        self.cluster = cluster
        super.init()
        try cluster.loop.register(self.calls.descriptor.rawValue, source: self, interest: .readable)
    }

    /// Ends those of the connections that the node's processes hold, and returns how many there were.
    ///
    /// - Parameter sockets: the inodes of the sockets.
    @discardableResult
    func endConnections(_ sockets: Set<UInt64>) -> Int {
        ProcessTree.members(under: pid).reduce(0) { $0 + TCPSocket.end(sockets, heldBy: $1) }
    }

    // MARK: Answering

    override func ready(_ readiness: Readiness) {
        guard readiness.contains(.readable) else { return cluster.interception.nodes.remove(self) }
        do throws(SystemCallError) {
            guard let call = try calls.next() else { return }
            announceIfDue(call.id)
            if call.isListen {
                answerListen(call)
            } else if call.isRingSetup {
                refuseRingSetup(call)
            } else if call.isSync, let disk = cluster.node(node)?.disk {
                disk.hold { [weak self] in self?.calls.proceed(call.id) }
            } else {
                answerConnect(call)
            }
        } catch {
            DaemonLog.write("cannot receive a call of \(node): \(error)")
            cluster.interception.nodes.remove(self)
        }
    }

    /// Lets the call proceed. The connections that wait for the node can now be made, and the node may be ready.
    private func answerListen(_ call: InterceptedCall) {
        calls.proceed(call.id)
        cluster.interception.connector.retryHeldConnections(to: node)
        cluster.observer?[node]?.probe?.retrySoon()
    }

    /// Refuses io_uring, and notes the refusal, which may explain the exit of the process.
    private func refuseRingSetup(_ call: InterceptedCall) {
        // Some releases of Node ask at every start, and do without.
        let isNodeJS = call.executable.map { ["node", "nodejs"].contains(File.split($0).name) } ?? false
        if !isNodeJS { cluster.node(node)?.wasRefusedRing = true }
        calls.end(call.id, .unsupported)
    }

    private func answerConnect(_ call: InterceptedCall) {
        let connector = cluster.interception.connector
        do throws(SystemCallError) {
            guard let address = try calls.address(of: call), let target = connector.target(at: address, of: node),
                let socket = try calls.socket(of: call)
            else { return calls.proceed(call.id) }
            try connector.connect(socket, from: node, to: target, at: address) { result in
                if let result { calls.end(call.id, result) } else { calls.proceed(call.id) }
            }
        } catch {
            // The program has closed the socket or exited, or the daemon may not inspect it.
            calls.proceed(call.id)
            if error.isPermissionDenied || error.isOutOfDescriptors {
                cluster.interception.nodes.markUnobserved(node, because: error)
            }
        }
    }

    // MARK: Surviving the daemon

    /// Gives the wire process a duplicate of the descriptor, so that it can answer the calls while no daemon runs.
    func shareWithWire() {
        DaemonLog.noting { () throws(SystemCallError) in
            let copy = try calls.descriptor.duplicate()
            let ports = cluster.node(node)?.settings.listeningPorts ?? []
            cluster.wire.process.send(.keepCalls(node: node, pid: Int(pid), ports: ports), owning: [copy.take()])
            announceLatest()
        }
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
        // The wire process answers no call before the announced one, so none may still wait for the slow disk.
        cluster.node(node)?.disk.releaseAll()
        announced = latest
        cluster.wire.process.send(.answering(pid: Int(pid), call: latest))
    }
}
