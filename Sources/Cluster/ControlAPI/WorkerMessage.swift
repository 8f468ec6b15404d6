import Basics
import JSON
import Supervision

/// A message from a worker to the daemon.
package enum WorkerMessage: Equatable, Sendable {
    /// The first message on every link, with the worker's identity and current state.
    case register(WorkerRegistration)
    /// The peers linked and lost since the last report.
    case peers(joined: [String], left: [String])
    /// The problems are what the worker knows to be wrong with it, in sentences for people.
    ///
    /// A worker that is catching up also says how many transactions it will have afterwards.
    case pool(PoolReport, problems: [String] = [], catchingUpTo: Int? = nil, rejected: Int = 0)
    /// A message to a peer. The built-in node reports its messages in a ``MessageBatch``, which costs less.
    case sent(to: String, kind: String?, text: String)
    /// The worker is alive.
    case heartbeat
    /// The answer to ``SupervisorMessage/sync(request:)``.
    case synced(request: Int)
    /// The answer to ``SupervisorMessage/reportTraffic``. A peer that has not told its name appears by its address.
    case traffic(PeerTraffic)
    /// The answer to ``SupervisorMessage/submit(request:message:)``.
    case submitted(request: Int, SubmissionResult)
    /// The answer to ``MeshOrder/takeOver(path:)``. Without a failure, every transaction of the file is on the worker's disk.
    case tookOver(path: String, failure: String?)
    /// The answer to ``SupervisorMessage/ask(request:_:)``.
    case answered(request: Int, PoolAnswer)

    package init(parsing bytes: some Sequence<UInt8>) throws(DocumentError) {
        let fields = try FieldReader(parsing: bytes)
        switch try fields.string("type") {
        case "register": self = .register(try WorkerRegistration(fields))
        case "peers": self = .peers(joined: try fields.strings("joined"), left: try fields.strings("left"))
        case "pool":
            let problems = try fields.optional("problems", fields.strings) ?? []
            self = .pool(
                try PoolReport(fields),
                problems: problems.map(ReadableText.harmless),
                catchingUpTo: try fields.optionalInteger("catching_up_to"),
                rejected: try fields.optionalInteger("rejected") ?? 0
            )
        case "sent":
            let kind = try fields.optional("kind", fields.string)
            self = .sent(to: try fields.string("to"), kind: kind, text: try fields.string("text"))
        case "traffic": self = .traffic(try PeerTraffic(in: fields))
        case "heartbeat": self = .heartbeat
        case "synced": self = .synced(request: try fields.integer("request"))
        case "submitted": self = .submitted(request: try fields.integer("request"), try SubmissionResult(fields))
        case "took_over":
            self = .tookOver(path: try fields.string("path"), failure: try fields.optional("failure", fields.string))
        case "answered":
            self = .answered(request: try fields.integer("request", in: 0...Int.max), try fields.decode("answer"))
        default: throw fields.bad("type", "register, peers, pool, sent, heartbeat, synced or submitted")
        }
    }

    package var json: JSONValue {
        switch self {
        case .register(let registration):
            registration.json.adding("type", "register")
        case .peers(let joined, let left):
            [
                "type": "peers", "joined": .array(joined.map(JSONValue.string)),
                "left": .array(left.map(JSONValue.string)),
            ]
        case .pool(let pool, let problems, let goal, let rejected):
            pool.message(with: problems, catchingUpTo: goal, rejected: rejected)
        case .answered(let request, let answer):
            ["type": "answered", "request": .integer(request), "answer": answer.encoded]
        case .tookOver(let path, let failure):
            ["type": "took_over", "path": .string(path), "failure": .optional(failure, JSONValue.string)]
        case .sent(let to, let kind, let text):
            ["type": "sent", "to": .string(to), "kind": .optional(kind, JSONValue.string), "text": .string(text)]
        case .traffic(let traffic):
            ["type": "traffic", "traffic": traffic.json]
        case .heartbeat:
            ["type": "heartbeat"]
        case .synced(let request):
            ["type": "synced", "request": .integer(request)]
        case .submitted(let request, .stored(let id, isDuplicate: true)):
            ["type": "submitted", "request": .integer(request), "id": .string(id), "duplicate": true]
        case .submitted(let request, .stored(let id, isDuplicate: false)):
            ["type": "submitted", "request": .integer(request), "id": .string(id)]
        case .submitted(let request, .failed(let code, let message)):
            ["type": "submitted", "request": .integer(request), "code": .string(code), "message": .string(message)]
        }
    }
}

extension PoolReport {
    init(_ fields: FieldReader) throws(DocumentError) {
        self.init(transactions: try fields.integer("transactions"), fingerprint: try fields.string("fingerprint"))
    }

    fileprivate func message(with problems: [String], catchingUpTo goal: Int?, rejected: Int) -> JSONValue {
        var members: JSONObject = [
            "type": "pool", "transactions": .integer(transactions), "fingerprint": .string(fingerprint),
        ]
        if !problems.isEmpty { members["problems"] = .strings(problems) }
        members["catching_up_to"] = goal.map(JSONValue.integer)
        if rejected > 0 { members["rejected"] = .integer(rejected) }
        return .object(members)
    }
}

/// The result of submitting a transaction.
package enum SubmissionResult: Equatable, Sendable {
    case stored(id: String, isDuplicate: Bool = false)
    case failed(code: String, message: String)

    init(_ fields: FieldReader) throws(DocumentError) {
        if fields.has("id") {
            let isDuplicate = try fields.has("duplicate") ? fields.bool("duplicate") : false
            self = .stored(id: try fields.string("id"), isDuplicate: isDuplicate)
        } else {
            self = .failed(code: try fields.string("code"), message: try fields.string("message"))
        }
    }
}

/// The identity and state of a worker.
package struct WorkerRegistration: Equatable, Sendable {
    /// `node-2`.
    package var node: String
    package var pid: Int
    package var version: String
    package var peers: [String]
    package var pool: PoolReport
    /// Whether the worker answers ``SupervisorMessage/reportTraffic``.
    package var countsBytes: Bool
    /// The ``Version/compatibility`` of the built-in node; nil for a program of the user's own.
    package var compatibility: Int?

    /// Whether the worker is a built-in node that understands this build's ``MeshOrder`` and ``PoolQuestion``.
    package var isCompatible: Bool { compatibility == Version.compatibility }

    package init(
        node: String,
        pid: Int,
        version: String,
        peers: [String],
        pool: PoolReport,
        countsBytes: Bool = false,
        compatibility: Int? = nil
    ) {
        self.node = node
        self.pid = pid
        self.version = version
        self.peers = peers
        self.pool = pool
        self.countsBytes = countsBytes
        self.compatibility = compatibility
    }
}

extension WorkerRegistration: APIDocument {
    package static var blank: Self {
        Self(node: "", pid: 0, version: "", peers: [], pool: PoolReport(transactions: 0, fingerprint: ""))
    }

    package mutating func declareFields(_ fields: inout FieldCoder) {
        fields.required("node", &node, .text)
        fields.required("pid", &pid, .count(in: 1...Int(Int32.max)))
        fields.required("version", &version, .text)
        fields.required("peers", &peers, .texts)
        fields.required("transactions", &pool.transactions, .count)
        fields.required("fingerprint", &pool.fingerprint, .text)
        fields.defaulted("counts_bytes", &countsBytes, .flag, default: false)
        fields.optional("compatibility", &compatibility, .count)
    }
}

/// A message from the daemon to a worker.
package enum SupervisorMessage: Equatable, Sendable {
    /// The answer to a registration. Without an interval the worker sends no heartbeats.
    ///
    /// The interval is from 1 ms to a day. The last value is that of ``reportMessages(perSecond:)``.
    case welcome(heartbeatSeconds: Double?, faults: WorkerFaults, messagesPerSecond: Int? = nil)
    /// Replace the current faults.
    case faults(WorkerFaults)
    /// Report the messages sent to peers, in binary messages that hold a ``MessageBatch``. Beyond the rate the worker
    /// counts them instead. Nil ends the reports.
    case reportMessages(perSecond: Int?)
    /// Answer with ``WorkerMessage/traffic(_:)``. Only a worker that counts bytes gets this.
    case reportTraffic
    /// Report all changes. The worker answers with ``WorkerMessage/synced(request:)`` after that, and after carrying
    /// out all earlier messages.
    case sync(request: Int)
    /// Store and forward the transaction in this TRANSACTION message. Answered by
    /// ``WorkerMessage/submitted(request:_:)``.
    case submit(request: Int, message: String)
    /// Only the built-in node gets an order.
    case mesh(MeshOrder)
    /// Only the built-in node gets a question.
    case ask(request: Int, PoolQuestion)
    /// Close all links and exit.
    case shutdown

    package init(parsing bytes: some Sequence<UInt8>) throws(DocumentError) {
        let fields = try FieldReader(parsing: bytes)
        switch try fields.string("type") {
        case "welcome":
            self = .welcome(
                heartbeatSeconds: try fields.has("heartbeat_seconds")
                    ? fields.double("heartbeat_seconds", in: 0.001...86_400) : nil,
                faults: try WorkerFaults(try fields.object("faults")),
                messagesPerSecond: try Self.messagesPerSecond(fields)
            )
        case "faults":
            self = .faults(try WorkerFaults(try fields.object("faults")))
        case "report_messages":
            self = .reportMessages(perSecond: try Self.messagesPerSecond(fields))
        case "report_traffic":
            self = .reportTraffic
        case "sync":
            self = .sync(request: try fields.integer("request"))
        case "submit":
            self = .submit(request: try fields.integer("request"), message: try fields.string("message"))
        case "shutdown":
            self = .shutdown
        case "ask":
            self = .ask(request: try fields.integer("request", in: 0...Int.max), try fields.decode("question"))
        default:
            guard let order = try MeshOrder(fields) else {
                throw fields.bad("type", "welcome, faults, report_messages, report_traffic, sync, submit or shutdown")
            }
            self = .mesh(order)
        }
    }

    private static func messagesPerSecond(_ fields: FieldReader) throws(DocumentError) -> Int? {
        try fields.optionalInteger("messages_per_second", in: 1...Int(Int32.max))
    }

    package var json: JSONValue {
        switch self {
        case .welcome(let seconds, let faults, let rate):
            [
                "type": "welcome", "heartbeat_seconds": .optional(seconds, JSONValue.seconds), "faults": faults.json,
                "messages_per_second": .optional(rate, JSONValue.integer),
            ]
        case .faults(let faults):
            ["type": "faults", "faults": faults.json]
        case .reportMessages(let rate):
            ["type": "report_messages", "messages_per_second": .optional(rate, JSONValue.integer)]
        case .reportTraffic:
            ["type": "report_traffic"]
        case .sync(let request):
            ["type": "sync", "request": .integer(request)]
        case .submit(let request, let message):
            ["type": "submit", "request": .integer(request), "message": .string(message)]
        case .mesh(let order):
            order.json
        case .ask(let request, let question):
            ["type": "ask", "request": .integer(request), "question": question.encoded]
        case .shutdown:
            ["type": "shutdown"]
        }
    }
}
