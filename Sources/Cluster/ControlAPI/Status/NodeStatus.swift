import JSON
import Supervision

/// One node in ``ClusterStatus``.
package struct NodeStatus: Equatable, Sendable {
    /// `node-3`.
    package var name: NodeName
    /// The node's role, and its number within that; nil in a cluster without roles.
    package var role: String?
    package var index: Int?
    /// The name for people, such as `web` or `worker-2`; nil in a cluster without roles.
    package var label: String?
    /// Whether the node runs to its end. A job is `starting` while it runs, and `stopped` when it is done.
    package var isJob = false
    /// Whether the node's role stands beside the built-in nodes, and takes no part in their gossip.
    package var isClient = false
    /// When the job runs; nil for a server.
    package var jobKind: JobKind?
    /// Whether the latest run of a job has succeeded, or the job was skipped.
    package var isDone = false
    /// Whether the node is a job with `job: once` that has not succeeded on the present nodes.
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
    /// The number of transactions that the node's process has refused as invalid, also by its validator.
    package var rejected = 0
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
    /// The position in the log at which the run began that has last ended; nil for the beginning, or if it is unknown.
    package var lastRunLogStart: Int?
    /// Why the node has failed, is not ready yet or cannot be reached; nil if all is well, or if the reason is unknown.
    package var reason: Sentence?
    /// The nodes of earlier roles for which this one waits before it starts.
    package var waitsFor: [NodeName] = []
    /// Whether the start is overdue for no known cause, so that ``reason`` names nothing to fix.
    package var isSlowToStart = false
    /// The files that the latest requested start has taken over from the template, because they had changed there.
    package var updated: [String] = []
    /// The files that had changed in the template at that start, and that the node has kept as they were.
    package var skippedFiles: [String] = []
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
    /// The faults of the node itself. Those of its links are in ``MeshStatus/faults``.
    package var faults = NodeFaults()

    package init(name: NodeName, state: NodeState, port: Int, isPublic: Bool, directory: String) {
        self.name = name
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
    package var nameWithRole: Sentence { .node(name, role: role) }
    package var canBeDialled: Bool { isPublic && nat == nil }
    package var speaksWebSocket: Bool { address?.hasPrefix("http://") != true }
}

extension NodeStatus: APIDocument {
    package static var blank: Self {
        NodeStatus(name: .first, state: .created, port: 0, isPublic: false, directory: "")
    }

    package mutating func declareFields(_ fields: inout FieldCoder) {
        fields.required("name", &name, .node)
        var number = name.number
        fields.required("number", &number, .count)
        fields.required("state", &state, .nodeState)
        fields.nullable("pid", &pid, .count)
        fields.required("host", &host, .text)
        fields.required("port", &port, .nodePort)
        fields.nullable("listens", &listens, .objects())
        fields.required("ports", &ports, .namedPorts)
        fields.nullable("address", &address, .text)
        fields.required("public", &isPublic, .flag)
        fields.nullable("peers", &peers, .texts)
        fields.nullable("transactions", &transactions, .count)
        fields.required("restarts", &restarts, .count)
        fields.required("stored_nothing", &hasStoredNothing, .flag)
        fields.nullable("guarded_pid", &guardedPID, .count)
        fields.nullable("last_exit", &lastExit, .object(named: "LastExit"))
        fields.optional("last_run_log_start", &lastRunLogStart, .largeCount)
        fields.nullable("reason", &reason, .sentence)
        fields.optional("labelled_reason", &reason.labelledText, .text)
        fields.required("updated", &updated, .texts)
        fields.required("outdated", &skippedFiles, .texts)
        fields.required("out_of_date", &outOfDate, .texts)
        fields.nullable("next_restart_seconds", &nextRestartSeconds, .seconds)
        fields.nullable("uptime_seconds", &uptimeSeconds, .seconds)
        fields.nullable("cpu_seconds", &cpuSeconds, .seconds)
        fields.nullable("memory_bytes", &memoryBytes, .largeCount)
        fields.required("directory", &directory, .text)
        fields.nullable("id", &id, .text)
        declareTraffic(&fields)
        fields.optional("role", &role, .text)
        fields.optional("index", &index, .count)
        fields.optional("label", &label, .text)
        fields.optional("keep_data", &keepsData, .flag, default: false)
        fields.optional("on_request", &runsOnRequest, .flag, default: false)
        fields.optional("job", &isJob, .flag, default: false)
        declareDone(&fields)
        fields.optional("client", &isClient, .flag, default: false)
        fields.optional("rejected", &rejected, .largeCount, default: 0)
        fields.optional("job_kind", &jobKind, .wordIfKnown(), default: nil)
        fields.optional("pending", &isPending, .flag, default: false)
        fields.optional("edited", &edited, .texts, default: [])
        fields.optional("published", &published, .publishedPorts, default: [:])
        fields.optional("waits_for", &waitsFor, .nodes, default: [])
        fields.optional("catching_up_to", &catchingUpTo, .count)
        fields.optional("problems", &problems, .texts, default: [])
        fields.optional("slow_start", &isSlowToStart, .flag, default: false)
        fields.optional("nat", &nat, .nat)
        fields.optional("gateway", &gateway, .text)
        fields.optional("region", &region, .region)
        fields.optional("uplink_bytes_per_second", &uplinkBytesPerSecond, .rate)
        fields.optional("downlink_bytes_per_second", &downlinkBytesPerSecond, .rate)
        fields.optional("faults", &faults, .object(), default: NodeFaults())
        fields.optional("maelstrom_id", &protocolID, .text)
    }

    private mutating func declareTraffic(_ fields: inout FieldCoder) {
        // The totals are sums over `traffic`, so the reader does not need them.
        if !fields.isReading {
            let total = traffic?.total
            var sent = total?.sent
            var received = total?.received
            fields.nullable("bytes_sent", &sent, .largeCount)
            fields.nullable("bytes_received", &received, .largeCount)
        }
        fields.nullable("traffic", &traffic, .peerTraffic)
    }

    /// Declares `done`, which every job has even while it is false, and which a server does not have.
    private mutating func declareDone(_ fields: inout FieldCoder) {
        var done = isJob ? isDone : nil
        fields.optional("done", &done, .flag)
        isDone = done ?? false
    }
}

extension FieldFormat<NodeState> {
    fileprivate static let nodeState = word().described(as: JSONSchema.reference("NodeState"))
}

extension FieldFormat<NATKind> {
    fileprivate static let nat = word().described(as: JSONSchema.text)
}

extension FieldFormat<Region> {
    fileprivate static let region = word().described(as: JSONSchema.text)
}

extension FieldFormat<Int> {
    fileprivate static let nodePort = port.described(as: JSONSchema.integer(in: 1...65_535))
    fileprivate static let rate = count(in: NetworkPlace.rates)
}

extension FieldFormat<[String: Int]> {
    /// An object such as `{"http": 8001, "admin": 9001}`, ordered by port.
    fileprivate static let namedPorts = FieldFormat(
        read: { reader, name throws(DocumentError) in
            let object = try reader.object(name)
            var ports: [String: Int] = [:]
            for portName in object.names {
                ports[portName] = try object.integer(portName, in: 0...65_535)
            }
            return ports
        },
        write: { ports in
            var object = JSONObject()
            for (name, port) in ports.sorted(by: { $0.value < $1.value }) {
                object[name] = .integer(port)
            }
            return .object(object)
        },
        schema: { JSONSchema.dictionary(JSONSchema.count) }
    )
}
