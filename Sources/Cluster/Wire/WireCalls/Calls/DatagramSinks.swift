import Posix

/// Sockets that take datagrams and never read them.
///
/// A datagram that the wire delays or drops does not leave from the program's socket. So that socket sends it to a sink,
/// and the kernel handles the call as usual: it refuses wrong arguments, returns pending errors, and queues
/// timestamps and the completions of MSG_ZEROCOPY.
struct DatagramSinks {
    private final class Sink {
        let address: SocketAddress
        private let socket: FileDescriptor

        init(at place: SocketAddress) throws(SystemCallError) {
            let socket = try Datagram.socket(for: place)
            try socket.bind(to: place)
            address = try socket.localAddress()
            self.socket = socket
        }
    }

    /// At most one for each address of the machine; all of 127/8 share one.
    private var sinks: [SocketAddress: Sink] = [:]

    /// Returns the address of a sink that has the same route as a destination on this machine.
    mutating func address(like destination: SocketAddress) throws(SystemCallError) -> SocketAddress {
        let place = destination.isLoopback ? destination.ipFamily.loopback : destination.with(port: 0)
        if let known = sinks[place] { return known.address }
        let sink = try Sink(at: place)
        sinks[place] = sink
        return sink.address
    }
}
