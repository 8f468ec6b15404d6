import ClusterFiles
import ControlAPI
import EventLoop
import Posix
import WireCalls

/// Carries out the dials that cross a NAT or a firewall.
///
/// A table drops an unsolicited SYN silently (RFC 5382, section 4.3), so the dial stays pending. It succeeds if the target
/// dials back between the same two ports (RFC 5128, section 3.4), or if a repeated SYN finds a hole and a listener.
final class GuardedDials {
    /// A program's socket that waits for an answer to its SYN. Without this object, the kernel refuses its next SYN.
    private final class Pending {
        var dial: Dial
        let socket: Blackhole.Attempt

        init(_ dial: Dial, _ socket: Blackhole.Attempt) {
            self.dial = dial
            self.socket = socket
        }
    }

    /// How often a pending dial tries again. The kernel repeats its SYN after a second, and then learns of a refusal.
    private static let retryInterval: Duration = .milliseconds(500)
    /// How many dials may be pending, with three descriptors each. Further ones hang until they time out.
    private static let maxPending = min(4_096, CurrentProcess.maxDescriptors / 8)

    private unowned let connector: Connector
    private let loop: EventLoop
    private let book: SocketBook
    let tables: Gateways
    /// By the inode of the program's socket.
    private var pending: [UInt64: Pending] = [:]

    init(_ connector: Connector) {
        self.connector = connector
        loop = connector.loop
        book = connector.book
        tables = Gateways(forConnections: book)
    }

    /// - Parameter answer: called once with the result of the program's call; nil if the kernel has to finish it.
    func connect(
        _ socket: borrowing FileDescriptor,
        _ dial: Dial,
        answer: (InterceptedCall.Result?) -> Void
    ) throws(SystemCallError) {
        var dial = dial
        do throws(DropReason) {
            try tables.cross(&dial, now: loop.now)
        } catch {
            report(dial, droppedFor: error)
            if error == .innerAddress {
                return try connector.redirection.hang(socket, insteadOf: dial.dialled, answer: answer)
            }
            return try keepPending(socket, dial, answer: answer)
        }
        // The peer's dial has reached a listener on this port first, and two ports can have only one connection.
        if let crossing = dial.crossing,
            book.crossings.values.contains(where: crossing.opposes)
                || connector.handshakes.crossings.contains(where: crossing.opposes)
        {
            return answer(.addressNotAvailable)
        }
        if let target = try completeOpposite(of: dial) {
            return try connector.relay(socket, to: target, dial, answer: answer)
        }
        guard dial.from != dial.to, book.isGuarded(dial.from), book.isGuarded(dial.to) else {
            return try connector.relayOrHold(socket, dial, answer: answer)
        }
        // In the world, the SYNs of two peers cross on their way. Here the first would be refused before the second is
        // sent, so only the second attempt counts as a refusal.
        guard let target = try? Connector.reachTarget(of: dial, for: socket) else {
            return try keepPending(socket, dial, answer: answer)
        }
        try connector.relay(socket, to: target, dial, answer: answer)
    }

    /// Shows the first SYN of a dial among the messages, as lost.
    private func report(_ dial: Dial, droppedFor reason: DropReason) {
        let header = MessageBatch.Header(
            microseconds: Timestamp.microsecondsNow(),
            bytes: 0,
            isLost: true,
            marks: .init(reason)
        )
        var batch = MessageBatch()
        Array("SYN".utf8).withUnsafeBytes { type in
            Array("dial to \(dial.dialled.unmapped)".utf8).withUnsafeBytes {
                batch.append(header, from: dial.from.text, to: dial.to.text, type: type, text: $0)
            }
        }
        connector.report(.messages(batch.bytes))
    }

    // MARK: Pending dials

    private func keepPending(
        _ socket: borrowing FileDescriptor,
        _ dial: Dial,
        answer: (InterceptedCall.Result?) -> Void
    ) throws(SystemCallError) {
        guard pending.count < Self.maxPending else {
            let text =
                "\(Self.maxPending) dials have waited at NATs and firewalls at once; further ones could punch no hole"
            book.remark(text, on: [dial.from], limitsFaults: false)
            return try connector.redirection.hang(socket, insteadOf: dial.dialled, answer: answer)
        }
        let hanging = try Blackhole.Attempt(socket, dial, at: try Blackhole(insteadOf: dial.dialled), book)
        answer(hanging.result)
        awaitRetry(of: Pending(dial, hanging))
    }

    private func awaitRetry(of attempt: Pending) {
        pending[attempt.socket.inode] = attempt
        loop.schedule(after: Self.retryInterval) { [weak self, weak attempt] in
            guard let self, let attempt else { return }
            pending[attempt.socket.inode] = nil
            DaemonLog.noting { try retry(attempt) }
        }
    }

    private func retry(_ attempt: Pending) throws(SystemCallError) {
        guard try attempt.socket.isWaiting() else { return }
        let (from, to) = (attempt.dial.from, attempt.dial.to)
        guard !connector.endpoints.faults.isCut(from, to), (try? tables.cross(&attempt.dial, now: loop.now)) != nil
        else {
            return awaitRetry(of: attempt)
        }
        let dial = attempt.dial
        do throws(SystemCallError) {
            var target = try completeOpposite(of: dial)
            if target == nil { target = try dial.ifEstablished(try dial.beginConnecting(to: dial.target)) }
            guard let target else { return awaitRetry(of: attempt) }
            connector.relay(try attempt.socket.complete(), target, dial)
        } catch let error where error.isConnectionRefused {
            // The attempt is no longer pending, so the program gets the refusal, too.
        }
    }

    /// Completes the target's own dial between the same two ports, and returns this process's end; nil if none is pending.
    private func completeOpposite(of dial: Dial) throws(SystemCallError) -> FileDescriptor? {
        guard let crossing = dial.crossing else { return nil }
        for attempt in pending.values where attempt.dial.crossing?.opposes(crossing) == true {
            pending[attempt.socket.inode] = nil
            if try attempt.socket.isWaiting() { return try attempt.socket.complete() }
        }
        return nil
    }

    // MARK: Open connections

    func opened(_ id: Int, _ crossing: Crossing) {
        tables.connected(crossing, now: loop.now)
        book.record(.crossed(connection: id, crossing))
    }

    func closed(_ id: Int) {
        guard let crossing = book.crossings[id] else { return }
        tables.disconnected(crossing, now: loop.now)
        book.record(.crossed(connection: id, nil))
    }
}
