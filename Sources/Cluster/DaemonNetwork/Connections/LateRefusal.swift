import Posix
import WireCalls

/// Keeps a program's `connect` waiting, and refuses it at a chosen moment.
///
/// Only a reset that acknowledges the SYN gives ECONNREFUSED, and only root can forge one. So a socket of ours takes the SYN
/// in a simultaneous open (RFC 9293, section 3.5). Its packets have a TTL that the program's socket ignores, except for the
/// reset with which it closes.
final class LateRefusal {
    private static let hops: (ignored: Int32, usual: Int32, max: Int32) = (1, 64, 255)

    private let family: SocketAddress.IPFamily
    private var peer: FileDescriptor?
    /// The answer to the program's call; nil if the kernel has to finish it.
    let result: InterceptedCall.Result?

    init(of program: borrowing FileDescriptor, _ dial: Dial) throws(SystemCallError) {
        var local = try program.localAddress()
        if local.port == 0 {
            try program.bind(to: local)
            local = try program.localAddress()
        }
        let source = local.unmapped.asSource(towards: dial.dialled.ipFamily.loopback)
        family = source.ipFamily
        let socket = try StreamSocket.makeSharing(for: source)
        try socket.bind(source: source)
        try socket.resetWhenClosed()
        try socket.setHopLimit(Self.hops.ignored, over: family)
        // The program has not dialled yet, so our socket has to ignore the kernel's answer to its own SYN.
        try socket.requireHopLimit(Self.hops.max, over: family)
        _ = try socket.connect(to: source)
        try socket.requireHopLimit(0, over: family)
        try program.requireHopLimit(Self.hops.ignored + 1, over: family)
        result = try program.connectInstead(to: try socket.localAddress().mapped(like: local))
        peer = consume socket
    }

    func refuse() throws(SystemCallError) {
        guard let socket = peer.take() else { return }
        try socket.setHopLimit(Self.hops.usual, over: family)
    }
}
