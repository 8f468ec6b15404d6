import ClusterConfig
import ControlAPI
import EventLoop
import Posix
import Supervision
import WireModel

/// Carries out an intercepted `connect` from one node to another, as ``ConnectRules`` decides: dials the target, redirects
/// the program's socket to the daemon, and gives both ends to the wire process.
final class Connector {
    private unowned let cluster: Cluster
    private let links: RelayedLinks
    private let redirection: Redirection
    var rules: ConnectRules
    var hanging = HangingAttempts()
    private var held: [ObjectIdentifier: HeldConnection] = [:]
    private var hasExplainedHolding = false

    init(_ cluster: Cluster, _ links: RelayedLinks) {
        self.cluster = cluster
        self.links = links
        redirection = Redirection(cluster.loop)
        rules = ConnectRules(start: cluster.setup.plan.mesh.start)
    }

    /// Returns the other node that listens at an address; nil if the program connects elsewhere.
    func target(at address: SocketAddress, of dialler: String) -> String? {
        guard cluster.wire.isActive, let port = address.port.map(Int.init) else { return nil }
        let target = cluster.nodes.first { $0.settings.listens(on: port) }
        guard let target, target.name != dialler, address.isOfThisMachine else { return nil }
        return target.name
    }

    /// Connects a program's socket to another node, as far as the faults allow.
    ///
    /// - Parameter answer: called once with the result of the program's call; nil if the kernel has to finish it.
    func connect(
        _ socket: consuming FileDescriptor,
        from: String,
        to: String,
        at address: SocketAddress,
        answer: (InterceptedCall.Result?) -> Void
    ) throws(SystemCallError) {
        links.dialled(from: from, to: to)
        switch rules.connectCalled(from: from, to: to, cut: cluster.faults.cut(from, to), isStarting: isStarting) {
        case .refuse: answer(.refused)
        case .hang:
            hanging.add(socket: try TCPSocket.inode(of: socket), from: from, to: to)
            try redirection.hang(socket, insteadOf: address, answer: answer)
        case .dialTarget: try relayOrHold(socket, from: from, to: to, at: address, answer: answer)
        }
    }

    private func relayOrHold(
        _ socket: consuming FileDescriptor,
        from: String,
        to: String,
        at address: SocketAddress,
        answer: (InterceptedCall.Result?) -> Void
    ) throws(SystemCallError) {
        let target: FileDescriptor?
        do {
            target = try Self.dial(address)
        } catch let error where error.isConnectionRefused {
            cluster.observer?[to]?.refusedDial(at: address, from: from)
            guard stepAfterRefusal(from: from, to: to, at: address) == .hold else { return answer(.refused) }
            target = nil
            explainHolding(from: from, to: to)
        }
        guard let target else {
            return try redirection.redirect(socket, insteadOf: address, answer: answer) { [weak self] program in
                self?.hold(program, from: from, to: to, at: address)
            }
        }
        let box = DescriptorBox(target)
        try redirection.redirect(socket, insteadOf: address, answer: answer) { [weak self] program in
            guard let self, let target = box.take() else { return }
            relay(program, target, from: from, to: to)
        }
    }

    /// Connects to an address; nil if the connection is not established at once, as is usual on the loopback.
    private static func dial(_ address: SocketAddress) throws(SystemCallError) -> FileDescriptor? {
        let socket = try StreamSocket.make(for: address)
        if try socket.connect(to: address) == .connected { return socket }
        if (try? socket.peerAddress()) != nil { return socket }
        if let error = try socket.pendingError(about: "\(address)") { throw error }
        return nil
    }

    private func relay(
        _ dialler: consuming FileDescriptor,
        _ accepter: consuming FileDescriptor,
        from: String,
        to: String
    ) {
        let id = links.makeID()
        cluster.wire.process.send(.relay(id: id, from: from, to: to), owning: [dialler.take(), accepter.take()])
        links.opened(id, from: from, to: to)
    }

    // MARK: What the rules ask

    private func stepAfterRefusal(from: String, to: String, at address: SocketAddress) -> ConnectRules.StepAfterRefusal
    {
        rules.targetRefused(
            isStarting: isStarting(to),
            isKnownPeer: isKnownPeer(to, of: from),
            listensOnOtherLoopback: address.otherLoopbacks.contains { (try? AcceptQueue.count(at: $0)) != nil }
        )
    }

    private func isStarting(_ node: String) -> Bool { cluster.node(node)?.lifecycle.state == .starting }

    private func isKnownPeer(_ target: String, of dialler: String) -> Bool {
        guard let target = cluster.node(target), let dialler = cluster.node(dialler) else { return false }
        let known = cluster.setup.plan.knownNumbers(of: dialler.number, existing: cluster.nodes.map(\.number))
        return known.contains(target.number)
    }

    // MARK: Held connections

    func retryHeldConnections(to node: String) {
        for connection in Array(held.values) where connection.to == node { connection.dialSoon() }
    }

    func cancelHeldConnections(to node: String) {
        for connection in Array(held.values) where connection.to == node { connection.cancel() }
    }

    private func hold(_ program: consuming FileDescriptor, from: String, to: String, at address: SocketAddress) {
        let connection = HeldConnection(program, from: from, to: to, at: address, loop: cluster.loop) {
            [weak self] connection, ends in
            self?.held[ObjectIdentifier(connection)] = nil
            guard let self, let ends else { return }
            relay(ends.dialler, ends.accepter, from: from, to: to)
        }
        held[ObjectIdentifier(connection)] = connection
        connection.dialSoon()
    }

    /// Tells the user once that holding has hidden a refusal from the program. The event is no warning, since the program
    /// may handle refusals well. It recommends `check`, which applies only to a user's node-1 with known-peers.json.
    private func explainHolding(from: String, to: String) {
        guard !hasExplainedHolding, cluster.setup.plan.original != nil, cluster.observer?[from] != nil,
            (try? FileInfo(at: "\(cluster.layout.nodePath(from))/known-peers.json")) != nil
        else { return }
        hasExplainedHolding = true
        let message =
            "\(from): dialled \(to) before it listened, and the wire held the call; to see how the program takes a "
            + "refusal, type: supervisor check --only 16"
        cluster.events.record(.nodeState, node: from, message: message)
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
