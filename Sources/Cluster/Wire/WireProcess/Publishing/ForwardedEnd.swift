import EventLoop
import Posix

/// One of the two sockets of a connection through a published port. It passes on what it reads, the end of the stream, and
/// a reset. It reads only when the other socket has taken the previous bytes.
final class ForwardedEnd: EventSource {
    private let socket: FileDescriptor
    private unowned let wire: WireProcess
    /// The two ends keep each other alive until ``close(resetting:)``.
    private var peer: ForwardedEnd?
    private var unsent: ArraySlice<UInt8> = []
    private var isConnecting = false
    private var hasReadAll = false
    /// Whether a write has failed. The socket may still hold an answer, such as a server's refusal of a large upload.
    private var isBroken = false

    private init(_ socket: consuming FileDescriptor, _ wire: WireProcess) {
        self.socket = socket
        self.wire = wire
    }

    static func join(
        _ accepted: consuming FileDescriptor,
        _ unused: consuming FileDescriptor,
        dialling target: SocketAddress,
        _ wire: WireProcess
    ) {
        let (client, server) = (ForwardedEnd(accepted, wire), ForwardedEnd(unused, wire))
        client.peer = server
        server.peer = client
        wire.forwardedEndCount += 2
        do throws(SystemCallError) {
            server.isConnecting = try server.socket.connect(to: target) != .connected
            for end in [client, server] {
                try end.socket.setNoDelay()
                // If this process is killed, nobody must take half of a stream for the whole.
                try end.socket.resetWhenClosed()
                try end.watch()
            }
        } catch {
            client.close(resetting: true)
        }
    }

    private var wantsInput: Bool {
        !hasReadAll && peer.map { $0.unsent.isEmpty && !$0.isConnecting && !$0.isBroken } == true
    }

    override func ready(_ readiness: Readiness) {
        guard let peer else { return }
        isConnecting = false
        if !unsent.isEmpty { unsent = unsent.dropFirst(unsent.withUnsafeBytes(send)) }
        do throws(SystemCallError) {
            if wantsInput { try read(for: peer) }
            let ends = [self, peer]
            if ends.allSatisfy(\.isBroken) || ends.contains(where: { $0.isBroken && $0.hasReadAll }) {
                return close(resetting: true)
            }
            if ends.allSatisfy(\.hasReadAll) { return close(resetting: false) }
            for end in ends { try end.watch() }
        } catch {
            close(resetting: true)
        }
    }

    private func read(for peer: ForwardedEnd) throws(SystemCallError) {
        switch try socket.receive(into: wire.input) {
        case .bytes(let count):
            let bytes = UnsafeRawBufferPointer(rebasing: wire.input[..<count])
            peer.unsent = ArraySlice(bytes.dropFirst(peer.send(bytes)))
        case .endOfFile:
            hasReadAll = true
            if !isBroken { try peer.socket.shutdownWriting() }
        case .wouldBlock: break
        }
    }

    /// Returns how many of the bytes need not be sent again.
    private func send(_ bytes: UnsafeRawBufferPointer) -> Int {
        do {
            return if case .bytes(let count) = try socket.send(bytes) { count } else { 0 }
        } catch {
            isBroken = true
            return bytes.count
        }
    }

    /// A socket that waits for nothing leaves the loop, which would otherwise report its hang-up in every turn.
    private func watch() throws(SystemCallError) {
        var interest: Readiness = wantsInput ? .readable : []
        if isConnecting || !unsent.isEmpty { interest.insert(.writable) }
        if interest.isEmpty {
            wire.loop.deregister(self)
        } else if isRegistered {
            try wire.loop.modify(self, interest: interest)
        } else {
            try wire.loop.register(socket.rawValue, source: self, interest: interest)
        }
    }

    private func close(resetting: Bool) {
        for case let end? in [self, peer] {
            // Setting this option cannot fail for an open socket.
            try? end.socket.resetWhenClosed(resetting)
            wire.loop.deregister(end)
            end.peer = nil
            wire.forwardedEndCount -= 1
        }
    }
}
