import ControlAPI
import JSON
import Supervision

extension OpenAPI {
    /// The schemas of all documents, by the names under which routes and other schemas refer to them.
    static var schemas: JSONObject {
        [
            "Status": ClusterStatus.schema,
            "Supervisor": ClusterStatus.Supervisor.schema,
            "Mesh": MeshStatus.schema,
            "Faults": FaultsDocument.schema,
            "FaultyLink": FaultsDocument.Link.schema,
            "FaultContact": FaultContact.schema,
            "FailedDials": FailedDials.schema,
            "HeldMessage": heldMessage,
            "ReleasedTrap": releasedTrap,
            "Node": NodeStatus.schema,
            "NodeWithDisk": nodeWithDisk,
            "FileCalls": fileCalls,
            "FileCall": FileCallLog.Entry.schema,
            "LastExit": LastExit.schema,
            "NodeState": JSONSchema.words(NodeState.allCases.map(\.rawValue)),
            "Nodes": nodeList(of: reference("Node")),
            "NodeSurroundings": NodeSurroundings.schema,
            "NodeNames": AffectedNodes.schema,
            "KeptPool": KeptPool.schema,
            "NodeResults": results(of: "Node"),
            "NodeWithDiskResults": results(of: "NodeWithDisk"),
            "NodeSurroundingsResults": results(of: "NodeSurroundings"),
            "NodeNamesResults": results(of: "NodeNames"),
            "ShellVariables": ShellVariables.schema,
            "Comparison": Comparison.schema,
            "AddNodes": AddNodes.schema,
            "DownRequest": DownRequest.schema,
            "DownResult": DownResult.schema,
            "PageAddress": PageAddress.schema,
            "Transaction": ["type": "object", "description": "A transaction's data, or a whole TRANSACTION message."],
            "FeedEntry": feedEntry,
            "OtherPool": OtherPool.schema,
            "Submitted": Receipt.schema,
            "SubmittedBatch": BatchReceipt.schema,
            "ResetResult": ResetResult.schema,
            "HookProgress": HookProgress.schema,
            "OtherCommand": OtherCommand.schema,
            "Wave": Wave.schema,
            "WatchedWave": JSONSchema.object([DeclaredField("watched", schema: JSONSchema.flag)]),
            "WriteBack": writeBack,
            "PowerCut": PowerCutResult.schema,
            "LogLine": logLine,
            "Message": message,
            "SkippedMessages": skippedMessages,
            "UnwatchedTime": unwatchedTime,
            "Event": ClusterEvent.schema,
            "MeshProgress": MeshProgress.schema,
            "Error": APIError.schema,
        ]
    }

    // MARK: Answers that the daemon puts together

    private static func nodeList(of item: JSONValue) -> JSONValue {
        JSONSchema.object([DeclaredField("nodes", schema: JSONSchema.list(item))])
    }

    /// Returns the schema of the answer for a role or a list, given the name of the schema for one node.
    private static func results(of schema: String) -> JSONValue {
        nodeList(of: ["oneOf": [reference(schema), reference("Error")]])
    }

    private static var nodeWithDisk: JSONValue {
        let calls = [
            DeclaredField("delayed", schema: JSONSchema.count),
            DeclaredField("failed", schema: JSONSchema.count),
        ]
        return JSONSchema.object(NodeStatus.blank.declaredFields + calls)
    }

    private static var writeBack: JSONValue {
        let nodes = [
            DeclaredField("nodes", schema: JSONSchema.list(JSONSchema.text)),
            DeclaredField("skipped", schema: JSONSchema.list(JSONSchema.text)),
        ]
        return JSONSchema.object(nodes + FileUse.blank.declaredFields)
    }

    private static var fileCalls: JSONValue {
        JSONSchema.object([
            DeclaredField("calls", schema: JSONSchema.list(FileCallCount.schema)),
            DeclaredField("log", schema: JSONSchema.list(reference("FileCall"))),
        ])
    }

    private static var heldMessage: JSONValue {
        JSONSchema.object([
            DeclaredField("from", schema: JSONSchema.text),
            DeclaredField("to", schema: JSONSchema.text),
            DeclaredField("type", schema: JSONSchema.text),
            DeclaredField("name", schema: JSONSchema.text),
            DeclaredField("new_file", isRequired: false, schema: JSONSchema.text),
        ])
    }

    private static var releasedTrap: JSONValue {
        JSONSchema.object([
            DeclaredField("released", schema: JSONSchema.flag),
            DeclaredField("delayed", isRequired: false, schema: reference("FileCall")),
        ])
    }

    // MARK: Items of streams, which have their own writers because there are so many of them

    private static var feedEntry: JSONValue {
        JSONSchema.object([
            DeclaredField("cursor", schema: JSONSchema.text),
            DeclaredField("id", isRequired: false, schema: JSONSchema.text),
            DeclaredField("data", isRequired: false, schema: JSONSchema.anyObject),
            DeclaredField("caught_up", isRequired: false, schema: JSONSchema.flag),
        ])
    }

    private static var logLine: JSONValue {
        JSONSchema.object([
            DeclaredField("node", schema: JSONSchema.text),
            DeclaredField("time", schema: JSONSchema.time),
            DeclaredField("line", schema: JSONSchema.text),
        ])
    }

    private static var message: JSONValue {
        JSONSchema.object([
            DeclaredField("cursor", schema: JSONSchema.count),
            DeclaredField("time", schema: JSONSchema.time),
            DeclaredField("from", schema: JSONSchema.text),
            DeclaredField("to", schema: JSONSchema.text),
            DeclaredField("type", schema: JSONSchema.orNull(JSONSchema.text)),
            DeclaredField("bytes", schema: JSONSchema.count),
            DeclaredField("text", schema: JSONSchema.orNull(JSONSchema.text)),
            DeclaredField("lost", isRequired: false, schema: JSONSchema.flag),
            DeclaredField("reason", isRequired: false, schema: JSONSchema.text),
            DeclaredField("reason_parts", isRequired: false, schema: JSONSchema.list(SentencePart.schema)),
            DeclaredField("delay_seconds", isRequired: false, schema: JSONSchema.seconds),
            DeclaredField("latency_seconds", isRequired: false, schema: JSONSchema.seconds),
            DeclaredField("count", isRequired: false, schema: JSONSchema.count),
            DeclaredField("hex", isRequired: false, schema: JSONSchema.text),
            DeclaredField("readable", isRequired: false, schema: JSONSchema.text),
            DeclaredField("datagram", isRequired: false, schema: JSONSchema.flag),
            DeclaredField("duplicated", isRequired: false, schema: JSONSchema.flag),
            DeclaredField("reordered", isRequired: false, schema: JSONSchema.flag),
        ])
    }

    private static var skippedMessages: JSONValue {
        JSONSchema.object([
            DeclaredField("cursor", schema: JSONSchema.count),
            DeclaredField("skipped", schema: JSONSchema.count),
        ])
    }

    private static var unwatchedTime: JSONValue {
        JSONSchema.object([
            DeclaredField("cursor", schema: JSONSchema.count),
            DeclaredField("unwatched_since", schema: JSONSchema.time),
            DeclaredField("until", schema: JSONSchema.time),
        ])
    }
}
