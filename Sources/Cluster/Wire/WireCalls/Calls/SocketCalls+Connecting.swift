import Basics
import Posix
import Supervision

/// A call of `connect` from one node to another.
package struct Dial {
    package let from: NodeName
    /// The caller itself if it dials its own gateway, or through its NAT a program that is no node.
    package let to: NodeName
    /// The address as the program has given it.
    package let dialled: SocketAddress
    /// The actual address of the target.
    package internal(set) var target: SocketAddress
    /// Where the target has to see the connection come from. The wildcard and port 0 leave the choice to the kernel.
    package internal(set) var source: SocketAddress
    /// Nil if no NAT or firewall is on the way.
    package internal(set) var crossing: Crossing?
    /// Whether the target is sealed, and has another address of this machine than the loopback's.
    package internal(set) var needsLoopbackDevice = false

    /// Lets the kernel refuse the connection, so that a nonblocking socket learns of it later, as it does in a network.
    package func refuse(_ socket: borrowing FileDescriptor) -> InterceptedCall.Result? {
        // Nobody can listen on port 0.
        socket.isBlocking ? .refused : socket.connect(to: target.with(port: 0), insteadOf: dialled)
    }

    /// Connects a program's socket straight to the target, and returns the answer to its call.
    package func connectDirectly(_ socket: borrowing FileDescriptor) -> InterceptedCall.Result? {
        socket.connect(to: target, insteadOf: dialled, throughLoopback: needsLoopbackDevice)
    }
}

/// Carries out `connect`.
extension SocketCalls {
    func connect(_ call: InterceptedCall) throws(SystemCallError) {
        guard let dialled = try call.address() else { return calls.proceed(call.id) }
        if case .unix(let path) = dialled { return finish(call, try reach(unixPath: path, of: call)) }
        let mayBeNameServer = loopback.hosts != nil && dialled.port == NameService.port
        guard mayBeNameServer || dialled.isOfThisMachine else {
            if let refusal = try leave(for: dialled, call) { return finish(call, refusal) }
            noteOutsideServer(at: dialled, if: (try? calls.descriptor(of: call).ipProtocol) == .tcp)
            return calls.proceed(call.id)
        }
        let socket = try calls.descriptor(of: call)
        if socket.ipProtocol == .udp { return finish(call, try connectDatagrams(socket, to: dialled, call)) }
        guard socket.isUnusedTCP, dialled.isOfThisMachine else { return calls.proceed(call.id) }
        var destination = self.destination(dialled, .tcp)
        guard try admits(socket, to: destination) else { return calls.end(call.id, .refused) }
        let needsLoopbackDevice = leadThroughLoopback(&destination)
        var local = try socket.localAddress()
        // The kernel refuses an address of the other family.
        guard socket.canReach(dialled, from: local) || loopback.hosts != nil else { return calls.proceed(call.id) }
        // Servers trust clients on their own host, and know them by the address of `localhost`.
        let isLocalClient = destination.node == host && (dialled.isLocalhost || dialled.isAny)
        if !isLocalClient { try bindToOwnHost(socket, at: local, towards: destination) }
        if let answer = client?.ask(
            ClientLinkRequest(dialled: dialled, target: destination.address),
            on: socket,
            for: call
        ) {
            if let peer = answer.peer { try book.note(socket, dialled: dialled, actual: peer) }
            return finish(call, answer.result)
        }
        if destination.node == nil, !destination.isInCopy {
            noteOutsideServer(at: dialled, if: (try? AcceptQueue.count(at: destination.address)) != nil)
        }
        let crosses = node.map { book.crosses(from: $0, to: destination) } ?? false
        guard let node, let traffic, crosses || destination.node ?? node != node else {
            // Even an address that stays as it is gets dialled here: a node could begin to listen there before the
            // kernel has carried out the call, and that connection would pass all faults.
            let result = socket.connect(
                to: destination.address,
                insteadOf: dialled,
                throughLoopback: needsLoopbackDevice
            )
            try book.note(socket, dialled: dialled, actual: destination.address)
            return finish(call, result)
        }
        if crosses, local.port == 0 {
            // A table needs the port before the connection exists.
            let own = loopback.published(local.unmapped, by: node).asSource(towards: destination.address)
            try socket.bind(to: own.mapped(like: local))
            local = try socket.localAddress()
        }
        let asked =
            book.socket(of: node, .tcp, actuallyAt: local.unmapped)?.asked ?? loopback.asked(for: local.unmapped)
        let source = loopback.hosts == nil ? asked : loopback.address(of: node, port: asked.port ?? 0)
        if let port = local.port, port != 0, port == source.port, !socket.reusesAddress {
            book.exclusiveSources.insert(port)
        }
        let to = destination.node ?? node
        var dial = Dial(from: node, to: to, dialled: dialled, target: destination.address, source: source)
        dial.needsLoopbackDevice = needsLoopbackDevice
        if crosses { dial.crossing = book.crossing(from: node, at: asked, to: destination, dialled: dialled) }
        if traffic.sendsSlowly { socket.limitUnsentBytes() }
        do {
            try traffic.connect(socket, dial) { finish(call, $0) }
        } catch let error where !error.isOutOfDescriptors || !loopback.isPlain {
            calls.end(call.id, .failure(code: error.code))
        }
    }

    /// Lets an unbound socket that dials a node do so from the caller's own host, if it has one.
    private func bindToOwnHost(
        _ socket: borrowing FileDescriptor,
        at local: SocketAddress,
        towards destination: SocketBook.Destination
    ) throws(SystemCallError) {
        guard let host, loopback.hosts != nil, destination.node != nil, destination.address.ipFamily == .ipv4,
            local.isAny, local.port == 0
        else { return }
        socket.allowMappedAddresses()
        try socket.bind(source: loopback.address(of: host, port: 0).mapped(like: local))
    }

    /// Sets the peer of a UDP socket. That sends nothing; resolvers do it just to sort addresses.
    private func connectDatagrams(
        _ socket: borrowing FileDescriptor,
        to dialled: SocketAddress,
        _ call: InterceptedCall
    ) throws(SystemCallError) -> InterceptedCall.Result? {
        if dialled.isLinkLocal { return nil }
        if dialled.isGroup { return try connect(socket, toGroup: dialled, call) }
        let destination = self.destination(dialled, .udp)
        guard try admits(socket, asPeer: destination, call) else { return .refused }
        if destination.node != nil { remarkIfUnwatched(call.descriptor) }
        if loopback.isPlain { return nil }
        try moveToSharedPort(socket, connectingTo: dialled)
        try bindToOwnHost(socket, at: try socket.localAddress(), towards: destination)
        // If a server's port cannot be borrowed, a NAT needs a raw socket to forward its answers. Without the right to
        // one, a sink stands in as the peer, and the answers come from there.
        if let node, destination.node == nil, book.crosses(from: node, to: destination),
            InterceptedCall.watchedDescriptors.contains(call.descriptor), !Datagram.canBorrow(dialled.asPeer)
        {
            let sink = try book.sinks.address(like: destination.address)
            let probe = Datagram(UnsafeRawBufferPointer(start: nil, count: 0), to: sink)
            if (try? probe.sendRaw(as: sink)) == nil { return try setPeer(of: socket, to: sink, insteadOf: dialled) }
        }
        // A socket receives only from its peer, and datagrams of nodes come from their published ports. So the peer keeps
        // the port that was dialled, if the wire sees what the socket sends and can answer from there. The wire misses
        // what is sent after a socket was passed to another process, so the user's own cluster must not be at that port.
        let published = destination.address.with(port: dialled.port ?? 0)
        let keepsPort =
            published != destination.address
            && (node != nil && destination.node != nil || loopback.copy != nil && Datagram.canFindReceivers)
            && InterceptedCall.watchedDescriptors.contains(call.descriptor) && Datagram.canBorrow(published)
            && (loopback.copy == nil || Datagram.hasReceiver(at: published, from: published) != true)
        let result = try setPeer(of: socket, to: keepsPort ? published : destination.address, insteadOf: dialled)
        // A machine without a network has no route to its name server, and the resolver would not even ask.
        guard case .failure = result, loopback.hosts != nil, dialled.port == NameService.port else { return result }
        return try setPeer(of: socket, to: dialled.ipFamily.loopback.with(port: NameService.port), insteadOf: dialled)
    }

    /// Sets a broadcast or multicast address as the peer. The kernel would give the socket the machine's address.
    private func connect(
        _ socket: borrowing FileDescriptor,
        toGroup group: SocketAddress,
        _ call: InterceptedCall
    ) throws(SystemCallError) -> InterceptedCall.Result? {
        guard let node, loopback.hosts != nil, group.ipFamily == .ipv4 else { return nil }
        guard group.isMulticast || socket.mayBroadcast else { return .failure(code: SystemCallError.noBroadcast.code) }
        var local = try socket.localAddress()
        if local.isAny, local.port == 0 {
            socket.allowMappedAddresses()
            try socket.bind(to: loopback.address(of: node, port: 0).mapped(like: local))
            local = try socket.localAddress()
        }
        guard local.isLoopback else { return nil }
        // The kernel has no route from a loopback address to another device. The wire delivers these datagrams anyway.
        try socket.forgetMulticastDevice()
        let peer = group.isMulticast ? group.unmapped : .ipv4(0x7FFF_FFFF, port: group.port ?? 0)
        return try setPeer(of: socket, to: peer, insteadOf: group)
    }

    /// Moves a socket that is about to connect to the first socket of its ``SharedPort``, unless it is there.
    private func moveToSharedPort(_ socket: borrowing FileDescriptor, connectingTo peer: SocketAddress)
        throws(SystemCallError)
    {
        let local = try socket.localAddress()
        guard let node, socket.sharesPort, var own = book.socket(of: node, .udp, actuallyAt: local.unmapped),
            own.inode == (try TCPSocket.inode(of: socket)), let port = SharedPort(of: own, book),
            port.home != own.actual,
            let first = book.socket(of: node, .udp, actuallyAt: port.home)
        else { return }
        do {
            try socket.move(to: port.home.mapped(like: local))
        } catch let error where error.isAddressInUse {
            // The first socket does not share its port. It has another family, or the program could not have bound both.
            return try socket.bind(to: local)
        }
        own.peer = peer.asPeer
        book.record(.bound(own))
        // The book has one socket for each actual address, and the first may still wait for broadcasts.
        book.record(.bound(first))
    }

    /// Translates the peer of a UDP socket that gets a descriptor whose writes are not seen. In a copy, these would
    /// reach the user's own cluster.
    func connectToActualPeer(_ socket: borrowing FileDescriptor) throws(SystemCallError) {
        guard gate != nil || !loopback.isPlain, let peer = try intendedPeer(of: socket), !peer.isGroup else { return }
        let destination = self.destination(peer, .udp)
        // Nobody can listen on port 0.
        let actual = try admits(socket, to: destination) ? destination.address : peer.ipFamily.loopback
        if actual != (try socket.peerAddress().unmapped) { _ = try setPeer(of: socket, to: actual, insteadOf: peer) }
    }

    /// Returns where a connected UDP socket sends to. Behind a NAT, its peer may only stand in for a server.
    func intendedPeer(of socket: borrowing FileDescriptor) throws(SystemCallError) -> SocketAddress? {
        guard let node, book.gateway(of: node) != nil else { return try? socket.peerAddress() }
        return try dialledAddress(of: socket)
    }

    private func setPeer(
        of socket: borrowing FileDescriptor,
        to peer: SocketAddress,
        insteadOf dialled: SocketAddress
    ) throws(SystemCallError) -> InterceptedCall.Result? {
        var peer = peer
        // A node may bind the port later, and the socket would stay connected to the closed one.
        if let copy = loopback.copy, peer.port == copy.closedPort, let port = dialled.port {
            peer = peer.with(port: try copy.ports.assign(port))
        }
        let before = try socket.localAddress().unmapped
        let result = socket.connect(to: peer, insteadOf: dialled)
        guard result == .success else { return result }
        try book.note(socket, dialled: dialled, actual: peer)
        guard let known = node.flatMap({ book.socket(of: $0, .udp, actuallyAt: before) }) else { return result }
        // The entry of a shared port stays with the socket that still takes datagrams from anybody.
        if known.origin == .program, known.peer == nil, known.inode != (try TCPSocket.inode(of: socket)) {
            return result
        }
        // Connecting gives a socket on the wildcard a definite address.
        let asked =
            loopback.hosts == nil ? try socket.localAddress().unmapped.with(port: known.asked.port ?? 0) : known.asked
        _ = try enter(socket, .udp, asked: asked, origin: known.origin)
        return result
    }

    /// Notes that a node talks to a server outside the cluster. Name servers do not count.
    ///
    /// - Parameter isServer: evaluated only for a new address.
    func noteOutsideServer(at address: SocketAddress, if isServer: @autoclosure () -> Bool) {
        guard let node, address.port != NameService.port, book.wants(outsideServer: address.asPeer, of: node),
            isServer(), !ObserverPort.isAt(address.asPeer)
        else { return }
        book.record(.usedOutsideServer(node: node, address.asPeer))
    }

    /// Notes that a program uses a Unix socket, and returns the answer to its call.
    func reach(unixPath path: String, of call: InterceptedCall) throws(SystemCallError) -> InterceptedCall.Result? {
        if loopback.hosts != nil, NameService.rivals.contains(path) { return .refused }
        let absolute = call.absolute(unixPath: path)
        if let answer = try guardUnixSocket(absolute, call) { return answer }
        guard let node else { return nil }
        let isShared =
            loopback.seal.map { absolute.hasPrefix("@") || !$0.actualPath(of: absolute).isWithin($0.folder) } ?? false
        if isShared, book.hasFixedName(unixSocket: absolute) {
            let text =
                "the nodes use the Unix socket \(ReadableText.harmless(absolute)). "
                + "Every cluster on this machine reaches the same socket by that name, "
                + "so temporary clusters and your own cluster could disturb each other. Give the socket a relative path"
            book.remark(text, on: [], limitsFaults: false, isAboutSharedSocket: true)
        }
        if let other = book.node(atUnixSocket: absolute), other != node {
            let place = ReadableText.harmless(File.split(absolute).name)
            let text =
                " over the Unix socket `\(place)`. "
                + "Network faults do not affect Unix sockets"
                + (isShared ? ". The temporary cluster also uses the same socket name as your own cluster" : "")
            book.remark(
                [.node(node), .text(" talks to "), .node(other), .text(text)],
                on: [node, other]
            )
        }
        return nil
    }
}

extension SocketBook {
    /// Returns where a socket was connected in place of the address that it has dialled.
    package func detour(of socket: borrowing FileDescriptor) throws(SystemCallError) -> SocketAddress? {
        detours[try TCPSocket.inode(of: socket)]?.actual
    }

    /// Records what a socket has dialled, if it is connected elsewhere.
    package func note(_ socket: borrowing FileDescriptor, dialled: SocketAddress, actual: SocketAddress)
        throws(SystemCallError)
    {
        guard actual != dialled.asPeer else { return }
        record(.connected(Detour(inode: try TCPSocket.inode(of: socket), dialled: dialled.asPeer, actual: actual)))
    }
}

extension FileDescriptor {
    /// Connects a program's socket, and returns the answer to its call; nil if the kernel has to wait for the connection.
    fileprivate func connect(to actual: SocketAddress, insteadOf dialled: SocketAddress, throughLoopback: Bool = false)
        -> InterceptedCall.Result?
    {
        if actual.ipFamily != dialled.ipFamily { allowMappedAddresses() }
        do {
            if throughLoopback { try tieToLoopback() }
            return try connectInstead(to: actual == dialled.unmapped ? dialled : actual.mapped(like: dialled))
        } catch {
            return .failure(code: error.code)
        }
    }
}
