import Basics

/// One operation of the control API.
package struct Route: Equatable, Sendable {
    package enum Operation: String, CaseIterable, Sendable {
        case status, node, addNodes, removeNode, start, stop, restart, kill, pause, resume, events, submit, down
        case rebind, releaseGuard, undelete
        case submitBatch, setFaults, heal, logs, messages, metrics, openAPI, link, page
        case reset, clock, disk, cutPower, writeBack, fileCalls
        case setTrap, releaseTrap
        case nodes, faults, environment, reportWave, compare
        case join, leave, wipe, setCommand
        case transaction, feed, failedDials

        /// Whether the operation deletes, replaces or stops something. Such a request is refused unless all of it is
        /// understood, because the part that would be ignored may be the one that says "keep".
        package var destroys: Bool {
            switch self {
            case .removeNode, .stop, .restart, .kill, .pause, .down, .reset, .setFaults, .heal, .clock, .disk,
                .releaseTrap, .cutPower, .leave, .wipe, .setCommand, .rebind, .undelete:
                true
            case .status, .node, .nodes, .faults, .environment, .addNodes, .start, .resume, .events, .submit,
                .submitBatch, .logs, .messages, .metrics, .openAPI, .link, .page, .setTrap, .writeBack, .join,
                .reportWave, .compare, .fileCalls, .releaseGuard, .transaction, .feed, .failedDials:
                false
            }
        }

        /// Whether the page in a browser may request it.
        package var isForPage: Bool {
            switch self {
            case .reset, .clock, .disk, .cutPower, .writeBack, .environment, .join, .leave, .wipe, .setCommand: false
            case .status, .node, .addNodes, .removeNode, .start, .stop, .restart, .kill, .pause, .resume, .events,
                .submit, .setFaults, .heal, .logs, .messages, .openAPI, .nodes, .faults, .rebind:
                true
            case .setTrap, .releaseTrap, .submitBatch, .down, .metrics, .link, .page, .reportWave, .compare, .fileCalls,
                .releaseGuard, .transaction, .feed, .undelete, .failedDials:
                false
            }
        }
    }

    /// About 31 years, so that no clock goes back before 1970.
    package static let maxClockOffsetSeconds = 1_000_000_000

    package var operation: Operation
    package var method: String
    /// A placeholder in braces, such as `{name}`, matches one segment.
    package var pattern: String
    package var summary: String

    private init(_ operation: Operation, _ method: String, _ pattern: String, _ summary: String) {
        self.operation = operation
        self.method = method
        self.pattern = pattern
        self.summary = summary
    }

    package static let all: [Route] = [
        Route(.status, "GET", "/v1/status", "The cluster, its mesh and its nodes."),
        Route(.node, "GET", "/v1/nodes/{name}", "One node."),
        Route(.nodes, "GET", "/v1/nodes", "All nodes."),
        Route(.environment, "GET", "/v1/nodes/{name}/environment", "The folder and the variables of a node's program."),
        Route(.addNodes, "POST", "/v1/nodes", "Start missing nodes, or make new ones."),
        Route(.compare, "POST", "/v1/compare", "How the cluster differs from its files; changes nothing."),
        Route(.removeNode, "DELETE", "/v1/nodes/{name}", "Stop a node and delete its folder, unless keep=true."),
        Route(.start, "POST", "/v1/nodes/{name}/start", "Start a node that does not run."),
        Route(.stop, "POST", "/v1/nodes/{name}/stop", "Stop a node; it stays stopped."),
        Route(.restart, "POST", "/v1/nodes/{name}/restart", "Stop a node and start it again."),
        Route(
            .kill,
            "POST",
            "/v1/nodes/{name}/kill",
            "Kill a node's process; the restart policy applies, unless `for` is set."
        ),
        Route(.pause, "POST", "/v1/nodes/{name}/pause", "Suspend a node's process."),
        Route(.resume, "POST", "/v1/nodes/{name}/resume", "Let a suspended process go on."),
        Route(.rebind, "POST", "/v1/nodes/{name}/rebind", "Make a node's NAT forget its mappings."),
        Route(.clock, "POST", "/v1/nodes/{name}/clock", "Move the wall clock of a node's processes."),
        Route(
            .disk,
            "POST",
            "/v1/nodes/{name}/disk",
            "Delay a node's calls of fsync and their like, or let them fail."
        ),
        Route(
            .releaseGuard,
            "POST",
            "/v1/guard/release",
            "End the signal guard of a thread, so that a debugger can attach."
        ),
        Route(.fileCalls, "POST", "/v1/files/calls", "Count the nodes' calls on files, and begin anew."),
        Route(.cutPower, "POST", "/v1/power/cut", "Kill nodes at once; their files lose what was not synchronised."),
        Route(.writeBack, "POST", "/v1/power/writeback", "Count all that the nodes have written as synchronised."),
        Route(.reset, "POST", "/v1/reset", "Kill all nodes, delete their data and start them as new ones."),
        Route(.join, "POST", "/v1/copy/nodes/{name}/join", "Run the failed hooks of an added node again."),
        Route(.leave, "POST", "/v1/copy/nodes/{name}/leave", "Begin the hook `removed`, ahead of the node's removal."),
        Route(.wipe, "POST", "/v1/copy/nodes/{name}/wipe", "Make the folder of a node without a process as new."),
        Route(.setCommand, "PUT", "/v1/copy/command", "Give nodes another command, from their next start on."),
        Route(.events, "GET", "/v1/events", "What happens, as server-sent events; Last-Event-ID resumes."),
        Route(.logs, "GET", "/v1/logs", "The lines of the nodes' logs, a JSON document a line."),
        Route(.messages, "GET", "/v1/messages", "The messages between nodes, as server-sent events."),
        Route(.failedDials, "GET", "/v1/failed-dials", "The latest failed attempts to connect to another node."),
        Route(.submit, "POST", "/v1/transactions", "Submit a transaction to a node of the mesh."),
        Route(.submitBatch, "POST", "/v1/transactions/batch", "Submit several transactions, one a line."),
        Route(.transaction, "GET", "/v1/transactions/{id}", "One stored transaction."),
        Route(.feed, "GET", "/v1/feed", "The transactions of a node in its order, from a cursor on."),
        Route(.reportWave, "POST", "/v1/waves", "Tell the page and recordings which nodes have a value."),
        Route(.faults, "GET", "/v1/faults", "The faults of the mesh."),
        Route(.setFaults, "PUT", "/v1/faults", "Replace the faults of the mesh by these."),
        Route(.heal, "DELETE", "/v1/faults", "Take every fault away."),
        Route(.setTrap, "POST", "/v1/traps/{name}", "Wait for a message or a call on a file, and hold it."),
        Route(.releaseTrap, "DELETE", "/v1/traps/{name}", "Let the held message go on, or stop waiting for one."),
        Route(.down, "POST", "/v1/down", "Stop every node and the daemon, and delete the folders unless keep=true."),
        Route(.undelete, "POST", "/v1/undelete", "Bring back an entry of the bin, and start its nodes."),
        Route(.page, "GET", "/v1/ui", "The address of the page that shows the mesh in a browser."),
        Route(.metrics, "GET", "/metrics", "Figures in Prometheus' text format."),
        Route(.openAPI, "GET", "/v1/openapi.json", "This description."),
        Route(.link, "GET", "/v1/link", "The WebSocket link of a worker."),
    ]

    /// The routes with their split patterns. Only a server needs all of these, so a client does not pay for them.
    private static let table: [(route: Route, segments: [Substring])] = all.map { ($0, segments(of: $0.pattern)) }

    /// The result of ``match(method:path:)``.
    package enum Match: Equatable, Sendable {
        /// The operation, and the segment that matched its placeholder.
        case operation(Operation, name: String?)
        /// The path exists, but only for these methods.
        case wrongMethod(allowed: [String])
        case unknown
    }

    /// Returns the operation for a method and a path without query. The path may begin with ``Version/pathPrefix``.
    package static func match(method: String, path: String) -> Match {
        let segments = segments(of: String(path.trimmingPrefix(Version.pathPrefix)))
        var candidates = table.compactMap { route, own in Self.name(in: segments, matching: own).map { (route, $0) } }
        // A fixed path wins over a placeholder: `/v1/transactions/batch` does not name a transaction.
        if candidates.contains(where: \.1.isEmpty) { candidates.removeAll { !$0.1.isEmpty } }
        if let (route, name) = candidates.first(where: { $0.0.method == method }) {
            return .operation(route.operation, name: name.isEmpty ? nil : name)
        }
        return candidates.isEmpty ? .unknown : .wrongMethod(allowed: candidates.map(\.0.method).sorted())
    }

    /// Returns the path with a name in the place of the placeholder.
    func path(naming name: String?) -> String {
        let segments = Self.segments(of: pattern)
        precondition(
            segments.contains(where: \.isPlaceholder) == (name != nil),
            "only the operations on a node, a trap or a transaction take a name"
        )
        // The commas of a list stay as they are, so that a thousand numbers fit into a request's target.
        let items = name?.split(separator: ",", omittingEmptySubsequences: false).map { String($0).percentEncoded }
        return segments.map { $0.isPlaceholder ? items?.joined(separator: ",") ?? "" : String($0) }.joined(
            separator: "/"
        )
    }

    /// Returns the segment that matches the placeholder, empty if the pattern has none, or nil if the path does not match.
    private static func name(in path: [Substring], matching segments: [Substring]) -> String? {
        guard segments.count == path.count else { return nil }
        var name = ""
        for (want, have) in zip(segments, path) {
            if want.isPlaceholder && !have.isEmpty {
                name = String(have)
            } else if want != have {
                return nil
            }
        }
        return name
    }

    private static func segments(of path: String) -> [Substring] {
        path.split(separator: "/", omittingEmptySubsequences: false)
    }
}

extension Substring {
    fileprivate var isPlaceholder: Bool { utf8.first == UInt8(ascii: "{") }
}
