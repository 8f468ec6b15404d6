import ControlAPI
import JSON

/// What the wire process tells the daemon.
package enum WireReport: Equatable, Sendable {
    /// The first message to every daemon. What the wire process has kept from an earlier one follows.
    ///
    /// A daemon has to end a wire process with another ``Version/compatibility``. So this report, ``complete`` and
    /// ``WireOrder/end`` keep their form in all versions.
    case hello(compatibility: Int, pid: Int)
    /// Returned to a later daemon: the descriptor of ``WireOrder/keepCalls(node:pid:)``.
    case calls(node: String, pid: Int)
    /// A call that the daemon is to answer, as the bytes of an `InterceptedCall`.
    case call(pid: Int, [UInt8])
    /// The counterpart of ``WireOrder/answering(pid:call:)``, for the calls that the wire process receives.
    case answering(pid: Int, call: UInt64)
    /// The wire process cannot follow ``WireOrder/receiveCalls(pid:)``, because it lacks the descriptor.
    case cannotReceive(pid: Int)
    /// A change in the address book.
    case book(JSONValue)
    /// Reports a link's first datagram with a receiver, and again its first with a type. A cut or an exit resets both.
    case sendsDatagrams(from: String, to: String, areTyped: Bool)
    /// So many more datagrams were dropped because too many waited: for an uplink or a downlink, or else on their way.
    case overflowed(from: String, to: String, count: Int, reason: DropReason? = nil)
    /// The lateness of the messages that the network has delivered since the last such report.
    case lateness(Lateness)
    /// Told to a later daemon: a connection that is being relayed.
    case relaying(id: Int, from: String, to: String)
    /// A later daemon now has everything.
    case complete
    /// The answer to ``WireOrder/sync(request:)``.
    case synced(request: Int)
    /// The answer to ``WireOrder/reportTraffic``, by the names of the nodes.
    case traffic([String: PeerTraffic])
    /// A connection has ended.
    case closed(id: Int)
    /// The wire process has recognised the protocol of a connection.
    case speaks(id: Int, StreamProtocol)
    /// A trap holds a message.
    case sprung(trap: Int, from: String, to: String, type: String, summary: String)
    /// What the faults had affected when those with this revision replaced them.
    case met(revision: Int, [FaultContact])
    /// The nodes that send each other the same transactions without end; empty once their connections have closed.
    case loop(senders: [String])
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
        let fields = try FieldReader(parsing: bytes)
        switch try fields.string("type") {
        case "hello":
            let compatibility = try fields.optionalInteger("compatibility") ?? 0
            self = .hello(compatibility: compatibility, pid: try fields.integer("pid"))
        case "calls": self = .calls(node: try fields.string("node"), pid: try fields.integer("pid"))
        case "answering": self = .answering(pid: try fields.integer("pid"), call: try fields.unsigned("call"))
        case "cannot-receive": self = .cannotReceive(pid: try fields.integer("pid"))
        case "book": self = .book(fields.json("change") ?? .null)
        case "datagrams":
            let (from, to) = (try fields.string("from"), try fields.string("to"))
            self = .sendsDatagrams(from: from, to: to, areTyped: try fields.bool("typed"))
        case "overflowed":
            let (from, to) = (try fields.string("from"), try fields.string("to"))
            let atUplink = try fields.bool("uplink")
            let atDownlink = try fields.bool("downlink")
            let reason: DropReason? = atUplink ? .uplinkFull : atDownlink ? .downlinkFull : nil
            self = .overflowed(from: from, to: to, count: try fields.integer("count"), reason: reason)
        case "lateness": self = .lateness(try Lateness(try fields.object("lateness")))
        case "relaying":
            self = .relaying(id: try fields.id(), from: try fields.string("from"), to: try fields.string("to"))
        case "complete": self = .complete
        case "synced": self = .synced(request: try fields.integer("request"))
        case "traffic":
            var nodes: [String: PeerTraffic] = [:]
            for node in try fields.objects("nodes") { nodes[try node.string("name")] = try PeerTraffic(in: node) }
            self = .traffic(nodes)
        case "closed": self = .closed(id: try fields.id())
        case "sprung":
            let (from, to) = (try fields.string("from"), try fields.string("to"))
            let (type, summary) = (try fields.string("message"), try fields.string("summary"))
            self = .sprung(trap: try fields.id(), from: from, to: to, type: type, summary: summary)
        case "met":
            self = .met(revision: try fields.integer("revision", in: 0...Int.max), try FaultContact.list(in: fields))
        case "piped", "mistake", "carried": self = .pipes(try PipeReport(fields))
        case "loop": self = .loop(senders: try fields.strings("senders"))
        case "speaks":
            guard let form = StreamProtocol(rawValue: try fields.string("form")) else {
                throw fields.bad("form", "a protocol that this release knows")
            }
            self = .speaks(id: try fields.id(), form)
        default: throw fields.bad("type", "a report that this release knows")
        }
    }

    package var bytes: [UInt8] {
        let document: JSONValue
        switch self {
        case .messages(let batch): return [Self.messagesMark] + batch
        case .hello(let compatibility, let pid):
            document = ["type": "hello", "compatibility": .integer(compatibility), "pid": .integer(pid)]
        case .calls(let node, let pid): document = ["type": "calls", "node": .string(node), "pid": .integer(pid)]
        case .call(let pid, let call):
            return [Self.callMark] + (0..<4).map { UInt8(truncatingIfNeeded: pid >> ($0 * 8)) } + call
        case .answering(let pid, let call):
            document = ["type": "answering", "pid": .integer(pid), "call": .integer(call)]
        case .cannotReceive(let pid): document = ["type": "cannot-receive", "pid": .integer(pid)]
        case .book(let change): document = ["type": "book", "change": change]
        case .sendsDatagrams(let from, let to, let areTyped):
            document = ["type": "datagrams", "from": .string(from), "to": .string(to), "typed": .bool(areTyped)]
        case .overflowed(let from, let to, let count, let reason):
            document = [
                "type": "overflowed", "from": .string(from), "to": .string(to), "count": .integer(count),
                "uplink": .bool(reason == .uplinkFull), "downlink": .bool(reason == .downlinkFull),
            ]
        case .lateness(let lateness): document = ["type": "lateness", "lateness": lateness.json]
        case .relaying(let id, let from, let to):
            document = ["type": "relaying", "id": .integer(id), "from": .string(from), "to": .string(to)]
        case .complete: document = ["type": "complete"]
        case .synced(let request): document = ["type": "synced", "request": .integer(request)]
        case .traffic(let nodes):
            document = ["type": "traffic", "nodes": .array(nodes.map { ["name": .string($0), "traffic": $1.json] })]
        case .closed(let id): document = ["type": "closed", "id": .integer(id)]
        case .sprung(let id, let from, let to, let type, let summary):
            document = [
                "type": "sprung", "id": .integer(id), "from": .string(from), "to": .string(to),
                "message": .string(type), "summary": .string(summary),
            ]
        case .met(let revision, let contacts):
            document = ["type": "met", "revision": .integer(revision), "met": .array(contacts.map(\.json))]
        case .pipes(let report): document = report.json
        case .loop(let senders): document = ["type": "loop", "senders": .array(senders.map(JSONValue.string))]
        case .speaks(let id, let form):
            document = ["type": "speaks", "id": .integer(id), "form": .string(form.rawValue)]
        }
        return document.bytes(.compact)
    }
}
