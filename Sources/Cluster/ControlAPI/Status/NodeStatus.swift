import JSON
import Supervision

/// One node in ``ClusterStatus``.
package struct NodeStatus: Equatable, Sendable {
    /// `node-3`.
    package var name: String
    package var number: Int
    /// The node's role, and its number within that; nil in a cluster without roles.
    package var role: String?
    package var index: Int?
    /// The name for people, such as `web` or `worker-2`; nil in a cluster without roles.
    package var label: String?
    /// Whether the node runs to its end. A job is `starting` while it runs, and `stopped` when it is done.
    package var isJob = false
    /// When the job runs; nil for a server, and in the status of a daemon before 0.26.0.
    package var jobKind: JobKind?
    /// Whether the latest run of a job has succeeded, or the job was skipped because its store is not new.
    package var isDone = false
    /// Whether the node is a job with `job: once` that has not succeeded yet, and that its new store still needs.
    package var isPending = false
    /// What has changed since a job with `job: once` has finished.
    package var edited: [String] = []
    /// Whether `keep_data` protects its folder.
    package var keepsData = false
    /// Whether the node is a job that runs only when a request names it.
    package var runsOnRequest = false
    /// What the hook `init` has printed for the node; nil without one.
    package var id: String?
    /// The name that the node has in Maelstrom's protocol, such as `n2`; nil if it does not speak that.
    package var protocolID: String?
    package var state: NodeState
    package var pid: Int?
    /// `localhost`, or the node's own address with separate hosts.
    package var host = "localhost"
    package var port: Int
    /// The sockets that the node has open for others; nil if its calls are not intercepted.
    package var listens: [ListeningSocket]?
    /// The additional ports, by name.
    package var ports: [String: Int] = [:]
    /// The published ports, by the port of the machine's loopback that leads to each.
    package var published: [Int: Int] = [:]
    /// `ws://localhost:4003`, or `http://localhost:4003` without WebSocket; nil for a private node.
    package var address: String?
    package var isPublic: Bool
    package var nat: NATKind?
    /// The address from which others see the traffic of a node behind a NAT come.
    package var gateway: String?
    package var region: Region?
    package var uplinkBytesPerSecond: Int?
    package var downlinkBytesPerSecond: Int?
    /// The names of the node's peers, or addresses of those outside the cluster; nil if unknown.
    package var peers: [String]?
    /// The number of transactions in the node's pool; nil if unknown.
    package var transactions: Int?
    /// The number of transactions that a peer had when the node linked with it; nil once the node has as many.
    package var catchingUpTo: Int?
    /// What the node itself knows to be wrong, in sentences for people.
    package var problems: [String] = []
    /// Whether the pool is unknown because its file still holds `[]` after the program has received a transaction.
    package var hasStoredNothing = false
    /// The first of the node's processes that the signal guard traces.
    package var guardedPID: Int?
    /// The number of restarts by policy.
    package var restarts: Int
    package var lastExit: LastExit?
    /// Why the node has failed, is not ready yet or cannot be reached; nil if all is well, or if the reason is unknown.
    package var reason: String?
    /// The nodes of earlier roles for which this one waits before it starts.
    package var waitsFor: [String] = []
    /// Whether the start is overdue for no known cause, so that ``reason`` names nothing to fix.
    package var isSlowToStart = false
    /// The files that the latest requested start has taken over from the template, because they had changed there.
    package var updated: [String] = []
    /// The files that had changed in the template at that start, and that the node has kept as they were.
    package var outdated: [String] = []
    /// The keys of cluster.yaml, the programs and the files that have changed since the node was started.
    package var outOfDate: [String] = []
    package var nextRestartSeconds: Double?
    package var uptimeSeconds: Double?
    /// How long the node's processes have computed, on all processors together.
    package var cpuSeconds: Double?
    /// The proportional set size of the node's processes.
    package var memoryBytes: Int?
    /// Nil if nobody counts the bytes, or if the counts were not requested.
    package var traffic: PeerTraffic?
    package var directory: String

    package init(name: String, number: Int, state: NodeState, port: Int, isPublic: Bool, directory: String) {
        self.name = name
        self.number = number
        self.state = state
        self.port = port
        self.isPublic = isPublic
        self.directory = directory
        restarts = 0
    }

    /// The state for people, which is `running` or `done` for a job.
    package var stateWord: String {
        isDone ? "done" : isJob && state == .starting && pid != nil ? "running" : state.rawValue
    }

    /// `node-2 (web)`, or only the name in a cluster without roles.
    package var nameWithRole: String { name + (role.map { " (\($0))" } ?? "") }
    package var canBeDialled: Bool { isPublic && nat == nil }
    package var speaksWebSocket: Bool { address?.hasPrefix("http://") != true }

    init(_ fields: FieldReader) throws(DocumentError) {
        name = try fields.string("name")
        number = try fields.integer("number")
        role = try fields.optional("role", fields.string)
        index = try fields.optionalInteger("index")
        label = try fields.optional("label", fields.string)
        isJob = try fields.optional("job", fields.bool) ?? false
        jobKind = try fields.optional("job_kind", fields.string).flatMap(JobKind.init)
        isPending = try fields.optional("pending", fields.bool) ?? false
        edited = try fields.optional("edited", fields.strings) ?? []
        keepsData = try fields.optional("keep_data", fields.bool) ?? false
        runsOnRequest = try fields.optional("on_request", fields.bool) ?? false
        isDone = try fields.optional("done", fields.bool) ?? false
        published = try fields.publishedPorts()
        waitsFor = try fields.optional("waits_for", fields.strings) ?? []
        id = try fields.optional("id", fields.string)
        protocolID = try fields.optional("maelstrom_id", fields.string)
        guard let state = NodeState(rawValue: try fields.string("state")) else {
            throw fields.bad("state", "one of \(NodeState.allCases.map(\.rawValue).joined(separator: ", "))")
        }
        self.state = state
        pid = try fields.optionalInteger("pid")
        port = try fields.integer("port", in: 0...65535)
        host = try fields.optional("host", fields.string) ?? host
        if fields.has("listens") { listens = try fields.objects("listens").map(ListeningSocket.init) }
        if fields.has("ports") {
            let named = try fields.object("ports")
            for name in named.names { ports[name] = try named.integer(name, in: 0...65535) }
        }
        address = try fields.optional("address", fields.string)
        isPublic = try fields.bool("public")
        nat = try fields.optionalCase("nat")
        gateway = try fields.optional("gateway", fields.string)
        region = try fields.optionalCase("region")
        uplinkBytesPerSecond = try fields.optionalInteger("uplink_bytes_per_second", in: NetworkPlace.rates)
        downlinkBytesPerSecond = try fields.optionalInteger("downlink_bytes_per_second", in: NetworkPlace.rates)
        peers = try fields.optional("peers", fields.strings)
        transactions = try fields.optionalInteger("transactions")
        catchingUpTo = try fields.optionalInteger("catching_up_to")
        problems = try fields.optional("problems", fields.strings) ?? []
        isSlowToStart = try fields.optional("slow_start", fields.bool) ?? false
        hasStoredNothing = try fields.optional("stored_nothing", fields.bool) ?? false
        guardedPID = try fields.optionalInteger("guarded_pid")
        restarts = try fields.integer("restarts")
        lastExit = fields.has("last_exit") ? try LastExit(try fields.object("last_exit")) : nil
        reason = try fields.optional("reason", fields.string)
        updated = try fields.optional("updated", fields.strings) ?? []
        outdated = try fields.optional("outdated", fields.strings) ?? []
        outOfDate = try fields.optional("out_of_date", fields.strings) ?? []
        nextRestartSeconds = try fields.optional("next_restart_seconds", fields.double)
        uptimeSeconds = try fields.optional("uptime_seconds", fields.double)
        cpuSeconds = try fields.optional("cpu_seconds", fields.double)
        memoryBytes = try fields.optionalInteger("memory_bytes", in: 0...Int.max)
        if fields.has("traffic") { traffic = try PeerTraffic(in: fields) }
        directory = try fields.string("directory")
    }

    package var json: JSONValue {
        var members: JSONObject = [
            "name": .string(name), "number": .integer(number), "state": .string(state.rawValue),
            "pid": .optional(pid, JSONValue.integer), "host": .string(host), "port": .integer(port),
            "listens": .optional(listens) { .array($0.map(\.json)) },
            "ports": .object(
                ports.sorted { $0.value < $1.value }.reduce(into: [:]) { $0[$1.key] = .integer($1.value) }
            ),
            "address": .optional(address, JSONValue.string), "public": .bool(isPublic),
            "peers": .optional(peers) { .array($0.map(JSONValue.string)) },
            "transactions": .optional(transactions, JSONValue.integer), "restarts": .integer(restarts),
            "stored_nothing": .bool(hasStoredNothing), "guarded_pid": .optional(guardedPID, JSONValue.integer),
            "last_exit": .optional(lastExit, \.json), "reason": .optional(reason, JSONValue.string),
            "updated": .strings(updated), "outdated": .strings(outdated), "out_of_date": .strings(outOfDate),
            "next_restart_seconds": .optional(nextRestartSeconds, JSONValue.seconds),
            "uptime_seconds": .optional(uptimeSeconds, JSONValue.seconds),
            "cpu_seconds": .optional(cpuSeconds, JSONValue.seconds),
            "memory_bytes": .optional(memoryBytes, JSONValue.integer), "directory": .string(directory),
        ]
        let total = traffic?.total
        members["id"] = JSONValue.optional(id, JSONValue.string)
        members["bytes_sent"] = JSONValue.optional(total?.sent, JSONValue.integer)
        members["bytes_received"] = JSONValue.optional(total?.received, JSONValue.integer)
        members["traffic"] = JSONValue.optional(traffic, \.json)
        members["role"] = role.map(JSONValue.string)
        members["index"] = index.map(JSONValue.integer)
        members["label"] = label.map(JSONValue.string)
        if keepsData { members["keep_data"] = true }
        if runsOnRequest { members["on_request"] = true }
        members["job"] = isJob ? .bool(true) : .none
        members["done"] = isJob ? .bool(isDone) : .none
        members["job_kind"] = jobKind.map { .string($0.rawValue) }
        if isPending { members["pending"] = true }
        if !edited.isEmpty { members["edited"] = .strings(edited) }
        if !published.isEmpty { members["published"] = .publishedPorts(published) }
        if !waitsFor.isEmpty { members["waits_for"] = .strings(waitsFor) }
        members["catching_up_to"] = catchingUpTo.map(JSONValue.integer)
        if !problems.isEmpty { members["problems"] = .strings(problems) }
        if isSlowToStart { members["slow_start"] = .bool(true) }
        members["nat"] = nat.map { .string($0.rawValue) }
        members["gateway"] = gateway.map(JSONValue.string)
        members["region"] = region.map { .string($0.rawValue) }
        members["uplink_bytes_per_second"] = uplinkBytesPerSecond.map(JSONValue.integer)
        members["downlink_bytes_per_second"] = downlinkBytesPerSecond.map(JSONValue.integer)
        members["maelstrom_id"] = protocolID.map(JSONValue.string)
        return .object(members)
    }
}

/// How a node's latest process exited.
package struct LastExit: Equatable, Sendable {
    package enum Cause: Equatable, Sendable {
        /// The exit code.
        case code(Int)
        /// The signal that killed the process, without SIG.
        case signal(String)
        /// The process exited while no daemon was running.
        case unknown
    }

    /// Why a program of the user's own has ended, for people.
    package struct Explanation: Hashable, Sendable {
        /// One line, such as `Error: Cannot find module 'ws' (index.js:2)`.
        package let summary: String
        /// What to do about it.
        package let advice: String?

        package init(_ summary: String, advice: String?) {
            self.summary = summary
            self.advice = advice
        }
    }

    package var cause: Cause
    package var explanation: Explanation?
    /// RFC 3339.
    package var at: String
    /// What the process was doing, if it was killed for being silent.
    package var hung: String?

    package init(_ cause: Cause, at: String, hung: String? = nil) {
        self.cause = cause
        self.at = at
        self.hung = hung
    }

    init(_ fields: FieldReader) throws(DocumentError) {
        at = try fields.string("at")
        if fields.has("code") {
            cause = .code(try fields.integer("code"))
        } else if fields.has("signal") {
            cause = .signal(try fields.string("signal"))
        } else {
            cause = .unknown
        }
        hung = try fields.optional("hung", fields.string)
        if let summary = try fields.optional("summary", fields.string) {
            explanation = Explanation(summary, advice: try fields.optional("advice", fields.string))
        }
    }

    package var json: JSONValue {
        var members: JSONObject =
            switch cause {
            case .code(let code): ["code": .integer(code), "at": .string(at)]
            case .signal(let name): ["signal": .string(name), "at": .string(at)]
            case .unknown: ["unknown": true, "at": .string(at)]
            }
        if let hung { members["hung"] = .string(hung) }
        if let summary = explanation?.summary { members["summary"] = .string(summary) }
        if let advice = explanation?.advice { members["advice"] = .string(advice) }
        return .object(members)
    }
}
