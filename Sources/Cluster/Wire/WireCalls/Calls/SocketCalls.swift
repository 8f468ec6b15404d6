import ClusterFiles
import Posix
import Supervision

// This target answers the socket calls of programs. The daemon, the wire process, the hunt and `exec` all use it, so a
// program sees the same network whoever answers.
//
//     Addresses/   Loopback translates addresses for separate hosts and for copies, whose ports are in a PortMap; the
//                  SocketBook knows which node is at an address; MachineServices decides what else a test may reach; a
//                  SharedPort chooses among the UDP sockets that a node has on one port; the AliasTable has the names of
//                  roles and the ports of `publish`
//     Seal/        the SealGate decides what a sealed program may reach, and records what it may not
//     NAT/         what private nodes and NATs let pass; NATTable has the map
//     Calls/       SocketCalls carries out one call on a duplicate of the program's socket, and leaves traffic between
//                  nodes to a NodeTraffic; NameService answers questions for the names of nodes; CommandCalls serves a
//                  program that is no node; SignalGuard keeps signals from making suspended calls fail;
//                  InterceptionTest finds out whether the machine allows all this

/// Whoever applies the faults to what one node sends to others.
package protocol NodeTraffic: AnyObject {
    /// Whether the node's links have a delay or a rate.
    var sendsSlowly: Bool { get }

    /// Connects a TCP socket to another node.
    ///
    /// - Parameter answer: called once with the result of the program's call; nil if the kernel has to finish it.
    func connect(
        _ socket: borrowing FileDescriptor,
        _ dial: Dial,
        answer: (InterceptedCall.Result?) -> Void
    ) throws(SystemCallError)

    /// Returns whether a datagram may leave at once: no fault or trap applies, and no earlier one waits.
    func isClear(_ route: DatagramRoute) -> Bool

    /// Takes a datagram to another node. Returns true if the caller is to send it at once.
    func carry(_ payload: UnsafeRawBufferPointer, _ route: DatagramRoute) -> Bool

    /// The node has tried to listen on a port, or to take datagrams there.
    ///
    /// - Parameter error: nil if that has succeeded.
    func opened(_ asked: SocketAddress, _ transport: IPProtocol, error: SystemCallError?)
}

/// Answers the socket calls of one process and its descendants.
package final class SocketCalls {
    package let calls: InterceptedCalls
    let book: SocketBook
    /// The node whose `localhost` the processes have; nil if they have none of their own.
    let host: NodeName?
    /// Nil unless the processes are sealed.
    let gate: SealGate?
    /// Nil for a command, whose sockets belong to no node, so that no fault affects them.
    package weak var traffic: (any NodeTraffic)?
    /// Nil unless the processes are the client of `run --client-faults`.
    var client: ClientLink?
    lazy var names = NameService(book, asker: host)
    /// The thread that has last sent a datagram.
    var sendingThread: CallingThread?
    /// The sockets whose datagrams need no translation, by thread and descriptor; see ``passOn(_:from:into:)``.
    var plainSenders: [SIMD2<Int32>: Binding] = [:]
    /// The datagrams that were begun with MSG_MORE, by the inode of their socket.
    var unfinished: [UInt64: (address: SocketAddress, bytes: [UInt8])] = [:]

    /// - Parameter seal: a seal around these processes alone. Otherwise they are in that of their cluster, if it has one.
    package init(_ calls: consuming InterceptedCalls, on host: NodeName?, _ book: SocketBook, in seal: Seal? = nil) {
        gate = seal.map(SealGate.init) ?? book.gate
        self.calls = calls
        self.host = host
        self.book = book
    }

    /// The node to which the sockets belong.
    var node: NodeName? { traffic == nil ? nil : host }
    var name: String { host?.text ?? "a command" }
    var loopback: Loopback { book.loopback }

    func destination(_ dialled: SocketAddress, _ transport: IPProtocol) -> SocketBook.Destination {
        book.destination(dialled, transport, from: host, through: gate)
    }

    /// Answers a call.
    ///
    /// - Throws: if the caller cannot be inspected, or has closed the socket. The call still waits then.
    package func answer(_ call: InterceptedCall) throws(SystemCallError) {
        notice(call)
        switch call.kind {
        case .socket: try makeSocket(call)
        case .duplicate: try duplicate(call)
        case .renumber: try renumber(call)
        case .bind: try bind(call)
        case .listen: try listen(call)
        case .connect: try connect(call)
        case .send: try send(call)
        case .ownAddress: try tellOwnAddress(call)
        case .peerAddress: try tellPeerAddress(call)
        case .hostName:
            let name = host.flatMap { book.aliases.byNode[$0]?.hostName }
            finish(call, try name.map(call.store(hostName:)) == true ? .success : nil)
        case .ringSetup: calls.end(call.id, .unsupported)
        // The log blocks as a file does. Otherwise Node.js would queue output, and discard it at `process.exit`.
        case .outputMode: finish(call, call.unblocksLog ? .success : nil)
        case .kill: finish(call, guardSignal(call))
        case .sync, .file, .write, .signals, .allSignals, .tracing, .other: calls.proceed(call.id)
        }
    }

    /// Takes note of a call, whoever answers it. Any call but a send may change what a descriptor is.
    package func notice(_ call: InterceptedCall) {
        if call.kind != .send, !plainSenders.isEmpty { plainSenders = [:] }
    }

    /// Answers a call for which ``answer(_:)`` has thrown. An address that nobody has checked could lead out of a
    /// seal or to the user's own cluster, so in a copy the call fails.
    package func answerBlindly(_ call: InterceptedCall, after error: SystemCallError) {
        let mayLeave = (gate != nil || loopback.copy != nil) && [.bind, .listen, .connect, .send].contains(call.kind)
        finish(call, mayLeave ? .failure(code: error.code) : nil)
    }

    /// Ends the calls that a killed process may have received without answering. The kernel ignores the other answers.
    ///
    /// Nobody knows any more what these calls were, so they proceed only if no fault, translation or firewall can apply.
    ///
    /// - Parameters:
    ///   - held: calls that the caller has received itself, and answers later.
    ///   - isCut: whether a fault has cut any link of the node.
    package func endLostCalls(from first: UInt64, count: UInt64, except held: Set<UInt64> = [], isCut: Bool) {
        let mayProceed = !isCut && gate == nil && loopback.isPlain && book.places.values.allSatisfy(\.canBeDialled)
        for id in (0...count).map({ first &+ $0 }) where !held.contains(id) {
            if mayProceed { calls.proceed(id) } else { calls.end(id, isCut ? .refused : .interrupted) }
        }
    }

    /// - Parameter result: nil to let the kernel carry out the call.
    func finish(_ call: InterceptedCall, _ result: InterceptedCall.Result?) {
        if let result { calls.end(call.id, result) } else { calls.proceed(call.id) }
    }

    // MARK: Watched descriptors

    /// Gives the program its UDP socket under a number whose writes are intercepted.
    private func makeSocket(_ call: InterceptedCall) throws(SystemCallError) {
        guard let socket = try call.makeSocket() else { return calls.proceed(call.id) }
        if gate != nil { try socket.dropForeignDatagrams() }
        try give(socket, for: call)
    }

    private func duplicate(_ call: InterceptedCall) throws(SystemCallError) {
        let socket = try calls.descriptor(of: call)
        guard socket.ipProtocol == .udp else { return calls.proceed(call.id) }
        if call.lowestDuplicate <= InterceptedCall.watchedDescriptors.lowerBound { return try give(socket, for: call) }
        try connectToActualPeer(socket)
        calls.proceed(call.id)
    }

    /// Without room among the watched numbers, the kernel chooses one.
    private func give(_ socket: borrowing FileDescriptor, for call: InterceptedCall) throws(SystemCallError) {
        guard (try? calls.end(call, giving: socket)) == nil else { return }
        if calls.isWaiting(call) { remarkOnUnwatchedSocket() }
        try connectToActualPeer(socket)
        calls.proceed(call.id)
    }

    private func renumber(_ call: InterceptedCall) throws(SystemCallError) {
        let socket = try calls.descriptor(of: call)
        if socket.ipProtocol == .udp {
            let peer = (try? socket.peerAddress()).map { self.destination($0, .udp) }
            if peer.map({ $0.node != nil }) ?? true { remarkIfUnwatched(call.number) }
            try connectToActualPeer(socket)
        }
        calls.proceed(call.id)
    }

    func remarkIfUnwatched(_ descriptor: Int32) {
        if !InterceptedCall.watchedDescriptors.contains(descriptor) { remarkOnUnwatchedSocket() }
    }

    /// Tells the user of a UDP socket on which only `sendto` is intercepted.
    private func remarkOnUnwatchedSocket() {
        guard let node else { return }
        let cause =
            ". On one of the node's sockets, the supervisor can disturb only the datagrams that are sent with "
            + "`sendto`. Datagrams that are sent with `write`, `send` or `sendmsg` pass unaffected"
        book.remark([.text("network faults may miss some UDP traffic of "), .node(node), .text(cause)], on: [node])
    }

    // MARK: A socket's addresses

    /// Shows a program in a copy the address that its socket would have in the cluster.
    private func tellOwnAddress(_ call: InterceptedCall) throws(SystemCallError) {
        let socket = try calls.descriptor(of: call)
        guard let transport = socket.ipProtocol, let local = try? socket.localAddress(), let port = local.port else {
            return calls.proceed(call.id)
        }
        if let own = loopback.copy?.ports.port(at: port) { return try tell(local.with(port: own), call) }
        // A socket for broadcasts or multicasts may have got any port.
        guard loopback.hosts == nil, let node, let known = book.socket(of: node, transport, actuallyAt: local.unmapped),
            known.asked != known.actual, known.inode == (try TCPSocket.inode(of: socket))
        else { return calls.proceed(call.id) }
        try tell(known.asked.mapped(like: local), call)
    }

    /// Shows a program the address that it has dialled.
    private func tellPeerAddress(_ call: InterceptedCall) throws(SystemCallError) {
        // Our duplicate has to be closed before the answer, or the socket could outlive the program's `close`.
        let peer = try peer(of: try calls.descriptor(of: call))
        switch peer {
        case .success(let address): try tell(address, call)
        // A handshake could end before the kernel answers, which would then name the relay.
        case .failure(let error): calls.end(call.id, .failure(code: error.code))
        }
    }

    /// Returns the dialled address, or the error of `getpeername`.
    private func peer(of socket: borrowing FileDescriptor) throws(SystemCallError) -> Result<
        SocketAddress?, SystemCallError
    > {
        do {
            _ = try socket.peerAddress()
        } catch {
            return .failure(error)
        }
        return .success(try dialledAddress(of: socket))
    }

    /// Returns nil if the socket is not connected to an IP address.
    func dialledAddress(of socket: borrowing FileDescriptor) throws(SystemCallError) -> SocketAddress? {
        guard let peer = try? socket.peerAddress(), peer.port != nil, !peer.isLinkLocal else { return nil }
        let inode = try TCPSocket.inode(of: socket)
        return book.detours.dialled(by: inode, connectedTo: peer.unmapped)?.mapped(like: peer) ?? peer
    }

    /// - Parameter address: nil to let the kernel answer.
    private func tell(_ address: SocketAddress?, _ call: InterceptedCall) throws(SystemCallError) {
        guard let address else { return calls.proceed(call.id) }
        try call.store(address)
        calls.end(call.id, .success)
    }
}
