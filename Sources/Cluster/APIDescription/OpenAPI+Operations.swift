import ControlAPI
import JSON

/// The response to a successful request.
struct OpenAPIAnswer {
    var status = 200
    let description: String
    /// The media type and schema; nil without a body.
    let content: JSONValue?

    var response: JSONObject {
        var response: JSONObject = ["description": .string(description)]
        if let content { response["content"] = content }
        return response
    }

    static func json(_ schema: String, _ description: String) -> OpenAPIAnswer {
        OpenAPIAnswer(description: description, content: OpenAPI.json(OpenAPI.reference(schema)))
    }

    /// Returns the answer of a route whose `{name}` may stand for several nodes.
    static func perNode(_ schema: String, _ description: String) -> OpenAPIAnswer {
        OpenAPIAnswer(
            description: "\(description) For a role or a list, `nodes` has the result of each node.",
            content: OpenAPI.json(["oneOf": [OpenAPI.reference(schema), OpenAPI.reference("\(schema)Results")]])
        )
    }

    /// A text body.
    static func text(_ type: String, _ description: String) -> OpenAPIAnswer {
        OpenAPIAnswer(description: description, content: .object([type: OpenAPI.plainText]))
    }
}

/// The description of each operation.
extension Route.Operation {
    /// The names of the parameters in the query.
    package var queryNames: [String] {
        parameters.filter { $0["in"] == "query" }.compactMap { $0["name"]?.string }
    }

    /// The parameters in the query and header.
    var parameters: [JSONValue] {
        let flag: JSONValue = ["type": "boolean", "default": false]
        let seconds: JSONValue = ["type": "number", "minimum": 0, "maximum": .integer(APICall.maxSeconds)]
        let node = OpenAPI.parameter(
            "node",
            in: "query",
            "A node by its name or number, or a role.",
            ["type": "string"]
        )
        switch self {
        case .status:
            let summary = "For how many seconds to wait until every node has reported its present pool."
            let measure = "Whether to ask for the counts of bytes, and to look for detached processes."
            return [
                OpenAPI.parameter("sync", in: "query", summary, seconds),
                OpenAPI.parameter("measure", in: "query", measure, ["type": "boolean"]),
            ]
        case .reset:
            let summary = "Whether disks can be slowed down until the next reset. If not, syncs are not intercepted."
            return [
                OpenAPI.parameter("formed", in: "query", "For how many seconds to wait for the mesh.", seconds),
                OpenAPI.parameter("nodes", in: "query", "In a copy: go back to the nodes 1 to N.", ["type": "integer"]),
                OpenAPI.parameter("disks", in: "query", summary, ["type": "boolean", "default": true]),
                OpenAPI.parameter(
                    "power",
                    in: "query",
                    "Overrides power_cuts until the next reset.",
                    ["type": "boolean"]
                ),
                OpenAPI.parameter("files", in: "query", "Whether calls on files are counted, and can be held.", flag),
                OpenAPI.parameter(
                    "errors",
                    in: "query",
                    "Whether disks can fail. All writes are intercepted then.",
                    flag
                ),
            ]
        case .cutPower:
            let share: JSONValue = ["type": "number", "minimum": 0, "exclusiveMaximum": 1, "default": 0]
            return [
                OpenAPI.parameter("nodes", in: "query", "Names or numbers with commas, or all.", ["type": "string"]),
                OpenAPI.parameter("for", in: "query", "For how many seconds the nodes have no process.", seconds),
                OpenAPI.parameter("torn", in: "query", "The share of unsynchronised appends that stays.", share),
                OpenAPI.parameter("sectors", in: "query", "Whether files are torn only at sector boundaries.", flag),
                OpenAPI.parameter(
                    "pattern",
                    in: "query",
                    "Which of the sectors that were changed in place stay (1) or are lost (0), in turn.",
                    ["type": "string", "pattern": "^[01]{1,64}$"]
                ),
            ]
        case .releaseGuard:
            return [OpenAPI.parameter("thread", in: "query", "The id of a process or thread.", ["type": "integer"])]
        case .writeBack:
            return [OpenAPI.parameter("file", in: "query", "The only file to write back.", ["type": "string"])]
        case .clock:
            let summary = "The offset from the machine's clock; 0 restores it."
            return [OpenAPI.parameter("seconds", in: "query", summary, ["type": "integer", "default": 0])]
        case .disk:
            return [
                OpenAPI.parameter("delay", in: "query", "For how many seconds each call waits.", seconds),
                OpenAPI.parameter("fail", in: "query", "Whether writes and syncs fail.", ["type": "boolean"]),
            ]
        case .removeNode:
            return [
                OpenAPI.parameter("keep", in: "query", "Whether the folder stays.", flag),
                OpenAPI.parameter(
                    "force",
                    in: "query",
                    "Whether `keep_data` and a failing hook `removed` are ignored.",
                    flag
                ),
            ]
        case .down:
            return [
                OpenAPI.parameter("keep", in: "query", "Whether the folders stay.", flag),
                OpenAPI.parameter(
                    "volumes",
                    in: "query",
                    "Whether all folders and the bin are erased, despite `keep_data`.",
                    flag
                ),
            ]
        case .undelete:
            return [OpenAPI.parameter("entry", in: "query", "The default is the newest.", ["type": "integer"])]
        case .kill:
            let summary = "For how many seconds the node has no process; then it is restarted."
            return [OpenAPI.parameter("for", in: "query", summary, seconds)]
        case .start, .restart, .addNodes:
            let summary = "Whether the nodes are brought up to date with cluster.yaml and the template."
            let ready = OpenAPI.parameter(
                "ready",
                in: "query",
                "For how many seconds to wait until it is ready.",
                seconds
            )
            return [OpenAPI.parameter("update", in: "query", summary, flag)] + (self == .addNodes ? [] : [ready])
        case .compare:
            let summary = "Whether variables that the body lacks count as unset, as they do in an update."
            let nodes: JSONValue = ["type": "boolean", "default": true]
            return [
                OpenAPI.parameter("exact", in: "query", summary, flag),
                OpenAPI.parameter("nodes", in: "query", "Whether to compare the nodes, or only the settings.", nodes),
                OpenAPI.parameter("lists", in: "query", "Whether to find the files that list earlier members.", flag),
            ]
        case .join, .leave, .wipe, .setCommand, .reportWave, .fileCalls, .failedDials:
            return []
        case .submit, .submitBatch, .transaction:
            return [node]
        case .feed:
            let cursor: JSONValue = ["type": "string"]
            let limit: JSONValue = ["type": "integer", "minimum": 0]
            let follow = "Whether to wait for new transactions. The default is true only for server-sent events."
            return [
                node,
                OpenAPI.parameter("since", in: "query", "The cursor after which to start, or `now`.", cursor),
                OpenAPI.parameter("Last-Event-ID", in: "header", "A cursor that overrides `since`.", cursor),
                OpenAPI.parameter(
                    "last",
                    in: "query",
                    "Without a cursor, how many of the newest to start with.",
                    limit
                ),
                OpenAPI.parameter("match", in: "query", "A JSON object whose fields a transaction must have.", cursor),
                OpenAPI.parameter("limit", in: "query", "The most transactions to send.", limit),
                OpenAPI.parameter("caught_up", in: "query", "Whether to say when the reader has caught up.", flag),
                OpenAPI.parameter("follow", in: "query", follow, ["type": "boolean"]),
            ]
        case .setTrap:
            let nth: JSONValue = ["type": "integer", "minimum": 1, "default": 1]
            return [
                OpenAPI.parameter("type", in: "query", "The type of the message.", ["type": "string"]),
                OpenAPI.parameter("from", in: "query", "The sender's name or number.", ["type": "string"]),
                OpenAPI.parameter("to", in: "query", "The receiver's name or number.", ["type": "string"]),
                OpenAPI.parameter("nth", in: "query", "Which of the matching messages is held.", nth),
                OpenAPI.parameter("half", in: "query", "Whether its first half is delivered.", flag),
                OpenAPI.parameter("all", in: "query", "Whether every later match is held too.", flag),
                OpenAPI.parameter(
                    "call",
                    in: "query",
                    "A call on a file, in place of a message.",
                    ["enum": .strings(FileCall.Operation.allCases.map(\.rawValue))]
                ),
                OpenAPI.parameter("file", in: "query", "A pattern for the file of that call.", ["type": "string"]),
                OpenAPI.parameter("after", in: "query", "Whether the call is carried out first.", flag),
                OpenAPI.parameter(
                    "new_file",
                    in: "query",
                    "A pattern for the new name of a rename.",
                    ["type": "string"]
                ),
                OpenAPI.parameter("sectors", in: "query", "Whether the file needs an append across sectors.", flag),
                OpenAPI.parameter(
                    "delay",
                    in: "query",
                    "How many seconds the call waits first, together with later ones that match.",
                    ["type": "number", "minimum": 0]
                ),
            ]
        case .logs:
            let lines: JSONValue = ["type": ["integer", "string"], "default": 100]
            return [
                node, OpenAPI.parameter("lines", in: "query", "So many lines of each node, or all.", lines),
                OpenAPI.parameter("follow", in: "query", "Whether to go on with what comes.", flag),
            ]
        case .events, .messages:
            let cursor: JSONValue = ["type": "integer", "minimum": 0]
            let follow: JSONValue = ["type": "boolean", "default": true]
            let summary = "Adds the messages behind this cursor to the stream. Excludes Last-Event-ID."
            return [
                OpenAPI.parameter("since", in: "query", "The cursor behind which to begin.", cursor),
                OpenAPI.parameter("Last-Event-ID", in: "header", "The same, and stronger.", cursor),
                OpenAPI.parameter("follow", in: "query", "Whether to go on with what happens.", follow),
            ] + (self == .events ? [OpenAPI.parameter("messages", in: "query", summary, cursor)] : [])
        case .node, .stop, .pause, .resume, .rebind, .setFaults, .heal, .releaseTrap, .metrics, .openAPI, .link, .page,
            .nodes,
            .faults, .environment:
            return []
        }
    }

    /// Whether the request's body is a JSON document.
    package var takesDocument: Bool { requestSchema != nil }

    /// The schema of the request's body, if that is one JSON document.
    var requestSchema: (name: String, isRequired: Bool)? {
        switch self {
        case .reset, .clock, .disk, .cutPower, .writeBack, .nodes, .faults, .environment, .join, .leave, .wipe,
            .fileCalls, .releaseGuard, .transaction, .feed, .failedDials:
            nil
        case .setCommand: ("OtherCommand", true)
        case .addNodes: ("AddNodes", false)
        case .start, .restart, .compare, .undelete: ("ShellVariables", false)
        case .reportWave: ("Wave", true)
        case .submit: ("Transaction", true)
        case .setFaults: ("Faults", true)
        case .down, .removeNode: ("DownRequest", false)
        case .status, .node, .stop, .kill, .pause, .resume, .rebind, .events, .logs, .messages,
            .submitBatch, .heal, .setTrap, .releaseTrap, .metrics, .openAPI, .link, .page:
            nil
        }
    }

    var answer: OpenAPIAnswer {
        switch self {
        case .status: .json("Status", "The status.")
        case .node: .perNode("Node", "The node.")
        case .nodes: .json("Nodes", "The nodes, ordered by number.")
        case .environment: .perNode("NodeSurroundings", "What the node's next process would start with.")
        case .start, .stop, .restart, .kill, .pause, .resume, .clock, .wipe, .rebind:
            .perNode("Node", "The node, once it is so.")
        case .join, .leave: .json("HookProgress", "How far the node had come before this request.")
        case .setCommand: .json("NodeNames", "The nodes that get the command.")
        case .disk: .perNode("NodeWithDisk", "The node, and how many calls were affected since the last such request.")
        case .fileCalls: .json("FileCalls", "The calls since the last such request, or since the reset.")
        case .cutPower: .json("PowerCut", "The processes have exited, and the files are as on the disk.")
        case .writeBack: .json("WriteBack", "The nodes whose files are written back.")
        case .releaseGuard: .json("NodeNames", "The node of the thread; none if the thread had no guard.")
        case .reset: .json("ResetResult", "The new nodes are ready.")
        case .addNodes, .undelete: .json("NodeNames", "The nodes that are being started.")
        case .compare: .json("Comparison", "The differences.")
        case .removeNode: .perNode("NodeNames", "The node that is gone.")
        case .events:
            .text(
                "text/event-stream",
                "A stream of server-sent events. The `data` field of each is a JSON object that follows the schema Event. "
                    + "With the parameter `messages`, it may instead follow Message, SkippedMessages or UnwatchedTime."
            )
        case .messages:
            .text(
                "text/event-stream",
                "A stream of server-sent events. The `data` field of each is a JSON object that follows the schema Message, "
                    + "SkippedMessages or UnwatchedTime. If the daemon does not know your cursor, it also sends a warning Event."
            )
        case .logs: .text("application/x-ndjson", "A LogLine a line.")
        case .transaction: .json("Transaction", "The transaction's data, as it was submitted.")
        case .feed:
            OpenAPIAnswer(
                description:
                    "A FeedEntry on each line, or as the data of each server-sent event if the request accepts those. "
                    + "With `match` or `caught_up`, some lines have only a cursor.",
                content: ["application/x-ndjson": OpenAPI.plainText, "text/event-stream": OpenAPI.plainText]
            )
        case .submit: .json("Submitted", "The transaction is stored.")
        case .submitBatch: .json("SubmittedBatch", "Each transaction is stored or refused.")
        case .reportWave: .json("WatchedWave", "Whether anybody waits for further reports on this value.")
        case .failedDials: .json("FailedDials", "The attempts, the oldest first.")
        case .faults: .json("Faults", "The faults that hold now.")
        case .setFaults, .heal: .json("Faults", "The faults that hold now, and what the replaced ones have affected.")
        case .setTrap: .json("HeldMessage", "The message is held.")
        case .releaseTrap: .json("ReleasedTrap", "Whether the trap was set.")
        case .down: .json("DownResult", "All is stopped.")
        case .metrics: .text("text/plain", "Prometheus text format 0.0.4.")
        case .openAPI: OpenAPIAnswer(description: "OpenAPI 3.1.0.", content: OpenAPI.json(["type": "object"]))
        case .page: .json("PageAddress", "The address, or why there is none.")
        case .link: OpenAPIAnswer(status: 101, description: "The link of a worker, over WebSocket.", content: nil)
        }
    }

    /// The possible errors. Any request can be refused for another user or a client with too many connections.
    /// The page's port also demands a session.
    var errors: [APIError.Code] {
        [.forbidden, .unavailable] + (isForPage ? [.noSession] : []) + ownErrors
    }

    private var ownErrors: [APIError.Code] {
        switch self {
        case .metrics, .openAPI, .link, .page, .nodes, .faults, .fileCalls, .failedDials: []
        case .environment: [.badRequest, .nodeNotFound, .configuration]
        case .node: [.badRequest, .nodeNotFound]
        case .addNodes, .undelete: [.badRequest, .conflict, .portInUse, .configuration, .internalError]
        case .removeNode: [.badRequest, .nodeNotFound, .conflict]
        case .start, .restart: [.badRequest, .nodeNotFound, .conflict, .portInUse, .configuration, .internalError]
        case .wipe: [.badRequest, .nodeNotFound, .conflict, .configuration, .internalError]
        case .setCommand: [.badRequest, .conflict, .configuration]
        case .reset: [.badRequest, .conflict, .configuration, .internalError]
        case .stop, .pause, .resume, .kill, .clock, .disk, .setTrap, .join, .leave, .rebind:
            [.badRequest, .nodeNotFound, .conflict]
        case .status, .down, .submitBatch, .releaseTrap, .reportWave, .compare: [.badRequest]
        case .events, .messages: [.badRequest, .conflict]
        case .logs: [.badRequest, .nodeNotFound, .internalError]
        case .submit: [.badRequest, .rejected, .nodeNotFound, .conflict, .notStored]
        case .transaction: [.transactionNotFound, .nodeNotFound, .conflict]
        case .feed: [.badRequest, .unknownCursor, .nodeNotFound, .conflict]
        case .writeBack: [.conflict]
        case .releaseGuard: [.badRequest]
        case .setFaults, .cutPower: [.badRequest, .nodeNotFound, .conflict, .internalError]
        case .heal: [.badRequest, .conflict, .internalError]
        }
    }
}
