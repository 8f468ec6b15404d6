import Posix

/// Carries out `bind` and `listen`, and enters the sockets in the address book.
///
/// Both happen here, and not in the kernel after the answer, so that a socket is in the book before anybody can reach it.
extension SocketCalls {
    func bind(_ call: InterceptedCall) throws(SystemCallError) {
        guard let given = try call.address() else { return calls.proceed(call.id) }
        if case .unix(let path) = given {
            let absolute = call.absolute(unixPath: path)
            if let node { book.record(.boundUnixSocket(node: node, path: absolute)) }
            if absolute.hasPrefix("/") { gate?.noticeWrite(to: absolute, .newFile, of: name) }
            return calls.proceed(call.id)
        }
        let socket = try calls.descriptor(of: call)
        if gate != nil, socket.ipProtocol == .udp { try socket.dropForeignDatagrams() }
        guard let transport = socket.ipProtocol, !given.isLinkLocal || given.isMulticast && !loopback.isPlain else {
            return calls.proceed(call.id)
        }
        let asked = given.unmapped
        // A gateway is another machine. STUN clients bind their outer address to find out whether there is a NAT.
        if book.node(behind: asked) != nil { return calls.end(call.id, .addressNotAvailable) }
        // A TCP socket without a port of its own is entered if it listens. Go probes the stack with such sockets.
        if asked.port == 0, transport == .tcp { return calls.proceed(call.id) }
        do throws(SystemCallError) {
            var actual = try actualAddress(for: socket, transport, asked, of: call)
            if gate != nil, transport == .tcp, actual.isOfThisMachine { actual = actual.onLoopbackDevice }
            if loopback.hosts != nil, actual.ipFamily == .ipv4 || actual.port == 0 { socket.allowMappedAddresses() }
            let address = actual == asked ? given : actual.mapped(like: given)
            if transport == .udp, actual.port == 0, socket.sharesPort {
                try bindToFreePort(socket, of: address)
            } else {
                try bind(socket, to: address, transport)
            }
            let origin: Binding.Origin = transport == .tcp ? .reserved : asked.port == 0 ? .kernel : .program
            _ = try enter(socket, transport, asked: asked, origin: origin)
            calls.end(call.id, .success)
            guard asked.port != 0, transport == .udp else { return }
            traffic?.opened(asked, transport, error: nil)
            remarkIfUnwatched(call.descriptor)
        } catch {
            // Before Linux 5.19, a signal makes the kernel repeat a call that was carried out already.
            let inode = try? TCPSocket.inode(of: socket)
            if let node, book.sockets(of: node).contains(where: { $0.inode == inode && $0.asked == asked }) {
                return calls.end(call.id, .success)
            }
            traffic?.opened(asked, transport, error: error)
            calls.end(call.id, .failure(code: error.code))
        }
    }

    func listen(_ call: InterceptedCall) throws(SystemCallError) {
        let socket = try calls.descriptor(of: call)
        if gate != nil, socket.ipProtocol == .tcp, try !socket.localAddress().isLoopback { try socket.tieToLoopback() }
        guard let node, socket.ipProtocol == .tcp, let local = try? socket.localAddress(), local.port != nil else {
            return calls.proceed(call.id)
        }
        let known = book.socket(of: node, .tcp, actuallyAt: local.unmapped)
        do throws(SystemCallError) {
            if traffic?.sendsSlowly == true { socket.limitUnsentBytes() }
            try socket.listen(backlog: call.number)
            let asked = known?.asked ?? loopback.asked(for: local.unmapped)
            _ = try enter(socket, .tcp, asked: asked, origin: local.port == 0 ? .kernel : .program)
            calls.end(call.id, .success)
            traffic?.opened(asked, .tcp, error: nil)
        } catch {
            traffic?.opened(known?.asked ?? local, .tcp, error: error)
            calls.end(call.id, .failure(code: error.code))
        }
    }

    /// Returns the address that a socket gets in place of the one that it has asked for.
    private func actualAddress(
        for socket: borrowing FileDescriptor,
        _ transport: IPProtocol,
        _ asked: SocketAddress,
        of call: InterceptedCall
    ) throws(SystemCallError) -> SocketAddress {
        guard !loopback.isPlain, let port = asked.port else { return asked }
        // The kernel chooses a port that nobody else has. Separate hosts speak IPv4, so ::1 would receive nothing.
        if port == 0 { return loopback.hosts != nil && asked.isLocalhost ? .loopbackIPv4(port: 0) : asked }
        // The kernel refuses an address of another machine.
        guard asked.isMulticast || asked.isOfThisMachine else { return asked }
        // Tornado lets the kernel choose a port for IPv4, which is not translated, and then binds the same one for IPv6.
        if loopback.hosts != nil, transport == .tcp, asked.isAny, port >= MachineServices.firstEphemeralPort,
            let inode = try? TCPSocket.inode(serving: .loopbackIPv4(port: port), .tcp),
            TCPSocket.inodes(heldBy: call.thread).contains(inode)
        {
            return asked
        }
        let published = host.map { loopback.published(asked, by: $0) } ?? asked
        // The wire delivers datagrams for a group itself, so this socket leaves the named port to one for unicasts.
        if asked.isGroup { return published.isGroup ? asked.ipFamily.loopback : published.with(port: 0) }
        let first =
            try loopback.copy.map { copy throws(SystemCallError) in
                // A port that the kernel has chosen is not translated, so a second socket has to meet the first there.
                let isOwn = copy.ports.actual(of: port) == nil && book.isChosenByKernel(port)
                return isOwn ? published : published.with(port: try copy.ports.assign(port))
            } ?? loopback.actual(published)
        // Nodes that share a port to hear broadcasts need one each, or faults could not tell them apart.
        if first.isAny, transport == .udp, socket.sharesPort,
            book.groupReceivers(on: port).contains(where: { $0.node != node && $0.actual.port == first.port })
        {
            return first.with(port: 0)
        }
        // By its published address, the book finds only the latest of the UDP sockets that share a port.
        let own = transport == .udp ? node.flatMap { book.socket(of: $0, .udp, actuallyAt: first) } : nil
        guard loopback.node(at: first) != nil, let other = own ?? book.socket(transport, at: first),
            other.actual == first
        else { return first }
        // Two sockets that could live side by side on a host of their own must not meet at the translated address.
        let sharesDatagrams = transport == .udp && socket.sharesPort
        guard other.node == node else { return sharesDatagrams ? first.with(port: 0) : first }
        // A connected socket hears no broadcasts, so the kernel can choose between the two; see `SharedPort`.
        if sharesDatagrams, other.peer != nil { return first }
        let open = TCPSocket.inodes(heldBy: call.thread)
        let isRepeated = book.sockets(of: other.node).contains {
            $0.asked == asked && $0.transport == transport && open.contains($0.inode)
        }
        return open.contains(other.inode) && (sharesDatagrams || !isRepeated) ? first.with(port: 0) : first
    }

    /// Binds a socket as if the wire had neither sockets nor options of its own on the port.
    private func bind(
        _ socket: borrowing FileDescriptor,
        to address: SocketAddress,
        _ transport: IPProtocol
    ) throws(SystemCallError) {
        var reuses = socket.reusesAddress
        if reuses, transport == .udp, try meetsExclusiveWildcard(address) { reuses = false }
        do {
            try socket.bind(to: address, reusingAddress: reuses)
        } catch let error where error.isAddressInUse && transport == .udp && address.isAny {
            // A datagram may have borrowed the port for a moment.
            CurrentProcess.yieldProcessor()
            try socket.bind(to: address, reusingAddress: reuses)
        } catch let error
            where error.isAddressInUse && transport == .tcp && book.exclusiveSources.contains(address.port ?? 0)
        {
            // The relay may still hold this port. SO_REUSEADDR skips its socket, but not the program's, which lack the option.
            try socket.bind(to: address, reusingAddress: true)
        }
    }

    /// Binds a UDP socket with SO_REUSEADDR or SO_REUSEPORT to an unused port.
    ///
    /// If we bound it to port 0, the kernel could pick a port that another socket with these options already uses, and
    /// the two sockets would receive each other's datagrams. We cannot turn SO_REUSEPORT off during `bind`, because the
    /// program could then not attach a filter later. So we first bind a temporary socket without these options to find
    /// a free port.
    private func bindToFreePort(_ socket: borrowing FileDescriptor, of address: SocketAddress) throws(SystemCallError) {
        func freePort() throws(SystemCallError) -> UInt16? {
            let probe = try Datagram.socket(for: address.unmapped)
            try probe.bind(to: address.unmapped)
            return try probe.localAddress().port
        }
        do throws(SystemCallError) {
            try socket.preferring(port: socket.hasOwnPortRange ? nil : try freePort()) { () throws(SystemCallError) in
                try socket.bind(to: address, reusingAddress: false)
            }
        } catch {
            // The port has just been taken, or the address is wrong. The program gets the kernel's own answer.
            try socket.bind(to: address)
        }
    }

    /// Returns whether an open UDP socket has the port on all addresses, and has not asked to share it.
    private func meetsExclusiveWildcard(_ address: SocketAddress) throws(SystemCallError) -> Bool {
        let families = address.isAny ? [address.ipFamily, .ipv4] : [address.ipFamily]
        let rivals = families.compactMap { book.socket(.udp, at: $0.any.with(port: address.port ?? 0)) }
        let inodes = rivals.filter(\.isExclusive).map(\.inode)
        if inodes.isEmpty { return false }
        return try TCPSocket.serving(.udp).contains { inodes.contains($0.inode) }
    }

    /// Enters a socket that has its port in the book, and returns the entry; nil for a socket of a command.
    func enter(
        _ socket: borrowing FileDescriptor,
        _ transport: IPProtocol,
        asked: SocketAddress,
        origin: Binding.Origin
    ) throws(SystemCallError) -> Binding? {
        guard let node else { return nil }
        let actual = try socket.localAddress().unmapped
        var binding = Binding(
            node: node,
            transport,
            asked: asked.port == 0 ? asked.with(port: actual.port ?? 0) : asked,
            actual: actual,
            origin: origin,
            inode: try TCPSocket.inode(of: socket)
        )
        if transport == .udp {
            binding.peer = try? socket.peerAddress().unmapped
            // Delayed datagrams are sent from a second socket with the same port.
            binding.isExclusive = actual.isAny && !socket.reusesAddress
            if binding.isExclusive { try socket.allowSharingPort() }
        }
        if origin == .program {
            remarkIfShared(binding)
            names.remarkIfShadowed()
        }
        book.record(.bound(binding))
        return binding
    }

    /// Tells the user if two nodes have the same port, as SO_REUSEPORT allows.
    private func remarkIfShared(_ binding: Binding) {
        guard let other = book.socket(binding.transport, at: binding.actual), other.node != binding.node,
            other.actual == binding.actual,
            (try? TCPSocket.serving(binding.transport))?.contains(where: { $0.inode == other.inode }) == true
        else { return }
        book.remark(
            "several nodes listen on \(binding.transport.rawValue.uppercased()) port \(binding.asked.port ?? 0), so "
                + "the supervisor cannot tell them apart when it applies network faults. "
                + "To give each node its own IP address, set `hosts: separate` in cluster.yaml",
            on: [binding.node, other.node]
        )
    }
}

extension InterceptedCall {
    /// Returns a path of a Unix socket in a form that is the same for all processes.
    func absolute(unixPath path: String) -> String {
        if path.isEmpty || path.utf8.first == 0 { return "@" + path.dropFirst() }
        let (folder, name) = File.split(path.hasPrefix("/") ? path : "/proc/\(thread)/cwd/\(path)")
        return "\((try? Directory.canonicalPath(folder)) ?? folder)/\(name)"
    }
}
