/// What a process has done with a socket.
package struct SocketUse: Sendable {
    package enum Kind: Hashable, Sendable {
        /// The port is 0 if the other end has another address.
        case connection(toLocalPort: UInt16)
        case listener(port: UInt16)
        case datagrams(port: UInt16)
        case unix

        package var takesDatagrams: Bool { if case .datagrams = self { true } else { false } }
    }

    package var kind: Kind
    /// The unread bytes; for a listener, the connections that wait to be accepted.
    package var waiting: Int
    /// The bytes that the process has written to a connection or read from it.
    package var movedBytes: UInt64

    package init(_ kind: Kind, waiting: Int = 0, movedBytes: UInt64 = 0) {
        self.kind = kind
        self.waiting = waiting
        self.movedBytes = movedBytes
    }
}
