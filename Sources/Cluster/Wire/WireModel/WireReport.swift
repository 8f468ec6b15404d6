import ControlAPI
import JSON
import Supervision

/// What the wire process tells the daemon.
package enum WireReport: Codable, Equatable, Sendable {
    /// The first message to every daemon. What the wire process has kept from an earlier one follows.
    ///
    /// A daemon has to end a wire process with another ``Version/compatibility``. So this report, ``complete`` and
    /// ``WireOrder/end`` keep their form in all versions. Version 0.29 sends no `compatibility`.
    case hello(compatibility: Int?, pid: Int)
    /// Returned to a later daemon: the descriptor of ``WireOrder/keepCalls(node:pid:)``.
    case calls(node: NodeName, pid: Int)
    /// A call that the daemon is to answer, as the bytes of an `InterceptedCall`.
    case call(pid: Int, [UInt8])
    /// The counterpart of ``WireOrder/answering(pid:call:)``, for the calls that the wire process receives.
    case answering(pid: Int, call: UInt64)
    /// The wire process cannot follow ``WireOrder/receiveCalls(pid:)``, because it lacks the descriptor.
    case cannotReceive(pid: Int)
    /// A change in the address book.
    case book(JSONValue)
    /// Reports a link's first datagram with a receiver, and again its first with a type. A cut or an exit resets both.
    case sendsDatagrams(from: NodeName, to: NodeName, areTyped: Bool)
    /// So many more datagrams were dropped because too many waited: for an uplink or a downlink, or else on their way.
    case overflowed(from: NodeName, to: NodeName, count: Int, reason: DropReason? = nil)
    /// The lateness of the messages that the network has delivered since the last such report.
    case lateness(Lateness)
    /// Told to a later daemon: a connection that is being relayed.
    case relaying(id: Int, from: NodeName, to: NodeName)
    /// A later daemon now has everything.
    case complete
    /// The answer to ``WireOrder/sync(request:)``.
    case synced(request: Int)
    /// The answer to ``WireOrder/reportTraffic``, by the names of the nodes.
    case traffic([NodeName: PeerTraffic])
    /// A connection has ended.
    case closed(id: Int)
    /// The wire process has recognised the protocol of a connection.
    case speaks(id: Int, StreamProtocol)
    /// A trap holds a message.
    case sprung(trap: Int, from: NodeName, to: NodeName, messageType: String, summary: String)
    /// What the faults had affected when those with this revision replaced them.
    case met(revision: Int, [FaultContact])
    /// The nodes that send each other the same transactions without end; empty once their connections have closed.
    case loop(senders: [NodeName])
    case pipes(PipeReport)
    /// Messages between nodes: the bytes of a ``ControlAPI/MessageBatch``.
    case messages([UInt8])

    /// The first byte of a batch, which is binary. No JSON text begins with it.
    private static let messagesMark: UInt8 = 1
    /// The first byte of a call. The pid follows in 4 bytes, lowest first, then the call.
    private static let callMark: UInt8 = 2

    package init(parsing bytes: [UInt8]) throws(DocumentError) {
        if bytes.first == Self.messagesMark {
            self = .messages(Array(bytes.dropFirst()))
            return
        }
        if bytes.first == Self.callMark, bytes.count > 5 {
            self = .call(pid: bytes[1..<5].reversed().reduce(0) { $0 << 8 | Int($1) }, Array(bytes[5...]))
            return
        }
        try self.init(decodingText: bytes)
    }

    package var bytes: [UInt8] {
        switch self {
        case .messages(let batch): [Self.messagesMark] + batch
        case .call(let pid, let call):
            [Self.callMark] + (0..<4).map { UInt8(truncatingIfNeeded: pid >> ($0 * 8)) } + call
        default: encoded.bytes()
        }
    }
}
