import EventLoop
import Posix
import Supervision
import WireCalls

/// A connection whose target cannot accept it yet: the program that dialled is connected to this process, and waits for
/// the first answer.
///
/// All nodes start at the same time, and some programs dial their known peers only once. Without holding, they would find
/// nobody.
final class HeldConnection: EventSource {
    /// How long a program waits for a target that does not listen.
    static let timeout: Duration = .seconds(10)
    /// The first pause after the target has called `listen`, which the kernel is just carrying out.
    private static let firstPause: Duration = .microseconds(50)
    private static let maxPause: Duration = .milliseconds(20)

    let to: NodeName
    private let call: Dial
    /// This process's end of the connection to the program that has dialled.
    private var program: FileDescriptor?
    /// Where the program has dialled, then the other loopback. A program that dials `localhost` would try both, but holding
    /// its first attempt has taken that chance away.
    private let addresses: [SocketAddress]
    private var untried: ArraySlice<SocketAddress> = []
    private let loop: EventLoop
    /// Called once, with both ends of the connection, or with none if the target could not be reached.
    private let done: (HeldConnection, consuming ConnectionEnds?) -> Void
    /// The socket on its way to the target.
    private var attempt: FileDescriptor?
    private var pause = HeldConnection.firstPause
    private lazy var retry = DeadlineTimer(loop) { [weak self] in self?.dial() }
    private lazy var expiry = DeadlineTimer(loop) { [weak self] in self?.cancel() }
    private var isOver = false

    /// The two sockets of a connection that this process stands in the middle of.
    struct ConnectionEnds: ~Copyable {
        let dialler: FileDescriptor
        let accepter: FileDescriptor
    }

    init(
        _ program: consuming FileDescriptor,
        _ call: Dial,
        loop: EventLoop,
        done: @escaping (HeldConnection, consuming ConnectionEnds?) -> Void
    ) {
        // The program gets a reset, not an empty reply, if the target never listens. Setting the option cannot fail.
        try? program.resetWhenClosed()
        self.program = consume program
        self.call = call
        to = call.to
        addresses = [call.target] + call.target.otherLoopbacks
        self.loop = loop
        self.done = done
        super.init()
        expiry.set(after: Self.timeout)
    }

    /// Dials the target now, and again in growing pauses. Call this when the target has called `listen`, which the kernel
    /// may still be carrying out, and when it is ready.
    func dialSoon() {
        pause = Self.firstPause
        dial()
    }

    private func tryAgain() {
        retry.set(after: pause)
        pause = min(pause * 2, Self.maxPause)
    }

    private func dial() {
        guard !isOver, attempt == nil else { return }
        if untried.isEmpty { untried = addresses[...] }
        let address = untried.removeFirst()
        do throws(SystemCallError) {
            let socket = try call.beginConnecting(to: address, from: try? program?.peerAddress().port)
            let number = socket.rawValue
            attempt = consume socket
            try loop.register(number, source: self, interest: .writable)
        } catch {
            refused()
        }
    }

    override func ready(_ readiness: Readiness) {
        loop.deregister(self)
        guard let socket = attempt.take() else { return }
        if socket.hasConnected { finish(socket) } else { refused() }
    }

    private func refused() {
        attempt = nil
        if !untried.isEmpty { return dial() }
        if pause < Self.maxPause { tryAgain() }
    }

    /// Stops dialling, and resets the connection to the program.
    func cancel() { finish(nil) }

    private func finish(_ socket: consuming FileDescriptor?) {
        guard !isOver else { return }
        isOver = true
        retry.cancel()
        expiry.cancel()
        loop.deregister(self)
        attempt = nil
        guard let program = program.take(), let socket else { return done(self, nil) }
        done(self, ConnectionEnds(dialler: program, accepter: socket))
    }
}

extension SocketAddress {
    /// The further addresses of `localhost`, if this is one of them.
    var otherLoopbacks: [SocketAddress] {
        let all = Self.loopbacks(port: port ?? 0)
        return all.contains { $0.mapped(like: self) == self } ? all.filter { $0.ipFamily != ipFamily } : []
    }
}
