/// Marks a port at which a verb listens to the nodes, so that the wire does not take the verb for a server of theirs.
package final class ObserverPort {
    private let mark: FileDescriptor?

    /// The mark lasts as long as this object.
    package init(_ address: SocketAddress) throws(SystemCallError) {
        mark = try StreamSocket.mark(abstractName: Self.name(of: address))
    }

    package static func isAt(_ address: SocketAddress) -> Bool {
        (try? StreamSocket.isAnyMarked(abstractNames: [name(of: address)])) == true
    }

    private static func name(of address: SocketAddress) -> String { "supervisor-observer-\(address)" }
}
