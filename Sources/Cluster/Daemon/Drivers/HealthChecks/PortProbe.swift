import Basics
import EventLoop
import Posix

/// Checks the readiness of a program that does not report to the supervisor.
protocol Probe: AnyObject {
    /// The reason why the program is not ready; nil if there is none, or if it is unknown.
    var complaint: String? { get }

    /// Tries again soon, because the program has called `listen`.
    func retrySoon()

    func cancel()
}

/// Checks regularly whether a program serves its port, for programs that do not report to the supervisor.
///
/// The kernel completes connections for every program that listens, even if the program is still loading or hangs. So the
/// probe first looks from outside: a program that listens, waits for events and has accepted all connections is serving.
///
/// A program that keeps doing something else gets some time to load. After that it is serving whenever no connection waits
/// for it. The probe makes none of its own, because many servers log an error when a client connects and sends nothing,
/// and some end or spin.
///
/// Only a deadline that the user has set needs more: it also applies to a program that hangs without a client. There, and
/// on a kernel that does not show its listeners, the probe connects, and waits until the program has accepted. It sends
/// nothing and shuts down its writing half at once. Most programs then close the connection, which the probe sees as an
/// event; for the others it asks the kernel.
///
/// A program without a TCP listener is serving if it has the port for UDP. Nothing is sent to it there.
///
/// The first attempts follow each other quickly, and each pause is a quarter longer than the last, so that readiness is
/// noticed soon; afterwards there is one attempt per interval. A connection that is not accepted stays open, and no
/// further one is added to the program's queue.
final class PortProbe: EventSource, Probe {
    private static let firstPause: Duration = .milliseconds(10)
    /// The first pause once the program is known to listen.
    private static let firstPauseWhileListening: Duration = .milliseconds(1)
    /// How long a program that listens may be busy before the probe connects, or takes it for ready.
    private static let timeout: Duration = .milliseconds(500)

    /// What becomes of a connection of the probe.
    enum Contact {
        /// The connection waits for the program.
        case queued
        case accepted
    }

    /// Whether the probe may connect to a program that stays busy.
    var mayConnect = false
    /// Returns whether the program is known to be still loading, so that a connection would only wait for it.
    var isLoading: (_ busyFor: Duration) -> Bool = { _ in false }
    var reportContact: (Contact) -> Void = { _ in }
    /// Returns whether the program has the port for UDP.
    var takesDatagrams: () -> Bool = { false }

    private let addresses: [SocketAddress]
    private let loop: EventLoop
    private let interval: Duration
    private let isIdle: () -> Bool
    private let report: (_ isServing: Bool) -> Void
    private var pause = PortProbe.firstPause
    private var untried: ArraySlice<SocketAddress> = []
    private var socket: FileDescriptor?
    /// Where the socket connects to.
    private var address: SocketAddress
    /// Whether the connection is established; the program may not have accepted it yet.
    private var isConnected = false
    private lazy var timer = DeadlineTimer(loop) { [unowned self] in timeIsUp() }
    /// When the probe first saw that the program listens but is busy; nil if it is not.
    private var busySince: Instant?
    private var hasServed = false

    var complaint: String? { nil }

    /// - Parameters:
    ///   - addresses: where the port may be; not empty.
    ///   - isIdle: returns whether the program is known to wait for events.
    ///   - report: called with true when the program has accepted a connection or waits for one, and with false when
    ///     nothing listens. Not called while a connection waits to be accepted: the program may only be busy.
    init(
        addresses: [SocketAddress],
        interval: Duration,
        loop: EventLoop,
        isIdle: @escaping () -> Bool,
        report: @escaping (_ isServing: Bool) -> Void
    ) {
        self.addresses = addresses
        self.isIdle = isIdle
        address = addresses[0]
        self.interval = interval
        self.loop = loop
        self.report = report
        super.init()
        schedule()
    }

    /// Tries again at once and in short pauses, because the program has called `listen`.
    func retrySoon() {
        guard socket == nil else { return }
        pause = Self.firstPauseWhileListening
        schedule()
    }

    func cancel() {
        // If our connection has crashed the program, the daemon may see the exit before it sees the connection close.
        if isConnected, isAccepted { reportIfAccepted() }
        closeSocket()
        timer.cancel()
    }

    override func ready(_ readiness: Readiness) {
        if isConnected {
            // Only a program that has accepted the connection closes it or sends data; or the listener was closed.
            reportIfAccepted()
            finish(isServing: isListening)
        } else if hasConnected {
            awaitAcceptance()
        } else {
            closeSocket()
            tryNext()
        }
    }

    private func timeIsUp() {
        pause = min(pause * 5 / 4, interval)
        let hasHadItsTime = !mayConnect && (hasServed || busySince.map { !mayStayBusy(loop.now - $0) } == true)
        let isWaiting = socket == nil ? inspectListener(mayBeBusy: hasHadItsTime) : nil
        busySince = isWaiting == false ? busySince ?? loop.now : nil
        if isWaiting == true {
            finish(isServing: true)
        } else if let busySince, !mayConnect || mayStayBusy(loop.now - busySince) {
            schedule()
        } else if isWaiting == nil, socket == nil, AcceptQueue.isSupported {
            // A connection would be refused, or reach a program that has just begun to listen.
            finish(isServing: false)
        } else if !isConnected {
            // The attempt has timed out, because the program's queue is full.
            closeSocket()
            untried = addresses[...]
            tryNext()
        } else if isAccepted {
            reportIfAccepted()
            finish(isServing: isListening)
        } else {
            schedule()
        }
    }

    /// Many programs without connections send and sleep in turns, and so seem to be loading for ever.
    private func mayStayBusy(_ time: Duration) -> Bool { time < Self.timeout || isLoading(time) && !takesDatagrams() }

    // MARK: Connecting

    private func tryNext() {
        while let address = untried.popFirst() {
            do throws(SystemCallError) {
                let made = try StreamSocket.make(for: address)
                let progress = try made.connect(to: address)
                let number = made.rawValue
                socket = consume made
                self.address = address
                try loop.register(number, source: self, interest: .writable)
                if progress == .connected { awaitAcceptance() } else if !timer.isSet { schedule() }
                return
            } catch {
                closeSocket()
            }
        }
        finish(isServing: takesDatagrams())
    }

    private var hasConnected: Bool { socket?.hasConnected ?? true }

    // MARK: Being accepted

    /// Returns whether the program has accepted all connections and waits for events. Returns nil if nothing listens on the
    /// port, or if the kernel cannot tell.
    private func inspectListener(mayBeBusy: Bool) -> Bool? {
        for address in addresses {
            if let waiting = try? AcceptQueue.count(at: address) { return waiting == 0 && (mayBeBusy || isIdle()) }
        }
        return takesDatagrams() ? mayBeBusy || isIdle() : nil
    }

    /// Whether the program still listens where the probe has connected; true if the kernel cannot tell.
    private var isListening: Bool {
        do throws(SystemCallError) {
            return try AcceptQueue.count(at: address) != nil
        } catch {
            return true
        }
    }

    private func awaitAcceptance() {
        do throws(SystemCallError) {
            try socket?.shutdownWriting()
            try loop.modify(self, interest: .readable)
            isConnected = true
            reportContact(.queued)
            pause = Self.firstPauseWhileListening
            schedule()
        } catch {
            // The listener was closed at the same moment.
            closeSocket()
            tryNext()
        }
    }

    /// Whether the program has accepted the connection. If the kernel does not tell, a successful connection counts as
    /// accepted.
    private var isAccepted: Bool {
        do throws(SystemCallError) {
            guard let client = try socket?.localAddress() else { return true }
            return try !AcceptQueue.holds(connectionFrom: client, to: address)
        } catch {
            return true
        }
    }

    /// Call this when the connection has left the listener's queue. The program has accepted it, unless the connection
    /// was reset, which happens to the whole queue when a listener closes.
    private func reportIfAccepted() {
        if hasConnected { reportContact(.accepted) }
    }

    // MARK: The end of an attempt

    private func finish(isServing: Bool) {
        closeSocket()
        if isServing {
            pause = interval
            hasServed = true
        }
        schedule()
        report(isServing)
    }

    /// Schedules the next check, replacing the current one.
    private func schedule() { timer.set(after: pause) }

    private func closeSocket() {
        loop.deregister(self)
        socket = nil
        isConnected = false
    }
}
