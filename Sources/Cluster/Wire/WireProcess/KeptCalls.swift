import EventLoop
import Posix

/// A duplicate of the descriptor at which a node's intercepted calls arrive.
///
/// If the daemon had the only one, each `connect` and `listen` of the node would fail once the daemon is killed.
final class KeptCalls: EventSource {
    let node: String
    let pid: Int
    let ports: [Int]
    let calls: InterceptedCalls
    /// The last call that is known to have been received. The kernel numbers the calls in sequence.
    var latest: UInt64?
    private var isAnswering = false
    private unowned let wire: WireProcess

    init(_ node: String, _ pid: Int, _ ports: [Int], _ calls: consuming InterceptedCalls, _ wire: WireProcess) {
        self.node = node
        self.pid = pid
        self.ports = ports
        self.calls = calls
        self.wire = wire
    }

    /// Lets all calls proceed from now on, or leaves them to a daemon again.
    func answer(_ isAnswering: Bool) {
        if let latest {
            // The last daemon may have been killed between receiving one of these and answering it. The kernel
            // ignores the answers to all others. Nobody knows where that call leads, so a node that a fault has
            // parted from any other is refused.
            let isCut = wire.isCutFromAny(node)
            for call in (0...RelayLimits.unannouncedCalls).map({ latest &+ $0 }) {
                if isCut { calls.end(call, .refused) } else { calls.proceed(call) }
            }
        }
        self.isAnswering = isAnswering
        try? wire.loop.modify(self, interest: isAnswering ? .readable : [])
    }

    override func ready(_ readiness: Readiness) {
        if readiness.contains(.readable) {
            // A daemon that has connected in this turn may have taken the call, and waiting for another would block.
            guard isAnswering, let call = try? calls.next() else { return }
            latest = call.id
            if call.isRingSetup { return calls.end(call.id, .unsupported) }
            // Without the right to read the address, no fault can be applied.
            let address = call.isListen ? nil : try? calls.address(of: call)
            if let address, wire.isCut(from: node, to: address) {
                calls.end(call.id, .refused)
            } else {
                calls.proceed(call.id)
            }
        } else {
            wire.loop.deregister(self)
            wire.ended(self)
        }
    }
}
