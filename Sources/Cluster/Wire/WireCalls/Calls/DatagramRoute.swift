import ControlAPI
import JSON
import Posix

/// The way of a datagram from one node to another.
package struct DatagramRoute: Equatable, Sendable {
    package let from: Int
    package let to: Int
    /// The address that the receiver has to see the datagram come from.
    let source: SocketAddress
    /// The address that it would come from if the sender's own socket sent it.
    let actualSource: SocketAddress
    /// The actual address of the receiver.
    let destination: SocketAddress
    /// Whether the receiver has a socket there.
    package let hasReceiver: Bool

    /// Sends a datagram without the sender's socket, which may be closed by now. Keeping a duplicate of that socket
    /// instead would keep its port from the node's next process.
    package func send(_ payload: UnsafeRawBufferPointer, noting book: AddressBook) throws(SystemCallError) {
        let datagram = Datagram(payload, to: destination)
        do {
            return try datagram.send(as: source)
        } catch let error where error.isAddressInUse || error.isPermissionDenied {
            let reason = error.isAddressInUse ? "another program has it on all addresses" : "only root may use it"
            let text = "datagrams from UDP port \(source.port ?? 0) arrive from another port, because \(reason)"
            book.remark(text, on: [from], limitsFaults: false)
        }
        try datagram.send(as: actualSource == source ? source.with(port: 0) : actualSource)
    }
}

extension DatagramRoute {
    package init(_ json: JSONValue) throws(DocumentError) {
        let fields = try FieldReader(json)
        self.init(
            from: try fields.integer("from"),
            to: try fields.integer("to"),
            source: try fields.address("source"),
            actualSource: try fields.address("actual"),
            destination: try fields.address("destination"),
            hasReceiver: try fields.bool("received")
        )
    }

    package var json: JSONValue {
        [
            "from": .integer(from), "to": .integer(to), "source": .address(source), "actual": .address(actualSource),
            "destination": .address(destination), "received": .bool(hasReceiver),
        ]
    }
}
