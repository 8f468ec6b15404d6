import Posix

/// Delivers a datagram whose destination is known.
///
/// The program's own socket sends it whenever that gives the right addresses at the right time. Otherwise that socket
/// sends it to a sink, and the receiver gets a duplicate from a socket that borrows the sender's port.
extension SocketCalls {
    private static let maxPlainSenders = 256

    /// Sends a datagram whose sender or receiver is not a node.
    func send(
        _ datagram: Datagram,
        unobservedTo destination: SocketBook.Destination,
        from socket: borrowing FileDescriptor,
        at local: SocketAddress
    ) throws(SystemCallError) {
        guard loopback.copy != nil else { return try datagram.send(from: socket) }
        let target = destination.address
        let actual = (datagram.chosenSource?.with(port: local.port ?? 0) ?? local).asSource(towards: target)
        let published = loopback.asked(for: actual)
        let isMissed = Datagram.hasReceiver(at: target, from: actual) == false
        // A service of the machine has to see the actual port, because nobody translates its answer.
        if published != actual, isMissed || destination.isInCopy || destination.node != nil,
            Datagram.hasReceiver(at: target, from: published) == true, Datagram.canBorrow(published)
        {
            try sink(datagram, from: socket, insteadOf: target)
            let header = datagram.header(from: socket, over: target.ipFamily)
            for segment in datagram.segments(from: socket) {
                try Datagram(segment, to: target).send(as: published, with: header)
            }
        } else if isMissed {
            try datagram.bounce(off: target, to: socket)
        } else {
            try datagram.send(from: socket)
        }
    }

    /// Gives each node that listens a datagram of its own. A translated socket would miss the real broadcast.
    func carry(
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
                "the nodes send \(group.isMulticast ? "multicasts" : "broadcasts") to \(group.unmapped). The "
                    + "supervisor does not see them, and network faults do not affect them. "
                    + "To change that, set `hosts: separate` in cluster.yaml",
                on: [node]
            )
            if receivers.contains(where: { $0.node != node && book.isGuarded($0.node) }) {
                let text =
                    "datagrams to \(group.unmapped) also reach private nodes, because all nodes share one IP address. "
                    + "To prevent that, set `hosts: separate` in cluster.yaml"
                book.remark(text, on: [node], limitsFaults: false)
            }
            return false
        }
        if !group.isMulticast, !socket.mayBroadcast { throw .noBroadcast }
        let local = try boundAddress(of: socket)
        let sender = try sender(socket, at: local.unmapped, of: call)
        let localhost = loopback.hosts == nil ? group.ipFamily.loopback : .loopbackIPv4(port: 0)
        if datagram.isZeroCopy { try sink(datagram, from: socket, insteadOf: localhost) }
        // A broadcast on the loopback reaches all sockets with which a node shares a port; a unicast only one.
        let everybody = loopback.hosts == nil && group.ipFamily == .ipv4 ? .ipv4(0x7FFF_FFFF, port: 0) : localhost
        let header = datagram.header(from: socket, over: group.ipFamily, isMulticast: group.isMulticast)
        let segments = datagram.segments(from: socket)
        var reached: Set<SocketAddress> = []
        for receiver in receivers where receiver.node != node || !group.isMulticast || socket.loopsMulticast {
            // No NAT forwards a datagram for a group, and no private node has asked for one.
            if let node, node != receiver.node, book.isGuarded(receiver.node) || book.gateway(of: node) != nil {
                continue
            }
            let address = receiver.actual.isAny ? everybody.with(port: receiver.actual.port ?? 0) : receiver.actual
            if reached.contains(address) { continue }
            reached.insert(address)
            guard let sender else {
                let single = address.isBroadcast ? localhost.with(port: address.port ?? 0) : address
                try Datagram(datagram.payload, to: single.mapped(like: local)).send(from: socket)
                continue
            }
            let destination = SocketBook.Destination(node: receiver.node, address: address, binding: receiver)
            // Connecting has given an unbound socket the machine's address, where no node is.
            let isUnbound = loopback.hosts != nil && sender.origin == .sending
            var route = DatagramRoute(from: sender, as: isUnbound ? localhost : nil, to: destination, loopback)
            route.header = header
            try pass(segments, route)
        }
        return true
    }

    /// Sends a datagram to a node from the program's own socket if that changes nothing, and otherwise in its name.
    func deliver(
        _ datagram: Datagram,
        _ route: DatagramRoute,
        from socket: borrowing FileDescriptor,
        _ sender: Binding,
        of call: InterceptedCall
    ) throws(SystemCallError) {
        var route = route
        // A zero-copy datagram goes to the sink, because the kernel may read our buffer after we have freed it.
        let mayLeave =
            !datagram.isZeroCopy && route.crossing == nil && (route.staysOnHost || traffic?.isClear(route) == true)
        if mayLeave, loopback.copy != nil, sender.peer != nil || socket.receivesErrors,
            Datagram.hasReceiver(at: route.destination, from: route.source) == false
        {
            try datagram.bounce(off: route.destination, to: socket)
            route.isSent = true
        } else if mayLeave, route.source.port == route.actualSource.port {
            try datagram.send(from: socket, as: route.source == route.actualSource ? nil : route.source)
            route.isSent = true
            // The entry stays right: a new UDP socket gets a watched number through a call that clears all entries.
            if datagram.isAddressed, call.datagramCount == 1, loopback.copy == nil, route.source == route.actualSource,
                InterceptedCall.watchedDescriptors.contains(call.descriptor), plainSenders.count < Self.maxPlainSenders,
                socket.segmentBytes == 0
            {
                plainSenders[call.key] = sender
            }
        } else {
            try sink(datagram, from: socket, insteadOf: route.destination)
            route.header = datagram.header(from: socket, over: route.destination.ipFamily)
        }
        try pass(datagram.segments(from: socket), route)
    }

    /// Hands a datagram of the client to the daemon. Returns false if it is for no node.
    func carry(
        _ datagram: Datagram,
        ofClientTo target: SocketAddress,
        from socket: borrowing FileDescriptor,
        of call: InterceptedCall
    ) throws(SystemCallError) -> Bool {
        guard let client, target.isOfThisMachine else { return false }
        _ = try boundAddress(of: socket)
        for segment in datagram.segments(from: socket) {
            let request = ClientLinkRequest(dialled: target, target: target, payload: Array(segment))
            if client.ask(request, on: socket, for: call) == nil { return false }
        }
        try sink(datagram, from: socket, insteadOf: target)
        return true
    }

    /// Gives the sender all effects of its call, while the datagram reaches nobody; see ``DatagramSinks``.
    private func sink(
        _ datagram: Datagram,
        from socket: borrowing FileDescriptor,
        insteadOf destination: SocketAddress
    ) throws(SystemCallError) {
        var lost = datagram
        lost.send(to: try book.sinks.address(like: destination).mapped(like: try socket.localAddress()))
        try lost.send(from: socket)
    }

    /// Gives each segment to the ``NodeTraffic``, and sends those that no fault delays or drops.
    private func pass(_ segments: [UnsafeRawBufferPointer], _ route: DatagramRoute) throws(SystemCallError) {
        for segment in segments {
            if route.staysOnHost || traffic?.carry(segment, route) == true {
                try route.send(segment, noting: book)
            }
        }
    }
}

extension Datagram {
    /// Sends the datagram to an actual address where nobody listens. The kernel reports that to a connected socket only
    /// if the address is its peer.
    fileprivate func bounce(off closed: SocketAddress, to socket: borrowing FileDescriptor) throws(SystemCallError) {
        try socket.withPeer(closed) { () throws(SystemCallError) in try send(from: socket) }
    }
}
