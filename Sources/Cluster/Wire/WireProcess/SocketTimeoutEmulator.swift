import Basics
import EventLoop
import Posix
import WireModel

/// Makes keep-alive and TCP_USER_TIMEOUT of one program's socket follow the link instead of the loopback.
///
/// The program's kernel talks to the wire's socket, and so errs in two ways:
/// - On a dead link it still gets acknowledgements. Dropping its packets would cure that, but the backoff of its
///   retransmissions would then outlast the fault by up to two minutes. So the watch polls the socket's options, and drops
///   packets only once the ``WireModel/Outage`` has reached its deadline.
/// - On a slow link it sees a shut window until the wire has read a whole segment of 64 KiB, and blames the peer. So the
///   watch suspends TCP_USER_TIMEOUT while bytes wait for the link, and applies it to the real peer's window.
final class SocketTimeoutEmulator {
    private unowned let end: RelayEnd
    private unowned let wire: WireProcess
    private lazy var timer = DeadlineTimer(wire.loop) { [unowned self] in check() }
    private var outage: Outage?
    private var inode: UInt64?
    private var hasBacklog = false
    /// Whether the search for the program's socket has failed since the faults last changed.
    private var isUninspectable = false
    private var ignoresPackets = false

    init(_ end: RelayEnd, _ wire: WireProcess) {
        self.end = end
        self.wire = wire
    }

    func faultsChanged() {
        let deadDirections = end.deadDirections
        outage = deadDirections == 0 ? nil : outage ?? Outage(began: wire.loop.now)
        isUninspectable = false
        if deadDirections < 2 { ignorePackets(false) }
        if deadDirections == 2 { timer.set(after: .zero) } else { checkSoon() }
    }

    func programSent() { outage?.sent(now: wire.loop.now) }

    func checkSoon() {
        if !timer.isSet { timer.set(after: RelayLimits.timeoutCheckInterval) }
    }

    private func check() {
        // Ending the connection may release the end.
        let end = self.end
        defer { withExtendedLifetime(end) {} }
        // The connection may have turned out to be WebSocket, which loses messages instead of packets.
        if end.deadDirections == 0 { outage = nil }
        if outage != nil { end.releaseIfAbandoned() }
        guard end.isRegistered else { return }
        let hadBacklog = hasBacklog
        hasBacklog = end.link.isSlow && end.socket.unreadBytes > (hadBacklog ? 0 : RelayLimits.backlogBytes)
        guard outage != nil || hasBacklog || hadBacklog else { return }
        checkSoon()
        if hasBacklog { programSent() }
        guard let program = programSocket() else {
            // Without the options, only the program's own kernel can tell when to give up.
            return ignorePackets(
                isUninspectable && end.deadDirections == 2 && wire.programSockets.hasProcesses(end.link.from)
            )
        }
        ignorePackets(false)
        if inspect(program) { timeOut(program) }
    }

    /// Returns a duplicate of the program's socket; nil if it is closed, not yet accepted, or uninspectable.
    private func programSocket() -> FileDescriptor? {
        if let inode, let socket = wire.programSockets.duplicate(inode, of: end.link.from) { return socket }
        inode = nil
        do throws(SystemCallError) {
            guard let found = try end.socket.peerInode() else {
                isUninspectable = false
                return nil
            }
            if !isUninspectable, let socket = wire.programSockets.duplicate(found, of: end.link.from) {
                inode = found
                return socket
            }
            // The program may have closed the socket during the search.
            isUninspectable = try end.socket.peerInode() != nil
        } catch {
            isUninspectable = true
        }
        return nil
    }

    /// Suspends or restores the program's timeout, and returns whether the connection has timed out.
    private func inspect(_ program: borrowing FileDescriptor) -> Bool {
        let now = wire.loop.now
        let option = program.userTimeout
        let timeouts = SocketTimeouts(
            userOption: option,
            keepAlive: program.keepAlive.map(SocketTimeouts.KeepAlive.init)
        )
        if let wanted = timeouts.userOption(suspended: hasBacklog), wanted != option { program.setUserTimeout(wanted) }
        let idle = program.idleTimes
        outage?.inspected(
            timeouts,
            lastData: now + (.zero - idle.received),
            lastAcknowledgement: now + (.zero - idle.acknowledged),
            now: now
        )
        if let outage { return outage.deadline <= now }
        return timeouts.user.map { $0 <= end.peerStallTime } ?? false
    }

    private func timeOut(_ program: borrowing FileDescriptor) {
        // Skip a connection that the kernel has already ended. Writing to it would clear the socket's pending error
        // before the program has seen that error.
        if (try? program.peerAddress()) != nil {
            ignorePackets(true)
            program.provokeTimeout()
        }
        end.timedOut(silently: outage?.isRetransmitting == true)
    }

    private func ignorePackets(_ ignores: Bool) {
        guard end.isRegistered, ignores != ignoresPackets else { return }
        ignoresPackets = ignores
        end.socket.ignorePackets(ignores)
        // A reset may have been ignored, too. A probe makes the program's kernel repeat it.
        end.socket.probeEverySecond(!ignores)
    }
}
