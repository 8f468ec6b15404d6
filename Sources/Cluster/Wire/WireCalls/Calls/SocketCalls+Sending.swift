import Posix

/// Carries out the calls that send datagrams.
extension SocketCalls {
    /// The largest payload of a datagram over IPv4. The kernel refuses more, unless it is told to split it.
    private static let maxPayloadBytes = 65_507
    /// The largest payload for ``passOn(_:from:into:)``, which does not check whether the socket has set UDP_SEGMENT.
    private static let packetBytes = 1_200
    private static let maxPlainSenders = 256

    func send(_ call: InterceptedCall) throws(SystemCallError) {
        let buffer = UnsafeMutableRawBufferPointer.allocate(
            byteCount: InterceptedCall.datagramBufferBytes,
            alignment: 16
        )
        defer { buffer.deallocate() }
        if let sender = plainSenders[call.key], try passOn(call, from: sender, into: buffer) { return }
        let socket = try calls.descriptor(of: call, keeping: &sendingThread)
        guard socket.ipProtocol == .udp else { return finish(call, try answerOtherSend(call, buffer)) }
        var result: InterceptedCall.Result?
        for index in 0..<call.datagramCount {
            do throws(SystemCallError) {
                let datagram = try call.datagram(index, into: buffer)
                if try !carry(datagram, from: socket, of: call) {
                    // The kernel can send a single datagram itself, and knows how to wait for room.
                    if call.datagramCount == 1 { break }
                    try datagram.send(from: socket)
                }
                result = try call.sent(datagram, index)
            } catch {
                if index == 0, error.call == "process_vm_readv", error.isPermissionDenied { throw error }
                result = result ?? .failure(code: error.code)
                break
            }
        }
        finish(call, result)
    }

    /// Returns the answer to a send on anything but a UDP socket.
    private func answerOtherSend(_ call: InterceptedCall, _ buffer: UnsafeMutableRawBufferPointer)
        throws(SystemCallError)
        -> InterceptedCall.Result?
    {
        // A program with many descriptors can have a file or a TCP socket under a watched number.
        if InterceptedCall.watchedDescriptors.contains(call.descriptor) { return nil }
        let sent = try call.datagram(0, into: buffer)
        if case .unix(let path) = sent.address { return reach(unixPath: path, of: call) }
        // Such a connection would pass the wire. Programs fall back on `connect`.
        return sent.opensConnection && sent.address?.isOfThisMachine == true ? .switchedOff : nil
    }

    /// Answers the usual call without taking the caller's socket, which would cost as much as everything else: one small
    /// datagram to another node, whose addresses need no translation. Returns false for any other call.
    private func passOn(_ call: InterceptedCall, from sender: Binding, into buffer: UnsafeMutableRawBufferPointer)
        throws(SystemCallError) -> Bool
    {
        guard call.datagramCount == 1, let traffic, let datagram = try? call.datagram(0, into: buffer),
            datagram.segmentBytes == 0, datagram.payload.count <= Self.packetBytes,
            let dialled = datagram.address?.unmapped, let port = dialled.port, port != NameService.port,
            !dialled.isGroup
        else { return false }
        let destination = book.destination(dialled, .udp, from: host)
        let route = route(from: sender, to: destination, dialled: dialled)
        guard route.to != route.from, destination.address == dialled, route.source == route.actualSource else {
            return false
        }
        finish(call, traffic.carry(datagram.payload, route) ? nil : try call.sent(datagram, 0))
        return true
    }

    /// Sends, delays or drops a datagram. Returns false if the caller has to send it unchanged.
    private func carry(
        _ datagram: Datagram,
        from socket: borrowing FileDescriptor,
        of call: InterceptedCall
    ) throws(SystemCallError) -> Bool {
        guard let dialled = datagram.isAddressed ? datagram.address : try? socket.peerAddress(), let port = dialled.port
        else { return false }
        if port == NameService.port, try names.answers(datagram, from: socket) { return true }
        if dialled.isGroup {
            return try carry(datagram, toGroup: dialled, from: socket, of: call)
        }
        let destination = book.destination(dialled, .udp, from: host)
        if node != nil, destination.node != nil {
            try deliver(datagram, to: destination, dialled: dialled, from: socket, of: call)
        } else if destination.address != dialled.unmapped, !dialled.isAny || !loopback.isPlain {
            var redirected = datagram
            redirected.send(to: destination.address.mapped(like: try socket.localAddress()))
            try redirected.send(from: socket)
        } else {
            return false
        }
        return true
    }

    /// Gives each node that listens a datagram of its own. A translated socket would miss the real broadcast.
    private func carry(
        _ datagram: Datagram,
        toGroup group: SocketAddress,
        from socket: borrowing FileDescriptor,
        of call: InterceptedCall
    ) throws(SystemCallError) -> Bool {
        let port = group.port ?? 0
        let receivers = book.groupReceivers(on: port).filter { !$0.asked.isMulticast || $0.asked == group.unmapped }
        if loopback.isPlain {
            guard let node, receivers.contains(where: { $0.node != node }) else { return false }
            book.remark(
                "the nodes send \(group.isMulticast ? "multicasts" : "broadcasts") to \(group.unmapped), which are not seen "
                    + "and which faults do not reach; `hosts: separate` in cluster.yaml carries them",
                on: [node]
            )
            return false
        }
        // Without SO_BROADCAST, the kernel returns EACCES.
        if !group.isMulticast, !socket.mayBroadcast { return false }
        for receiver in receivers where receiver.node != node || !group.isMulticast || socket.loopsMulticast {
            let address = receiver.actual.isAny ? .loopbackIPv4(port: port) : receiver.actual
            let destination = AddressBook.Destination(node: receiver.node, address: address, binding: receiver)
            try deliver(datagram, to: destination, dialled: group, from: socket, of: call)
        }
        return true
    }

    /// Passes a datagram for a node to the ``NodeTraffic``, one segment after the other, and sends what that lets pass.
    private func deliver(
        _ datagram: Datagram,
        to destination: AddressBook.Destination,
        dialled: SocketAddress,
        from socket: borrowing FileDescriptor,
        of call: InterceptedCall
    ) throws(SystemCallError) {
        let whole = datagram.payload
        let size = datagram.segmentBytes > 0 ? datagram.segmentBytes : socket.segmentBytes
        if size == 0, whole.count > Self.maxPayloadBytes { throw .tooLong(datagram: dialled) }
        // The kernel tells a connected socket at its next call that nobody has listened.
        if !datagram.isAddressed, let error = try socket.pendingError(of: "send", about: "\(dialled)") { throw error }
        let local = try boundAddress(of: socket)
        var segment = datagram
        if destination.address != dialled.unmapped { segment.send(to: destination.address.mapped(like: local)) }
        guard let sender = try sender(socket, at: local.unmapped, of: call) else {
            return try segment.send(from: socket)
        }
        let route = route(from: sender, to: destination, dialled: dialled.unmapped)
        // The entry stays right: a new UDP socket gets a watched number through a call that clears all entries.
        if datagram.isAddressed, size == 0, destination.address == dialled.unmapped, route.source == route.actualSource,
            InterceptedCall.watchedDescriptors.contains(call.descriptor), plainSenders.count < Self.maxPlainSenders
        {
            plainSenders[call.key] = sender
        }
        for start in stride(from: 0, to: max(whole.count, 1), by: size == 0 ? .max : size) {
            segment.payload = UnsafeRawBufferPointer(rebasing: whole.dropFirst(start).prefix(size == 0 ? .max : size))
            guard route.to == route.from || traffic?.carry(segment.payload, route) == true else { continue }
            if route.source == route.actualSource {
                try segment.send(from: socket)
            } else if route.source.port == route.actualSource.port, sender.actual.isAny {
                try segment.send(from: socket, as: route.source)
            } else {
                try route.send(segment.payload, noting: book)
            }
        }
    }

    /// Returns a socket's own address. Binds the socket first if it has none, as the kernel would when sending.
    private func boundAddress(of socket: borrowing FileDescriptor) throws(SystemCallError) -> SocketAddress {
        let local = try socket.localAddress()
        guard local.port == 0 else { return local }
        if !loopback.isPlain { socket.allowMappedAddresses() }
        try socket.bind(to: local)
        return try socket.localAddress()
    }

    /// Returns the entry of a socket that sends, and makes one if the book has none; nil for a socket of a command.
    private func sender(
        _ socket: borrowing FileDescriptor,
        at local: SocketAddress,
        of call: InterceptedCall
    ) throws(SystemCallError) -> Binding? {
        guard let node else { return nil }
        let known = book.socket(of: node, .udp, actuallyAt: local)
        if let known, known.origin == .program { return known }
        // The kernel may have given the port of a closed socket to this one.
        if let known, known.inode == (try TCPSocket.inode(of: socket)) { return known }
        remarkIfUnwatched(call.descriptor)
        return try enter(socket, .udp, asked: local, origin: .sending)
    }

    private func route(from sender: Binding, to destination: AddressBook.Destination, dialled: SocketAddress)
        -> DatagramRoute
    {
        let target = destination.address
        // The kernel gives a datagram from the wildcard the address that lies nearest to its destination.
        func definite(_ address: SocketAddress, towards other: SocketAddress) -> SocketAddress {
            let isFit = !address.isAny && !address.isGroup
            if isFit, address.ipFamily == target.ipFamily { return address }
            let isNear = other.isLoopback || other.isAny || other.ipFamily != target.ipFamily
            return (isNear ? target.ipFamily.loopback : other).with(port: address.port ?? 0)
        }
        let actual = definite(sender.actual, towards: target)
        var source = definite(
            loopback.published(sender.asked, by: sender.node),
            towards: dialled.isGroup ? target : dialled
        )
        if let peer = destination.binding?.peer, peer == actual || sender.actual.isAny && peer.port == actual.port {
            source = peer
        }
        return DatagramRoute(
            from: sender.node,
            to: destination.node ?? sender.node,
            source: loopback.isPlain ? actual : source,
            actualSource: actual,
            destination: target,
            hasReceiver: destination.binding != nil
        )
    }
}

extension InterceptedCall {
    fileprivate var key: SIMD2<Int32> { SIMD2(thread, descriptor) }
}
