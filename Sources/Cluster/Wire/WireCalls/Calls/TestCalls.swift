import Basics
import ClusterConfig
import ClusterFiles
import ControlAPI
import Posix

/// Shows a test the loopback of its copy, so that an address which a node gives to a client leads to the copy.
///
/// Unlike a hook, a test keeps the ports that it binds, and may reach every program but the user's own cluster. It also
/// outlives its copy: pytest has one filter for all its clusters. So both arrive as packets, at a name:
///
/// | packet | means |
/// |---|---|
/// | with a descriptor | answer the calls that arrive there |
/// | a ``TestedCopy`` | translate for this copy until the connection is closed; then only keep the test from its original |
///
/// Each copy is answered with a null byte, after the remarks that are due. So a client sends its copy again to get them all.
package final class TestCalls {
    package static var kinds: [InterceptedCall.Kind] { newGuard().kinds }
    /// The first byte of a packet with a remark that matters only if the test fails.
    package static let doubtMark: UInt8 = 1
    /// The name of a process that does nothing but answer the calls of a test.
    package static let processName = "test-calls"

    private final class Client {
        let service: LocalService
        var copy: TestedCopy?
        var sockets: SocketCalls?
        /// The ``GuardThread/shortenedWrites`` that the client knows of, or that came before it.
        var shortenedWrites = GuardThread.shortenedWrites
        /// The same for the ``GuardThread/fatalTraps``.
        var fatalTraps = GuardThread.fatalTraps
        var rawValue: Int32 { service.socket.rawValue }

        init(_ service: consuming LocalService) {
            self.service = service
        }
    }

    private let listener: LocalService
    private var calls: InterceptedCalls?
    /// The one whose copy the test has dialled last comes first.
    private var clients: [Client] = []
    /// The last client that has left beside a cluster of the user's. A test may leave a program running that still knows
    /// the addresses which the nodes have announced.
    private var former: Client?
    private let signalGuard = newGuard()
    private let releaseGuard: (_ thread: Int32, _ directory: String) -> String?
    /// Maps each program of the test that needs a ``SignalGuard`` but runs without one to the reason why it has none.
    /// A program is identified by the path of its executable; the key is nil if that path is unknown.
    private var unguarded: [String?: String] = [:]
    private var latestCall: UInt64?
    /// The first evidence that we have made a call of the test fail.
    private var doubt: String?

    /// - Parameters:
    ///   - name: that of the ``OutsideStarter`` for the same test.
    ///   - releaseGuard: asks the daemon in a directory to end its guard of a thread, and returns any error.
    package init(at name: String, releaseGuard: @escaping (Int32, String) -> String?) throws(SystemCallError) {
        listener = try LocalService(listeningAt: Self.service(at: name))
        self.releaseGuard = releaseGuard
        signalGuard.unguarded = { [unowned self] in unguarded[$0] = $1 }
    }

    private static func newGuard() -> SignalGuard {
        SignalGuard(
            .on,
            isInCopy: true,
            beside: [.socket, .duplicate, .renumber, .connect, .send, .peerAddress, .ringSetup]
        )
    }

    package var rawValue: Int32 { listener.socket.rawValue }

    // MARK: In other processes

    /// Has the calls of this process and its descendants answered at a name.
    package static func interceptThisProcess(at name: String) throws(SystemCallError) {
        let service = try LocalService(connectingTo: service(at: name))
        let calls = try InterceptedCalls(ofThisProcess: kinds)
        try service.send([0], with: [calls.descriptor.rawValue])
    }

    /// Has the calls that are answered at a name translated for a copy.
    ///
    /// - Returns: the connection. It gets a packet once the copy counts, and then one for each remark.
    package static func offer(_ copy: TestedCopy, at name: String) throws(SystemCallError) -> LocalService {
        let service = try LocalService(connectingTo: service(at: name))
        try service.send(copy.encoded.bytes())
        return service
    }

    /// The abstract name of the socket.
    package static func service(at name: String) -> String { name + "-calls" }

    // MARK: Answering

    /// Answers calls until a descriptor is readable; without one, until no test and no copy is left.
    package func serve(until end: Int32? = nil) throws(SystemCallError) {
        var hasBegun = false
        while end != nil || !hasBegun || calls != nil || !clients.isEmpty {
            let intercepted = calls?.descriptor.rawValue
            let watched = [end, rawValue, intercepted].compactMap(\.self) + clients.map(\.rawValue)
            let ready = try Readable.which(of: watched, until: .distantFuture)
            if GuardThread.strayInterruptions > 0 { note(doubt: SignalGuard.doubtOnTracing("the test")) }
            reportShortenedWrites()
            reportFatalTraps()
            // Packets come first, so that a call does not meet a copy that has gone.
            for client in clients where ready.contains(client.rawValue) { try read(from: client) }
            if let intercepted, ready.contains(intercepted) { try answerNextCall() }
            if ready.contains(rawValue), let service = try listener.accept() {
                clients.insert(Client(service), at: 0)
                hasBegun = true
            }
            if let end, ready.contains(end) { return }
        }
    }

    private func read(from client: Client) throws(SystemCallError) {
        guard let (packet, descriptor) = try client.service.receive() else {
            client.copy?.clientOf = nil
            client.sockets?.client = nil
            if client.copy?.mayReachOriginal == true { former = client }
            return clients.removeAll { $0 === client }
        }
        if let descriptor {
            calls = InterceptedCalls(FileDescriptor(owning: descriptor))
            return
        }
        // A copy that is not understood ends its connection, which tells its command.
        let isNew = client.copy == nil
        client.copy = try? TestedCopy(decodingText: packet)
        guard let copy = client.copy, (try? client.service.send([0])) != nil else {
            return clients.removeAll { $0 === client }
        }
        guard isNew else { return }
        signalGuard.policy = copy.signalGuard
        sendDoubt(to: client)
    }

    /// A test that has lost part of its output may pass all the same, so this is a remark and no doubt.
    private func reportShortenedWrites() {
        let count = GuardThread.shortenedWrites
        for client in clients where client.copy != nil && client.shortenedWrites < count {
            client.shortenedWrites = count
            // The command of the copy may have exited.
            try? client.service.send(Array(SignalGuard.doubtOnWrites.utf8))
        }
    }

    private func reportFatalTraps() {
        let count = GuardThread.fatalTraps
        for client in clients where client.copy != nil && client.fatalTraps < count {
            client.fatalTraps = count
            // The command of the copy may have exited.
            try? client.service.send(Array(SignalGuard.remarkOnTrap.utf8))
        }
    }

    /// Records a doubt if a signal has interrupted an unguarded program's system call before we received it. The kernel
    /// numbers the calls consecutively, so a missing number reveals such an interruption.
    private func noteGap(before call: InterceptedCall) {
        guard let latest = exchange(&latestCall, with: call.id), call.id != latest &+ 1, !unguarded.isEmpty,
            case let program = call.executable, let reason = unguarded[program]
        else { return }
        note(doubt: SignalGuard.doubt(about: program ?? "a program of the test", because: reason))
    }

    /// Has the copies' daemons end their guard of a node to which the test is about to attach a debugger.
    private func makeWay(for call: InterceptedCall) {
        guard case .tracing(let thread) = try? call.signalEffect() else { return }
        for client in clients where GuardThread.traces(thread) {
            guard let directory = client.copy?.directory, let error = releaseGuard(thread, directory) else { continue }
            try? client.service.send(Array("cannot end the signal guard for the test's debugger: \(error)".utf8))
        }
    }

    private func note(doubt new: @autoclosure () -> String) {
        guard doubt == nil else { return }
        doubt = new()
        for client in clients where client.copy != nil { sendDoubt(to: client) }
    }

    private func sendDoubt(to client: Client) {
        // The command of the copy may have exited.
        if let doubt { try? client.service.send([Self.doubtMark] + doubt.utf8) }
    }

    private func answerNextCall() throws(SystemCallError) {
        if calls?.descriptor.isHungUp == true { return calls = nil }
        guard let call = try calls?.next() else { return }
        noteGap(before: call)
        if call.kind == .signals || call.kind == .allSignals {
            signalGuard.notice(call)
            makeWay(for: call)
        }
        guard let client = client(for: call) ?? former, let copy = client.copy, let sockets = try sockets(of: client)
        else {
            calls?.proceed(call.id)
            return
        }
        if call.kind == .ringSetup { return answerRingSetup(call, beside: copy, sockets) }
        do {
            try sockets.answer(call)
        } catch {
            if error.isPermissionDenied, copy.clientOf != nil {
                let text =
                    "network faults do not affect \(call.executable ?? "a program"), "
                    + "because the supervisor is not allowed to inspect its system calls"
                sockets.book.remark(text, on: [])
            }
            // The call's address is unknown, so it fails only where it could lead to the user's cluster.
            guard [.connect, .send].contains(call.kind), copy.sharesPortsWithRunningCluster else {
                return sockets.calls.proceed(call.id)
            }
            if error.isPermissionDenied {
                let text =
                    "\(call.executable ?? "a program") is not allowed to open connections while your own cluster is "
                    + "running, because the supervisor cannot see which addresses it connects to; "
                    + "to allow the connections, add --direct"
                sockets.book.remark(text, on: [], limitsFaults: false)
            }
            sockets.calls.end(call.id, .failure(code: error.code))
        }
    }

    /// Refuses io_uring to the client, and while the user's cluster runs, because a ring dials without translation and faults.
    private func answerRingSetup(_ call: InterceptedCall, beside copy: TestedCopy, _ sockets: SocketCalls) {
        if copy.clientOf != nil {
            if call.mayNeedRing {
                sockets.book.remark(
                    "\(call.executable ?? "a program") is not allowed to use io_uring, "
                        + "because --client-faults does not work with io_uring",
                    on: []
                )
            }
            return sockets.calls.end(call.id, .unsupported)
        }
        guard copy.sharesPortsWithRunningCluster else { return sockets.calls.proceed(call.id) }
        if call.mayNeedRing {
            let text =
                "\(call.executable ?? "a program") is not allowed to use io_uring while your own cluster is running, "
                + "because the supervisor cannot see connections that are made through io_uring; "
                + "to allow io_uring, add --direct"
            sockets.book.remark(text, on: [], limitsFaults: false)
        }
        sockets.calls.end(call.id, .unsupported)
    }

    /// Returns the client whose copy a call is about. The copies of one cluster name the same ports, so a redirect counts
    /// for the copy that the test has last dialled at an actual address.
    private func client(for call: InterceptedCall) -> Client? {
        let offered = clients.filter { $0.copy != nil }
        guard offered.count > 1, call.kind == .connect, let address = try? call.address()?.asPeer else {
            return offered.first
        }
        guard let dialled = offered.first(where: { $0.copy?.has(actual: address) == true }) else {
            return offered.first { $0.copy?.translates(address) == true } ?? offered.first
        }
        clients = [dialled] + clients.filter { $0 !== dialled }
        return dialled
    }

    private func sockets(of client: Client) throws(SystemCallError) -> SocketCalls? {
        guard client.sockets == nil, let copy = client.copy, let descriptor = try calls?.descriptor.duplicate() else {
            return client.sockets
        }
        let book = SocketBook(copy.loopback, aliases: RecordedAliases(of: Layout(directory: copy.directory)))
        book.original = copy.originalAddresses
        book.visitedSeal = copy.seal
        book.changed = { [unowned client] change in
            // The command of a copy may have exited. The book limits the remarks, so they fit into the socket.
            if case .remark(let remark) = change { try? client.service.send(Array(remark.sentence.plain.utf8)) }
        }
        client.sockets = SocketCalls(InterceptedCalls(descriptor), on: nil, book)
        client.sockets?.client = copy.clientOf.map { ClientLink(toCopyIn: $0, book) }
        return client.sockets
    }
}
