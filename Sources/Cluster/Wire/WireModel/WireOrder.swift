import ControlAPI
import JSON
import Supervision

/// What the daemon tells the wire process. Descriptors travel with the message.
package enum WireOrder: Codable, Equatable, Sendable {
    /// Keep this duplicate of the descriptor at which calls of a node's processes arrive (`pid` is the first of them),
    /// and answer them while no daemon runs. A second descriptor leads to the daemon's `FirstCall`.
    case keepCalls(node: NodeName, pid: Int)
    /// Receive these calls from now on, and pass on as ``WireReport/call(pid:_:)`` what only the daemon can answer.
    case receiveCalls(pid: Int)
    /// Make this change in the address book.
    case book(JSONValue)
    /// Carry a datagram that the daemon has read from a node.
    case datagram(route: JSONValue, [UInt8])
    /// The daemon answers this call now, and later the calls with the numbers behind it. If the daemon is killed, answer
    /// those that it has left open.
    case answering(pid: Int, call: UInt64)
    /// The daemon delays this `fsync`. If the daemon is killed, let it proceed.
    case holding(pid: Int, call: UInt64)
    /// Relay between two sockets: the dialler's, and the one that leads to the accepter.
    case relay(id: Int, from: NodeName, to: NodeName)
    /// Greet a process, and carry its messages. Report ``PipeReport/piped(pid:members:isReady:)`` once it has answered.
    case pipes(PipeOrder)
    /// Drop all messages on pipes, and empty the services. No node runs.
    case forgetPipes
    /// Replace the current faults, and report ``WireReport/met(revision:_:)`` if they affected any traffic.
    case faults(Faults)
    /// Hold back the next matching message, and report ``WireReport/sprung(trap:from:to:messageType:summary:)``. The wire
    /// process drops all traps when the daemon exits.
    case trap(Trap)
    /// Let the trap's message go on, or stop waiting for one.
    case release(trap: Int)
    /// Whether a client reads the messages. If none does, they need not be reported at once.
    case watched(Bool)
    /// Answer with ``WireReport/synced(request:)`` after carrying out all earlier orders and reporting everything.
    case sync(request: Int)
    /// Answer with ``WireReport/traffic(_:)``.
    case reportTraffic
    /// The node was removed.
    case forgetTraffic(node: NodeName)
    /// Listen on these ports of `publish`, and on no others. The address book says where each leads. The
    /// `privatePorts` among them serve only this user and root.
    case publish(ports: [Int], privatePorts: [Int])
    /// Exit. All nodes have stopped.
    case end

    /// How many calls of a process the daemon answers before it sends ``answering(pid:call:)`` again.
    package static let callsPerAnnouncement: UInt64 = 128

    /// The first byte of the short form, in which the most frequent order is sent. The pid (4 bytes) and the call
    /// (8 bytes) follow, lowest byte first.
    private static let answeringMark: UInt8 = 1
    /// The first byte of a datagram. Its route follows as JSON, then a zero byte and the payload.
    private static let datagramMark: UInt8 = 2

    package init(parsing bytes: [UInt8]) throws(DocumentError) {
        if bytes.first == Self.answeringMark, bytes.count == 13 {
            let pid = bytes[1..<5].reversed().reduce(0) { $0 << 8 | Int($1) }
            self = .answering(pid: pid, call: bytes[5...].reversed().reduce(0) { $0 << 8 | UInt64($1) })
            return
        }
        if bytes.first == Self.datagramMark, let end = bytes.firstIndex(of: 0) {
            self = .datagram(route: try JSONValue(decodingText: bytes[1..<end]), Array(bytes[(end + 1)...]))
            return
        }
        try self.init(decodingText: bytes)
    }

    package var bytes: [UInt8] {
        switch self {
        case .answering(let pid, let call):
            [Self.answeringMark] + (0..<4).map { UInt8(truncatingIfNeeded: pid >> ($0 * 8)) }
                + (0..<8).map { UInt8(truncatingIfNeeded: call >> ($0 * 8)) }
        case .datagram(let route, let payload): [Self.datagramMark] + route.bytes() + [0] + payload
        default: encoded.bytes()
        }
    }
}
