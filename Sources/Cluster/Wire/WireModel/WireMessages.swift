import ControlAPI
import JSON

/// What the daemon tells the wire process. Descriptors travel with the message.
package enum WireOrder: Equatable, Sendable {
    /// Keep this duplicate of the descriptor at which calls of a node's processes arrive (`pid` is the first of them),
    /// and answer them while no daemon runs. `ports` are those on which the node listens.
    case keepCalls(node: String, pid: Int, ports: [Int])
    /// The daemon answers this call now, and later the calls with the numbers behind it. If the daemon is killed, answer
    /// those that it has left open.
    case answering(pid: Int, call: UInt64)
    /// Relay between two sockets: the dialler's, and the one that leads to the accepter.
    case relay(id: Int, from: String, to: String)
    /// Replace the current faults.
    case faults(Faults)
    /// Hold a message, and report ``WireReport/sprung(trap:from:to:type:)``. A trap ends with the daemon that has set it.
    case trap(Trap)
    /// Let the trap's message go on, or stop waiting for one.
    case release(trap: Int)
    /// Answer with ``WireReport/synced(request:)`` after carrying out all earlier orders and reporting everything.
    case sync(request: Int)
    /// Exit. All nodes have stopped.
    case end

    /// How many calls of a process the daemon answers before it sends ``answering(pid:call:)`` again.
    package static let callsPerAnnouncement: UInt64 = 128

    /// The first byte of the short form, in which the most frequent order is sent. The pid (4 bytes) and the call
    /// (8 bytes) follow, lowest byte first.
    private static let answeringMark: UInt8 = 1

    package init(parsing bytes: [UInt8]) throws(DocumentError) {
        if bytes.first == Self.answeringMark, bytes.count == 13 {
            let pid = bytes[1..<5].reversed().reduce(0) { $0 << 8 | Int($1) }
            self = .answering(pid: pid, call: bytes[5...].reversed().reduce(0) { $0 << 8 | UInt64($1) })
            return
        }
        let fields = try FieldReader(parsing: bytes)
        switch try fields.string("type") {
        case "keep-calls":
            self = .keepCalls(
                node: try fields.string("node"),
                pid: try fields.integer("pid"),
                ports: try fields.integers("ports")
            )
        case "relay":
            self = .relay(id: try fields.id(), from: try fields.string("from"), to: try fields.string("to"))
        case "faults": self = .faults(try Faults(try fields.object("faults")))
        case "trap": self = .trap(try Trap(try fields.object("trap")))
        case "release": self = .release(trap: try fields.id())
        case "sync": self = .sync(request: try fields.integer("request"))
        case "end": self = .end
        default: throw fields.bad("type", "keep-calls, relay, faults, trap, release, sync or end")
        }
    }

    package var bytes: [UInt8] {
        let document: JSONValue
        switch self {
        case .answering(let pid, let call):
            return [Self.answeringMark] + (0..<4).map { UInt8(truncatingIfNeeded: pid >> ($0 * 8)) }
                + (0..<8).map { UInt8(truncatingIfNeeded: call >> ($0 * 8)) }
        case .keepCalls(let node, let pid, let ports):
            let ports = ports.map(JSONValue.integer)
            document = ["type": "keep-calls", "node": .string(node), "pid": .integer(pid), "ports": .array(ports)]
        case .relay(let id, let from, let to):
            document = ["type": "relay", "id": .integer(id), "from": .string(from), "to": .string(to)]
        case .faults(let faults): document = ["type": "faults", "faults": faults.json]
        case .trap(let trap): document = ["type": "trap", "trap": trap.json]
        case .release(let id): document = ["type": "release", "id": .integer(id)]
        case .sync(let request): document = ["type": "sync", "request": .integer(request)]
        case .end: document = ["type": "end"]
        }
        return document.bytes(.compact)
    }
}

/// What the wire process tells the daemon.
package enum WireReport: Equatable, Sendable {
    /// The first message to every daemon. What the wire process has kept from an earlier one follows.
    case hello(version: String, pid: Int, revision: Int = WireReport.revision)
    /// Returned to a later daemon: the descriptor of ``WireOrder/keepCalls(node:pid:ports:)``.
    case calls(node: String, pid: Int)
    /// Told to a later daemon: a connection that is being relayed.
    case relaying(id: Int, from: String, to: String)
    /// A later daemon now has everything.
    case complete
    /// The answer to ``WireOrder/sync(request:)``.
    case synced(request: Int)
    /// A connection has ended.
    case closed(id: Int)
    /// The wire process has recognised the protocol of a connection.
    case speaks(id: Int, StreamProtocol)
    /// A trap holds a message.
    case sprung(trap: Int, from: String, to: String, type: String)
    /// The nodes that send each other the same transactions without end; empty once their connections have closed.
    case loop(senders: [String])
    /// Messages between nodes: the bytes of a ``ControlAPI/MessageBatch``.
    case messages([UInt8])

    /// The version in `hello`: the release that has last changed these messages. A daemon replaces only a wire process
    /// with another one, because that closes all connections, and some programs never dial again. A further kind
    /// of report needs no new version: a daemon skips those that it does not know.
    package static let version = Version.first
    /// Counts the additions within a ``version``. Revision 1 has traps, retransmissions, and drops lines of JSON.
    package static let revision = 1

    /// The first byte of a batch, which is binary. No JSON text begins with it.
    private static let messagesMark: UInt8 = 1

    package init(parsing bytes: [UInt8]) throws(DocumentError) {
        if bytes.first == Self.messagesMark {
            self = .messages(Array(bytes.dropFirst()))
            return
        }
        let fields = try FieldReader(parsing: bytes)
        switch try fields.string("type") {
        case "hello":
            let revision = fields.has("revision") ? try fields.integer("revision") : 0
            self = .hello(version: try fields.string("version"), pid: try fields.integer("pid"), revision: revision)
        case "calls": self = .calls(node: try fields.string("node"), pid: try fields.integer("pid"))
        case "relaying":
            self = .relaying(id: try fields.id(), from: try fields.string("from"), to: try fields.string("to"))
        case "complete": self = .complete
        case "synced": self = .synced(request: try fields.integer("request"))
        case "closed": self = .closed(id: try fields.id())
        case "sprung":
            let (from, to) = (try fields.string("from"), try fields.string("to"))
            self = .sprung(trap: try fields.id(), from: from, to: to, type: try fields.string("message"))
        case "loop": self = .loop(senders: try fields.strings("senders"))
        case "speaks":
            guard let form = StreamProtocol(rawValue: try fields.string("form")) else {
                throw fields.bad("form", "websocket, http, lines or bytes")
            }
            self = .speaks(id: try fields.id(), form)
        default: throw fields.bad("type", "hello, calls, relaying, complete, synced, closed, sprung, loop or speaks")
        }
    }

    package var bytes: [UInt8] {
        let document: JSONValue
        switch self {
        case .messages(let batch): return [Self.messagesMark] + batch
        case .hello(let version, let pid, let revision):
            document = [
                "type": "hello", "version": .string(version), "pid": .integer(pid), "revision": .integer(revision),
            ]
        case .calls(let node, let pid): document = ["type": "calls", "node": .string(node), "pid": .integer(pid)]
        case .relaying(let id, let from, let to):
            document = ["type": "relaying", "id": .integer(id), "from": .string(from), "to": .string(to)]
        case .complete: document = ["type": "complete"]
        case .synced(let request): document = ["type": "synced", "request": .integer(request)]
        case .closed(let id): document = ["type": "closed", "id": .integer(id)]
        case .sprung(let id, let from, let to, let type):
            document = [
                "type": "sprung", "id": .integer(id), "from": .string(from), "to": .string(to),
                "message": .string(type),
            ]
        case .loop(let senders): document = ["type": "loop", "senders": .array(senders.map(JSONValue.string))]
        case .speaks(let id, let form):
            document = ["type": "speaks", "id": .integer(id), "form": .string(form.rawValue)]
        }
        return document.bytes(.compact)
    }
}

/// The protocol of a connection, as far as the relay understands it.
package enum StreamProtocol: String, Sendable {
    case webSocket = "websocket"
    case http
    /// Lines of text or JSON.
    case lines
    /// Anything else: only the bytes are counted.
    case bytes

    /// The protocol in a sentence: "they speak …".
    package var name: String {
        switch self {
        case .webSocket: "WebSocket"
        case .http: "HTTP"
        case .lines: "lines of text"
        case .bytes: "a binary protocol"
        }
    }
}

extension FieldReader {
    fileprivate func id() throws(DocumentError) -> Int { try integer("id", in: 0...Int.max) }
}
