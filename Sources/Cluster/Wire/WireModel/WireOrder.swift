import ControlAPI
import JSON

/// What the daemon tells the wire process. Descriptors travel with the message.
package enum WireOrder: Equatable, Sendable {
    /// Keep this duplicate of the descriptor at which calls of a node's processes arrive (`pid` is the first of them),
    /// and answer them while no daemon runs. A second descriptor leads to the daemon's `FirstCall`.
    case keepCalls(node: String, pid: Int)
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
    case relay(id: Int, from: String, to: String)
    /// Greet a process, and carry its messages. Report ``PipeReport/piped(pid:members:isReady:)`` once it has answered.
    case pipes(PipeOrder)
    /// Drop all messages on pipes, and empty the services. No node runs.
    case forgetPipes
    /// Replace the current faults, and report ``WireReport/met(revision:_:)`` if they affected any traffic.
    case faults(Faults)
    /// Hold a message, and report ``WireReport/sprung(trap:from:to:type:summary:)``. A trap ends with the daemon that has set it.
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
    case forgetTraffic(node: String)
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
            let route = try FieldReader(parsing: bytes[1..<end]).json("route")
            self = .datagram(route: route ?? .null, Array(bytes[(end + 1)...]))
            return
        }
        let fields = try FieldReader(parsing: bytes)
        switch try fields.string("type") {
        case "receive-calls": self = .receiveCalls(pid: try fields.integer("pid"))
        case "holding": self = .holding(pid: try fields.integer("pid"), call: try fields.unsigned("call"))
        case "book": self = .book(fields.json("change") ?? .null)
        case "keep-calls": self = .keepCalls(node: try fields.string("node"), pid: try fields.integer("pid"))
        case "relay":
            self = .relay(id: try fields.id(), from: try fields.string("from"), to: try fields.string("to"))
        case "pipes": self = .pipes(try PipeOrder(fields))
        case "forget-pipes": self = .forgetPipes
        case "faults": self = .faults(try Faults(try fields.object("faults")))
        case "trap": self = .trap(try Trap(try fields.object("trap")))
        case "release": self = .release(trap: try fields.id())
        case "watched": self = .watched(try fields.bool("watched"))
        case "sync": self = .sync(request: try fields.integer("request"))
        case "report-traffic": self = .reportTraffic
        case "forget-traffic": self = .forgetTraffic(node: try fields.string("node"))
        case "publish":
            self = .publish(ports: try fields.integers("ports"), privatePorts: try fields.integers("private"))
        case "end": self = .end
        default: throw fields.bad("type", "an order that this release knows")
        }
    }

    package var bytes: [UInt8] {
        let document: JSONValue
        switch self {
        case .answering(let pid, let call):
            return [Self.answeringMark] + (0..<4).map { UInt8(truncatingIfNeeded: pid >> ($0 * 8)) }
                + (0..<8).map { UInt8(truncatingIfNeeded: call >> ($0 * 8)) }
        case .datagram(let route, let payload):
            return [Self.datagramMark] + (["route": route] as JSONValue).bytes(.compact) + [0] + payload
        case .keepCalls(let node, let pid):
            document = ["type": "keep-calls", "node": .string(node), "pid": .integer(pid)]
        case .receiveCalls(let pid): document = ["type": "receive-calls", "pid": .integer(pid)]
        case .holding(let pid, let call): document = ["type": "holding", "pid": .integer(pid), "call": .integer(call)]
        case .book(let change): document = ["type": "book", "change": change]
        case .relay(let id, let from, let to):
            document = ["type": "relay", "id": .integer(id), "from": .string(from), "to": .string(to)]
        case .pipes(let order): document = order.json
        case .forgetPipes: document = ["type": "forget-pipes"]
        case .faults(let faults): document = ["type": "faults", "faults": faults.json]
        case .trap(let trap): document = ["type": "trap", "trap": trap.json]
        case .release(let id): document = ["type": "release", "id": .integer(id)]
        case .watched(let isWatched): document = ["type": "watched", "watched": .bool(isWatched)]
        case .sync(let request): document = ["type": "sync", "request": .integer(request)]
        case .reportTraffic: document = ["type": "report-traffic"]
        case .forgetTraffic(let node): document = ["type": "forget-traffic", "node": .string(node)]
        case .publish(let ports, let privatePorts):
            document = [
                "type": "publish", "ports": .array(ports.map(JSONValue.integer)),
                "private": .array(privatePorts.map(JSONValue.integer)),
            ]
        case .end: document = ["type": "end"]
        }
        return document.bytes(.compact)
    }
}

extension FieldReader {
    func id() throws(DocumentError) -> Int { try integer("id", in: 0...Int.max) }
}
