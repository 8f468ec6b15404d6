import EventLoop
import Posix
import WireModel

/// The intercepted calls of a node's processes: each asks ``Wiring`` what to do with a connection.
final class NodeCalls: EventSource {
    let node: String
    let pid: Int32
    private let calls: InterceptedCalls
    private unowned let wiring: Wiring
    /// The last call that was received, and the last one that the wire process was told of.
    private var latest: UInt64?
    private var announced: UInt64?

    init(
        of node: String,
        pid: Int32,
        _ calls: consuming InterceptedCalls,
        _ wiring: Wiring
    ) throws(SystemCallError) {
        self.node = node
        self.pid = pid
        self.calls = calls
        self.wiring = wiring
        super.init()
        try wiring.loop.register(self.calls.descriptor.rawValue, source: self, interest: .readable)
    }

    /// Returns a duplicate of the descriptor for the wire process.
    func duplicate() throws(SystemCallError) -> FileDescriptor { try calls.descriptor.duplicate() }

    override func ready(_ readiness: Readiness) {
        guard readiness.contains(.readable) else { return wiring.ended(self) }
        do throws(SystemCallError) {
            guard let call = try calls.next() else { return }
            announce(call.id)
            if call.isListen {
                calls.proceed(call.id)
                wiring.listens(node)
            } else if call.isRingSetup {
                wiring.refusesRing(to: node, executable: call.executable)
                calls.end(call.id, .unsupported)
            } else if call.isSync, let disk = wiring.disk(of: node) {
                disk.hold { [weak self] in self?.calls.proceed(call.id) }
            } else {
                answer(call)
            }
        } catch {
            DaemonLog.write("cannot receive a call of \(node): \(error)")
            wiring.ended(self)
        }
    }

    /// Tells the wire process of a call that is about to be answered, so that its program does not hang if this process
    /// is killed now. The kernel numbers the calls in sequence, so a few of them are enough.
    private func announce(_ call: UInt64) {
        latest = call
        if let announced, call &- announced < WireOrder.callsPerAnnouncement { return }
        announceLatest()
    }

    /// Tells the wire process which call was received last.
    func announceLatest() {
        guard let latest else { return }
        // If this process is killed, the wire process answers no call before the announced one.
        wiring.disk(of: node)?.releaseAll()
        announced = latest
        wiring.willAnswer(latest, of: self)
    }

    private func answer(_ call: InterceptedCall) {
        do throws(SystemCallError) {
            guard let address = try calls.address(of: call), let target = wiring.target(of: address, from: node),
                let socket = try calls.socket(of: call)
            else { return calls.proceed(call.id) }
            try wiring.connect(socket, from: node, to: target, at: address) { [calls = self] result in
                calls.end(call.id, result)
            }
        } catch {
            // The program has closed the socket or exited, or this process may not look at it.
            calls.proceed(call.id)
            if error.isPermissionDenied || error.isOutOfDescriptors { wiring.cannotSee(node, error) }
        }
    }

    /// Ends a call; with nil the kernel carries it out.
    private func end(_ call: UInt64, _ result: InterceptedCall.Result?) {
        if let result { calls.end(call, result) } else { calls.proceed(call) }
    }
}
