import ClusterConfig
import ClusterFiles
import ControlAPI
import EventLoop
import Posix
import Supervision
import WireCalls
import WireModel

/// Carries out an intercepted `connect` from one node to another, as ``ConnectRules`` decides: dials the target, redirects
/// the program's socket to the daemon, and gives both ends to the wire process.
final class Connector {
    let loop: EventLoop
    let book: SocketBook
    let endpoints: Endpoints
    let report: (NetworkEvent) -> Void
    let redirection: Redirection
    let handshakes: Handshakes
    let links: RelayedLinks
    private(set) lazy var guarded = GuardedDials(self)
    var rules: ConnectRules
    var hanging = HangingAttempts()
    var contacts = FaultContacts()
    private(set) var failures = FailedDialLog()
    private var plan: ClusterPlan
    private let layout: Layout
    private let wire: WireHandle
    private var held: [ObjectIdentifier: HeldConnection] = [:]
    private var hasExplainedHolding = false

    init(_ plan: ClusterPlan, _ layout: Layout, _ book: SocketBook, _ wire: WireHandle, _ links: RelayedLinks) {
        self.plan = plan
        self.layout = layout
        self.book = book
        self.wire = wire
        self.links = links
        loop = links.loop
        endpoints = links.endpoints
        report = links.report
        redirection = Redirection(loop, book)
        handshakes = Handshakes(loop, endpoints, book)
        rules = ConnectRules(start: plan.mesh.start)
    }

    func follow(_ plan: ClusterPlan) {
        self.plan = plan
        rules.start = plan.mesh.start
    }

    /// Connects a program's socket to another node, as far as the faults allow.
    ///
    /// - Parameter answer: called once with the result of the program's call; nil if the kernel has to finish it.
    func connect(
        _ socket: borrowing FileDescriptor,
        _ dial: Dial,
        answer: (InterceptedCall.Result?) -> Void
    ) throws(SystemCallError) {
        if dial.from == dial.to { return try guarded.connect(socket, dial, answer: answer) }
        let (from, to) = (dial.from, dial.to)
        links.dialled(from: from, to: to)
        let cut = endpoints.faults.cut(from, to)
        if cut != nil { contacts.cut(from: from, to: to) }
        if cut == nil, takesTime(dial) { contacts.handshake(of: dial, among: endpoints) }
        if !endpoints.faults.isEmpty, endpoints.roundTrip(of: dial) == nil { noteFailure(.unanswered, of: dial) }
        switch rules.connectCalled(from: from, to: to, cut: cut, isStarting: isStarting) {
        case .refuse: answer(refuse(socket, dial))
        // The daemon cannot abort the client's attempts at healing, so they go on then.
        case .hang where dial.from == .client && takesTime(dial):
            try dialAfterHandshake(socket, dial, answer: answer)
        case .hang:
            hanging.add(socket: try TCPSocket.inode(of: socket), from: from, to: to)
            try redirection.hang(socket, insteadOf: dial.dialled, answer: answer)
        case .dialTarget where dial.crossing != nil: try guarded.connect(socket, dial, answer: answer)
        case .dialTarget: try relayOrHold(socket, dial, answer: answer)
        }
    }

    func relayOrHold(
        _ socket: borrowing FileDescriptor,
        _ dial: Dial,
        answer: (InterceptedCall.Result?) -> Void
    ) throws(SystemCallError) {
        let (from, to) = (dial.from, dial.to)
        // A port that the program has bound can only be shared during its call, so such a dial reaches its target at once.
        if takesTime(dial), dial.source.port == 0, dial.hasListener {
            return try dialAfterHandshake(socket, dial, answer: answer)
        }
        let target: FileDescriptor?
        do {
            target = try Self.reachTarget(of: dial, for: socket)
        } catch let error where error.isConnectionRefused {
            if from == to || from == .client { return answer(refuse(socket, dial)) }
            report(.refusedDial(node: to, at: dial.target, from: from))
            guard stepAfterRefusal(from: from, to: to, at: dial.target) == .hold else {
                return answer(refuse(socket, dial))
            }
            target = nil
            explainHolding(from: from, to: to)
        }
        guard let target else {
            return try redirect(socket, dial, answer: answer) { [weak self] program in
                self?.hold(program, dial)
            }
        }
        try relay(socket, to: target, dial, answer: answer)
    }

    /// Connects a program's socket to a connection that has reached the target.
    func relay(
        _ socket: borrowing FileDescriptor,
        to target: consuming FileDescriptor,
        _ dial: Dial,
        answer: (InterceptedCall.Result?) -> Void
    ) throws(SystemCallError) {
        // Both programs see the same port as the source of the connection.
        let port = dial.source.port == 0 ? try target.localAddress().port : nil
        let box = DescriptorBox(target)
        try redirect(socket, dial, from: port, answer: answer) { [weak self] program in
            guard let self, let target = box.take() else { return }
            relay(program, target, dial)
        }
    }

    /// Connects to the target; nil if the connection is not established at once, as is usual on the loopback.
    static func reachTarget(of dial: Dial, for program: borrowing FileDescriptor) throws(SystemCallError)
        -> FileDescriptor?
    {
        let socket = try program.sharingPort(if: dial.source.port != 0) { () throws(SystemCallError) in
            try dial.beginConnecting(to: dial.target)
        }
        return try dial.ifEstablished(socket)
    }

    func relay(_ dialler: consuming FileDescriptor, _ accepter: consuming FileDescriptor, _ dial: Dial) {
        let (from, to) = (dial.from, dial.to)
        let id = links.makeID()
        wire.send(.relay(id: id, from: from, to: to), owning: [dialler.take(), accepter.take()])
        links.opened(id, from: from, to: to)
        if let crossing = dial.crossing { guarded.opened(id, crossing) }
    }

    // MARK: The handshake

    private func takesTime(_ dial: Dial) -> Bool {
        if endpoints.faults.isEmpty, book.places.isEmpty { return false }
        return endpoints.roundTrip(of: dial) != .zero && handshakes.hasRoom
    }

    /// Connects a program's socket to this process, after the link's round trip.
    private func redirect(
        _ socket: borrowing FileDescriptor,
        _ dial: Dial,
        from port: UInt16? = nil,
        answer: (InterceptedCall.Result?) -> Void,
        accepted: @escaping (consuming FileDescriptor) -> Void
    ) throws(SystemCallError) {
        guard takesTime(dial) else {
            return try redirection.redirect(
                socket,
                insteadOf: dial.dialled,
                from: port,
                answer: answer,
                accepted: accepted
            )
        }
        let attempt = try Blackhole.Attempt(
            socket,
            dial,
            from: port,
            at: try redirection.blackhole(for: dial.dialled),
            book
        )
        answer(attempt.result)
        handshakes.wait(for: dial) { if try attempt.isWaiting() { accepted(try attempt.complete()) } }
    }

    /// Dials the target only when the program is connected, so that the target never sees an abandoned attempt.
    private func dialAfterHandshake(
        _ socket: borrowing FileDescriptor,
        _ dial: Dial,
        answer: (InterceptedCall.Result?) -> Void
    ) throws(SystemCallError) {
        try redirect(socket, dial, answer: answer) { [weak self] program in
            if let self, dial.hasListener, !isCut(dial) { return hold(program, dial) }
            self?.noteRefusal(of: dial)
            // Setting the option cannot fail.
            try? program.resetWhenClosed()
        }
    }

    /// Refuses a dial after the link's round trip, and returns the answer to the call. A dial from a port on which the
    /// program listens cannot wait.
    private func refuse(_ socket: borrowing FileDescriptor, _ dial: Dial) -> InterceptedCall.Result? {
        noteRefusal(of: dial)
        guard takesTime(dial), let refusal = try? LateRefusal(of: socket, dial) else { return dial.refuse(socket) }
        handshakes.wait(for: dial, isRefused: true, then: refusal.refuse)
        return refusal.result
    }

    private func noteRefusal(of dial: Dial) { noteFailure(isCut(dial) ? .cut : .refused, of: dial) }

    private func noteFailure(_ outcome: FailedDial.Outcome, of dial: Dial) {
        guard dial.from != dial.to, dial.from != .client else { return }
        let now = Timestamp.microsecondsNow()
        failures.add(outcome, from: dial.from, to: dial.to, at: dial.dialled.unmapped, microseconds: now)
    }

    private func isCut(_ dial: Dial) -> Bool {
        !endpoints.faults.isEmpty && endpoints.faults.isCut(dial.from, dial.to)
    }

    // MARK: What the rules ask

    private func stepAfterRefusal(from: NodeName, to: NodeName, at address: SocketAddress)
        -> ConnectRules.StepAfterRefusal
    {
        // With `start: in turn`, the target may be waiting for the dialler to get ready. Holding would deadlock the two.
        let awaitsTurn = rules.start == .inTurn && endpoints[to]?.pid == nil
        return rules.targetRefused(
            isStarting: isStarting(to) && !awaitsTurn,
            isKnownPeer: isKnownPeer(to, of: from),
            listensOnOtherLoopback: address.otherLoopbacks.contains { (try? AcceptQueue.count(at: $0)) != nil }
        )
    }

    private func isStarting(_ node: NodeName) -> Bool { endpoints[node]?.state == .starting }

    private func isKnownPeer(_ target: NodeName, of dialler: NodeName) -> Bool {
        guard let target = endpoints[target]?.settings, let dialler = endpoints[dialler]?.settings else { return false }
        let reachable = endpoints.all.filter(\.settings.canBeKnownPeer).map(\.settings.name)
        return plan.mesh.knownNodes(of: dialler.name, reachable: reachable).contains(target.name)
    }

    // MARK: Held connections

    func retryHeldConnections(to node: NodeName) {
        for connection in Array(held.values) where connection.to == node { connection.dialSoon() }
    }

    func cancelHeldConnections(to node: NodeName) {
        for connection in Array(held.values) where connection.to == node { connection.cancel() }
    }

    private func hold(_ program: consuming FileDescriptor, _ dial: Dial) {
        let connection = HeldConnection(program, dial, loop: loop) { [weak self] connection, ends in
            self?.held[ObjectIdentifier(connection)] = nil
            guard let self else { return }
            guard let ends else { return noteRefusal(of: dial) }
            relay(ends.dialler, ends.accepter, dial)
        }
        held[ObjectIdentifier(connection)] = connection
        connection.dialSoon()
    }

    /// Tells the user once that holding has hidden a refusal from the program. The event is no warning, since the program
    /// may handle refusals well. It recommends `check`, which applies only to a user's node-1 with known-peers.json.
    private func explainHolding(from: NodeName, to: NodeName) {
        guard !hasExplainedHolding, plan.original != nil, endpoints[from]?.settings.driver == .observed,
            (try? FileInfo(at: "\(layout.nodePath(from))/known-peers.json")) != nil
        else { return }
        hasExplainedHolding = true
        let message: Sentence =
            "connected to \(node: to) before that node was listening, so the supervisor delayed the connection. "
            + "To see how the program handles a refused connection, type: supervisor check --only 16"
        report(.hint(message, node: from))
    }
}

extension Dial {

    var hasListener: Bool { (try? TCPSocket.inode(serving: target, .tcp)) != nil }

    /// Returns the daemon's half of the connection; nil if the target has not answered yet.
    func ifEstablished(_ socket: consuming FileDescriptor) throws(SystemCallError) -> FileDescriptor? {
        if (try? socket.peerAddress()) != nil { return socket }
        if let error = try socket.pendingError(about: "\(target)") { throw error }
        return nil
    }

    /// Begins the daemon's half of the connection, from the address and the port that the program has bound.
    ///
    /// - Parameter port: the port to prefer if the program has bound none, or if that one cannot be shared.
    func beginConnecting(to address: SocketAddress, from port: UInt16? = nil) throws(SystemCallError) -> FileDescriptor
    {
        if source.port != 0 {
            do throws(SystemCallError) {
                let socket = try makeSocket(for: address)
                try socket.bind(to: source.asSource(towards: address))
                _ = try socket.connect(to: address)
                return socket
            } catch let error where error.isAddressInUse || error.isMissingAddress || error.isPermissionDenied {
                // The relay of an earlier connection may still have these two ports. Any port serves the program
                // better than an error that it would not have had.
            }
        }
        let socket = try makeSocket(for: address)
        if !source.isAny, source.ipFamily == address.ipFamily { try socket.bind(source: source) }
        _ = try socket.preferring(port: port) { () throws(SystemCallError) in try socket.connect(to: address) }
        return socket
    }

    private func makeSocket(for address: SocketAddress) throws(SystemCallError) -> FileDescriptor {
        let socket = try StreamSocket.makeSharing(for: address)
        if needsLoopbackDevice { try socket.tieToLoopback() }
        return socket
    }
}

/// Carries a descriptor into a closure, which cannot own one itself.
private final class DescriptorBox {
    private var descriptor: FileDescriptor?

    init(_ descriptor: consuming FileDescriptor) {
        self.descriptor = consume descriptor
    }

    func take() -> FileDescriptor? { descriptor.take() }
}
