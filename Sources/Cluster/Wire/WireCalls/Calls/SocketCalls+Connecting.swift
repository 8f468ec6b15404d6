import Basics
import ClusterConfig
import Posix

/// A call of `connect` from one node to another.
package struct Dial {
    package let from: Int
    package let to: Int
    /// The address as the program has given it.
    package let dialled: SocketAddress
    /// The actual address of the target.
    package let target: SocketAddress
    /// The address that the target has to see the connection come from; nil for the usual one.
    package let source: SocketAddress?

    /// Connects a program's socket straight to the target, and returns the answer to its call.
    package func connectDirectly(_ socket: borrowing FileDescriptor) -> InterceptedCall.Result? {
        socket.connect(to: target, insteadOf: dialled)
    }
}

/// Carries out `connect`.
extension SocketCalls {
    func connect(_ call: InterceptedCall) throws(SystemCallError) {
        guard let dialled = try call.address() else { return calls.proceed(call.id) }
        if case .unix(let path) = dialled { return finish(call, reach(unixPath: path, of: call)) }
        let mayBeNameServer = loopback.hosts != nil && dialled.port == NameService.port
        guard mayBeNameServer || dialled.isOfThisMachine else { return calls.proceed(call.id) }
        let socket = try calls.descriptor(of: call)
        if socket.ipProtocol == .udp { return finish(call, try connectDatagrams(socket, to: dialled, call)) }
        guard socket.isUnusedTCP, dialled.isOfThisMachine else { return calls.proceed(call.id) }
        let destination = book.destination(dialled, .tcp, from: host)
        // Servers trust clients on their own host, and know them by the address of `localhost`.
        let isLocalClient = destination.node == host && (dialled.isLocalhost || dialled.isAny)
        let source = isLocalClient ? nil : try bindSource(of: socket, towards: destination)
        guard let node, let traffic, let to = destination.node, to != node else {
            // Even an address that stays as it is gets dialled here: a node could begin to listen there before the
            // kernel has carried out the call, and that connection would pass all faults.
            return finish(call, socket.connect(to: destination.address, insteadOf: dialled))
        }
        let dial = Dial(from: node, to: to, dialled: dialled, target: destination.address, source: source)
        do {
            try traffic.connect(socket, dial) { finish(call, $0) }
        } catch let error where !error.isOutOfDescriptors || !loopback.isPlain {
            calls.end(call.id, .failure(code: error.code))
        }
    }

    /// Lets a connection to a node come from the caller's own host. Returns the address that it comes from, if that is
    /// a particular one.
    private func bindSource(
        of socket: borrowing FileDescriptor,
        towards destination: AddressBook.Destination
    ) throws(SystemCallError) -> SocketAddress? {
        guard destination.node != nil, destination.address.ipFamily == .ipv4 else { return nil }
        let local = try socket.localAddress()
        guard let host, loopback.hosts != nil else {
            let asked = node.flatMap { book.socket(of: $0, .tcp, actuallyAt: local.unmapped)?.asked } ?? local.unmapped
            return asked.isAny || asked.ipFamily != .ipv4 ? nil : asked.with(port: 0)
        }
        let own = loopback.address(of: host, port: 0)
        if local.isAny, local.port == 0 {
            socket.allowMappedAddresses()
            try socket.bind(source: own.mapped(like: local))
        }
        return own
    }

    /// Sets the peer of a UDP socket. That sends nothing; resolvers do it just to sort addresses.
    private func connectDatagrams(
        _ socket: borrowing FileDescriptor,
        to dialled: SocketAddress,
        _ call: InterceptedCall
    ) throws(SystemCallError) -> InterceptedCall.Result? {
        if dialled.isLinkLocal || dialled.isGroup { return nil }
        let destination = book.destination(dialled, .udp, from: host)
        if destination.node != nil { remarkIfUnwatched(call.descriptor) }
        if loopback.isPlain { return nil }
        // Connecting changes the actual address of a socket on the wildcard.
        let local = try socket.localAddress().unmapped
        let known = node.flatMap { book.socket(of: $0, .udp, actuallyAt: local) }
        _ = try bindSource(of: socket, towards: destination)
        var result = socket.connect(to: destination.address, insteadOf: dialled)
        // A machine without a network has no route to its name server, and the resolver would not even ask.
        if case .failure = result, dialled.port == NameService.port {
            result = socket.connect(to: .loopbackIPv4(port: NameService.port), insteadOf: dialled)
        }
        if let known { _ = try enter(socket, .udp, asked: known.asked, origin: known.origin) }
        return result
    }

    /// Notes that a program uses a Unix socket, and returns the answer to its call.
    func reach(unixPath path: String, of call: InterceptedCall) -> InterceptedCall.Result? {
        if loopback.hosts != nil, NameService.rivals.contains(path) { return .refused }
        guard let node else { return nil }
        let absolute = call.absolute(unixPath: path)
        if let other = book.node(atUnixSocket: absolute), other != node {
            let place = ReadableText.harmless(File.split(absolute).name)
            let text =
                "\(name) talks to \(NodeName.name(of: other)) over the Unix socket \(place), which faults do not reach"
            let isShared = loopback.copy.map { !absolute.hasPrefix($0.directory + "/") } ?? false
            book.remark(
                text + (isShared ? ", and whose name the copy shares with your own cluster" : ""),
                on: [node, other]
            )
        }
        return nil
    }
}

extension FileDescriptor {
    /// Connects a program's socket, and returns the answer to its call; nil if the kernel has to wait for the connection.
    fileprivate func connect(to actual: SocketAddress, insteadOf dialled: SocketAddress) -> InterceptedCall.Result? {
        if actual.ipFamily != dialled.ipFamily { allowMappedAddresses() }
        do {
            return try connectInstead(to: actual == dialled.unmapped ? dialled : actual.mapped(like: dialled))
        } catch {
            return .failure(code: error.code)
        }
    }
}
