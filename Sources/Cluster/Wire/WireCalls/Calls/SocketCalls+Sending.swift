import Posix

/// Reads the datagrams of a call, and finds out where each one goes.
extension SocketCalls {
    /// The largest payload for ``passOn(_:from:into:)``, which does not check whether the socket has set UDP_SEGMENT.
    private static let packetBytes = 1_200
    /// How many sockets may be in the middle of a datagram. The pieces of further ones count as datagrams.
    private static let maxUnfinished = 64

    func send(_ call: InterceptedCall) throws(SystemCallError) {
        let buffer = UnsafeMutableRawBufferPointer.allocate(
            byteCount: InterceptedCall.datagramBufferBytes,
            alignment: 16
        )
        defer { buffer.deallocate() }
        if let sender = plainSenders[call.key], passOn(call, from: sender, into: buffer) { return }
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
        if case .unix(let path) = sent.address { return try reach(unixPath: path, of: call) }
        // Such a connection would pass the wire. Programs fall back on `connect`.
        return sent.opensConnection && (gate != nil || sent.address?.isOfThisMachine == true) ? .switchedOff : nil
    }

    /// Answers the usual call without taking the caller's socket, which would cost as much as everything else: one small
    /// datagram on a clear link, whose addresses need no translation. Returns false for any other call.
    private func passOn(_ call: InterceptedCall, from sender: Binding, into buffer: UnsafeMutableRawBufferPointer)
        -> Bool
    {
        guard call.datagramCount == 1, unfinished.isEmpty, let traffic,
            let datagram = try? call.datagram(0, into: buffer),
            datagram.segmentBytes == nil, !datagram.isUnfinished, datagram.payload.count <= Self.packetBytes,
            let dialled = datagram.address?.unmapped, let port = dialled.port, port != NameService.port,
            !dialled.isGroup
        else { return false }
        let destination = self.destination(dialled, .udp)
        guard let to = destination.node, to != sender.node, destination.address == dialled,
            !book.crosses(from: sender.node, to: destination)
        else { return false }
        var route = DatagramRoute(from: sender, as: datagram.chosenSource, to: destination, loopback)
        route.chooseAmongSharers(of: destination, book)
        guard route.source == route.actualSource, route.destination == dialled, traffic.isClear(route) else {
            return false
        }
        route.isSent = true
        _ = traffic.carry(datagram.payload, route)
        calls.proceed(call.id)
        return true
    }

    /// Sends, delays or drops a datagram. Returns false if the caller has to send it unchanged.
    private func carry(
        _ datagram: Datagram,
        from socket: borrowing FileDescriptor,
        of call: InterceptedCall
    ) throws(SystemCallError) -> Bool {
        if !unfinished.isEmpty, let start = unfinished.removeValue(forKey: try TCPSocket.inode(of: socket)) {
            let bytes = start.bytes + datagram.payload
            guard bytes.count <= UInt16.max else { throw .tooLong(datagram: start.address) }
            return try bytes.span.withUnsafeBytes { bytes throws(SystemCallError) in
                var joined = datagram
                joined.payload = bytes
                joined.send(to: start.address)
                if try !carry(joined, from: socket, of: call) { try joined.send(from: socket) }
                return true
            }
        }
        guard let dialled = datagram.isAddressed ? datagram.address : try intendedPeer(of: socket),
            let port = dialled.port,
            port != 0
        else { return false }
        if port == NameService.port, let answer = names.answer(to: datagram.payload) {
            let server = try datagram.isAddressed ? dialled : dialledAddress(of: socket) ?? dialled
            try names.send(answer, from: server.asPeer, to: socket, at: try boundAddress(of: socket))
            return true
        }
        if dialled.isGroup { return try carry(datagram, toGroup: dialled, from: socket, of: call) }
        let destination = self.destination(dialled, .udp)
        guard try admits(socket, to: destination) else { return true }
        if try carry(datagram, ofClientTo: destination.address, from: socket, of: call) { return true }
        if destination.node == nil, !destination.isInCopy {
            noteOutsideServer(at: dialled, if: isServer(at: destination.address, for: socket))
        }
        var crosses = node.map { book.crosses(from: $0, to: destination) } ?? false
        if crosses, try answersClient(at: destination, from: socket) { crosses = false }
        let isCarried = crosses || node != nil && destination.node != nil && !destination.isInCopy
        let mayBeInCopy = loopback.copy != nil && dialled.isLoopback
        guard isCarried || mayBeInCopy || destination.address != dialled.asPeer else { return false }
        if datagram.isUnfinished, unfinished.count < Self.maxUnfinished {
            unfinished[try TCPSocket.inode(of: socket)] = (dialled, Array(datagram.payload))
            return true
        }
        let local = try boundAddress(of: socket)
        var datagram = datagram
        if destination.address != dialled.asPeer { datagram.send(to: destination.address.mapped(like: local)) }
        if isCarried, let sender = try sender(socket, at: local.unmapped, of: call) {
            var route = DatagramRoute(from: sender, as: datagram.chosenSource, to: destination, loopback)
            route.chooseAmongSharers(of: destination, book)
            if route.destination != destination.address { datagram.send(to: route.destination.mapped(like: local)) }
            if crosses {
                let asked = datagram.chosenSource?.with(port: sender.asked.port ?? 0) ?? sender.asked
                route.crossing = book.crossing(from: sender.node, at: asked, to: destination, dialled: dialled)
            }
            try deliver(datagram, route, from: socket, sender, of: call)
        } else {
            try send(datagram, unobservedTo: destination, from: socket, at: local.unmapped)
        }
        return true
    }

    /// Guesses whether a datagram is for a server. One from a port that the node serves to an ephemeral port answers a client.
    private func isServer(at target: SocketAddress, for socket: borrowing FileDescriptor) -> Bool {
        guard let local = try? socket.localAddress().unmapped else { return false }
        if target.port ?? 0 >= MachineServices.firstEphemeralPort, book.socket(.udp, at: local)?.origin == .program {
            return false
        }
        return !target.isOfThisMachine
            || Datagram.hasReceiver(at: target, from: local.asSource(towards: target)) != false
    }

    /// Returns whether a datagram is for a check or a user's client that is connected to the node's inner address. Such a
    /// client stands inside the NAT, and would not get an answer from the gateway.
    private func answersClient(
        at destination: SocketBook.Destination,
        from socket: borrowing FileDescriptor
    ) throws(SystemCallError) -> Bool {
        guard destination.binding == nil, book.node(behind: destination.address) == nil,
            let gateway = node.flatMap(book.gateway),
            Datagram.hasReceiver(at: destination.address, from: gateway) == false
        else { return false }
        let actual = try socket.localAddress().unmapped.asSource(towards: destination.address)
        return [actual, loopback.asked(for: actual)].contains {
            Datagram.hasReceiver(at: destination.address, from: $0) == true
        }
    }

    /// Returns a socket's own address. Binds the socket first if it has none, as the kernel would when sending.
    func boundAddress(of socket: borrowing FileDescriptor) throws(SystemCallError) -> SocketAddress {
        let local = try socket.localAddress()
        guard local.port == 0 else { return local }
        if loopback.hosts != nil { socket.allowMappedAddresses() }
        try socket.bind(to: local)
        return try socket.localAddress()
    }

    /// Returns the entry of a socket that sends, and makes one if the book has none; nil for a socket of a command.
    func sender(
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
        return try enter(socket, .udp, asked: loopback.asked(for: local), origin: .sending)
    }
}

extension InterceptedCall {
    var key: SIMD2<Int32> { SIMD2(thread, descriptor) }
}
