import ClusterFiles
import Posix

/// Applies the verdicts of a ``SealGate`` to a program's calls.
extension SocketCalls {
    /// Records a call on files that the seal is going to refuse.
    package func noticeWrite(_ call: InterceptedCall) { gate?.notice(call, of: name) }

    /// Returns the answer to a call that sends a signal. A copied file may hold the pid of one of the user's servers, and
    /// `pkill` finds them by their names. To a sealed process, they seem to have exited.
    func guardSignal(_ call: InterceptedCall) -> InterceptedCall.Result? {
        guard let pid = call.signalledProcess, let target = gate?.outsider(pid) else { return nil }
        let subject = loopback.seal == nil ? "a job was" : "the temporary nodes were"
        book.remark("\(subject) not allowed to send a signal to \(target)", on: [], limitsFaults: false)
        return .noSuchProcess
    }

    /// Returns whether a socket may send to a destination, and records it if it may not.
    func admits(_ socket: borrowing FileDescriptor, to destination: SocketBook.Destination) throws(SystemCallError)
        -> Bool
    {
        guard let verdict = destination.verdict else { return true }
        gate?.record(verdict, of: name)
        if verdict == .open, socket.ipProtocol == .udp, !destination.address.isOfThisMachine {
            try socket.takeForeignDatagrams()
        }
        return !verdict.isRefused
    }

    /// Returns whether a UDP socket may have a peer. That sends nothing, and programs do it to learn their own address.
    /// So the peer is judged only if the socket's datagrams are not.
    func admits(_ socket: borrowing FileDescriptor, asPeer destination: SocketBook.Destination, _ call: InterceptedCall)
        throws(SystemCallError) -> Bool
    {
        InterceptedCall.watchedDescriptors.contains(call.descriptor) ? true : try admits(socket, to: destination)
    }

    /// Handles a connection to a sealed listener at a non-loopback address of this machine. An IPv6 address is replaced
    /// by ::1. For IPv4 this returns true, and the connecting socket then has to be bound to the device `lo`. A socket
    /// that is bound to `lo` cannot connect to the wire's relay, whose listener is not.
    func leadThroughLoopback(_ destination: inout SocketBook.Destination) -> Bool {
        guard loopback.seal ?? book.visitedSeal != nil, !destination.address.isLoopback,
            destination.node != nil || destination.isInCopy || TCPSocket.isTiedToLoopback(at: destination.address)
        else { return false }
        destination.address = destination.address.onLoopbackDevice
        return !destination.address.isLoopback
    }

    /// Returns the answer to a `connect` to another machine.
    func leave(for dialled: SocketAddress, _ call: InterceptedCall) throws(SystemCallError) -> InterceptedCall.Result? {
        guard gate != nil else { return nil }
        let socket = try calls.descriptor(of: call)
        let destination = destination(dialled, socket.ipProtocol ?? .tcp)
        let isAdmitted =
            try socket.ipProtocol == .udp ? admits(socket, asPeer: destination, call) : admits(socket, to: destination)
        return isAdmitted ? nil : .noNetwork
    }

    /// Returns the answer to a call that reaches for a Unix socket; nil if the kernel may carry it out.
    ///
    /// A private /tmp hides the test's sockets from the nodes, and the nodes' from the test. We connect them.
    ///
    /// - Parameter name: an absolute path, or an abstract name with its `@`.
    func guardUnixSocket(_ name: String, _ call: InterceptedCall) throws(SystemCallError) -> InterceptedCall.Result? {
        guard let seal = gate?.seal ?? book.visitedSeal else { return nil }
        let isAbstract = name.hasPrefix("@")
        let (sealed, real) = isAbstract ? (name, name) : (seal.actualPath(of: name), Directory.resolved(name))
        guard let gate else {
            return sealed != real && NamedUnixSocket.exists(at: sealed) ? try connect(call, toUnixSocket: sealed) : nil
        }
        let isHidden = sealed != real && !NamedUnixSocket.exists(at: sealed)
        let verdict = gate.verdict(onUnixSocket: isHidden ? real : sealed)
        switch verdict {
        case .vacant: return nil
        case .inside, .open: return isHidden ? try connect(call, toUnixSocket: real) : nil
        // A node of the copy may be about to make its own socket of that name.
        case .ofOriginal where isHidden, .refused(_, _, nil) where isHidden: return nil
        case .ofOriginal: gate.record(.refused(.unixSocket, target: sealed, owner: "your own cluster"), of: self.name)
        case .refused: gate.record(verdict, of: self.name)
        }
        return .refused
    }

    private func connect(_ call: InterceptedCall, toUnixSocket path: String) throws(SystemCallError)
        -> InterceptedCall.Result?
    {
        guard call.kind == .connect else { return nil }
        let socket = try calls.descriptor(of: call)
        // The whole path may be too long for an address.
        let folder = try File.open(File.split(path).folder, .folder)
        defer { withExtendedLifetime(folder) {} }
        do {
            return try socket.connectInstead(
                to: .unix(path: "/proc/self/fd/\(folder.rawValue)/\(File.split(path).name)")
            )
        } catch {
            return .failure(code: error.code)
        }
    }
}

extension SocketAddress {
    /// A sealed listener takes only what comes through the loopback device, and Linux routes nothing that way to the other
    /// IPv6 addresses of this machine. So ::1 stands in for them.
    var onLoopbackDevice: SocketAddress {
        ipFamily == .ipv6 && !isAny ? .loopbackIPv6(port: port ?? 0) : self
    }
}
