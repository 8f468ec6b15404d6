import EventLoop
import Posix
import Supervision
import WireCalls
import WireModel

/// A duplicate of the descriptor at which a node's intercepted calls arrive.
///
/// If the daemon had the only one, each of these calls would fail once the daemon is killed. The wire process receives the
/// calls itself while no daemon runs, and from the node's first datagram on, so that datagrams never wait for the daemon.
final class KeptCalls: EventSource {
    /// The calls that a program makes for each datagram, or for each socket from which it sends.
    private static let ownKinds: [InterceptedCall.Kind] = [.send, .socket, .duplicate, .ownAddress, .hostName]
    /// How often the answered calls are removed from those that the daemon was given, or delays.
    private static let maxForwarded = 64

    let node: NodeName
    let pid: Int
    let sockets: SocketCalls
    /// The last call that is known to have been received. The kernel numbers the calls in sequence.
    var latest: UInt64?
    private var announced: UInt64?
    private var forwarded: [InterceptedCall] = []
    /// The syncs that the daemon delays, and some that it has let proceed since.
    private var heldSyncs: [UInt64] = []
    private var isReceiving = false
    private unowned let wire: WireProcess

    init(_ node: NodeName, _ pid: Int, _ calls: consuming InterceptedCalls, _ wire: WireProcess) {
        self.node = node
        self.pid = pid
        sockets = SocketCalls(calls, on: node, wire.book)
        self.wire = wire
        super.init()
        sockets.traffic = self
    }

    /// Begins or ends receiving the calls.
    func receive(_ isReceiving: Bool) {
        self.isReceiving = isReceiving
        announced = nil
        // Cannot fail for a registered descriptor.
        try? wire.loop.modify(self, interest: isReceiving ? .readable : [])
    }

    /// Remembers a sync that the daemon delays. It may wait for longer than ``latest`` reaches back.
    func noteHeldSync(_ id: UInt64) {
        if heldSyncs.count % Self.maxForwarded == Self.maxForwarded - 1 {
            heldSyncs.removeAll { !sockets.calls.isWaiting(id: $0) }
        }
        heldSyncs.append(id)
    }

    /// Answers the calls that a daemon had received, or had been given, when it was killed.
    func answerLostCalls() {
        for id in exchange(&heldSyncs, with: []) { sockets.calls.proceed(id) }
        for call in exchange(&forwarded, with: []) where sockets.calls.isWaiting(call) {
            answer(call, mayForward: false)
        }
        guard let latest else { return }
        sockets.endLostCalls(from: latest, count: RelayLimits.unannouncedCalls, isCut: wire.isCutFromAny(node))
    }

    override func ready(_ readiness: Readiness) {
        guard readiness.contains(.readable) else {
            wire.loop.deregister(self)
            return wire.ended(self)
        }
        // A daemon that has connected in this turn may have taken the call, and waiting for another would block.
        guard isReceiving, let call = try? sockets.calls.next() else { return }
        latest = call.id
        if announced.map({ call.id &- $0 >= WireOrder.callsPerAnnouncement }) ?? true {
            announced = call.id
            wire.report(.answering(pid: pid, call: call.id))
        }
        answer(call, mayForward: wire.hasDaemon)
        // The kernel wakes the program on this processor, and its datagram leaves only when it runs.
        if call.kind == .send { CurrentProcess.yieldProcessor() }
    }

    private func answer(_ call: InterceptedCall, mayForward: Bool) {
        if mayForward, !Self.ownKinds.contains(call.kind) { return forward(call) }
        if mayForward, !forwarded.isEmpty {
            // The answer may depend on a socket that the daemon has just bound, and entered in its book.
            forwarded.removeAll { !sockets.calls.isWaiting($0) }
            wire.readOrders()
        }
        do {
            try sockets.answer(call)
        } catch {
            // Where a process may inspect only its descendants, the daemon can do what this process cannot.
            if mayForward, error.isPermissionDenied { forward(call) } else { sockets.answerBlindly(call, after: error) }
        }
    }

    private func forward(_ call: InterceptedCall) {
        sockets.notice(call)
        if forwarded.count % Self.maxForwarded == Self.maxForwarded - 1 {
            forwarded.removeAll { !sockets.calls.isWaiting($0) }
        }
        forwarded.append(call)
        wire.report(.call(pid: pid, call.bytes))
    }
}

extension KeptCalls: NodeTraffic {
    /// Only a daemon relays connections.
    var sendsSlowly: Bool { false }

    /// Without a daemon, connections are not relayed. The next daemon closes them, so that the programs dial again.
    func connect(_ socket: borrowing FileDescriptor, _ dial: Dial, answer: (InterceptedCall.Result?) -> Void) {
        // Only a daemon can lead a connection through a NAT, or into a private node.
        if wire.book.isGuarded(dial.to) || wire.book.gateway(of: dial.from) != nil {
            return answer(dial.refuse(socket))
        }
        let to = dial.to
        guard wire.isCut(node, to) else { return answer(dial.connectDirectly(socket)) }
        wire.link(from: node, to: to).note(.cut)
        answer(dial.refuse(socket))
    }

    func isClear(_ route: DatagramRoute) -> Bool { wire.datagrams(from: route.from, to: route.to).isClear }

    func carry(_ payload: UnsafeRawBufferPointer, _ route: DatagramRoute) -> Bool {
        wire.carry(payload, route)
    }

    /// Only a daemon explains why a node fails.
    func opened(_ asked: SocketAddress, _ transport: IPProtocol, error: SystemCallError?) {}
}
