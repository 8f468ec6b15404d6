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
    /// The parameters in the query and header.
    var parameters: [JSONValue] {
        APIQuery(self).parameters.flatMap { field in
            let parameter = OpenAPI.parameter(field.name, in: "query", field.summary, field.schema())
            guard field.name == "since" else { return [parameter] }
            let summary = self == .feed ? "A cursor that overrides `since`." : "The same, and stronger."
            return [parameter, OpenAPI.parameter("Last-Event-ID", in: "header", summary, field.schema())]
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
