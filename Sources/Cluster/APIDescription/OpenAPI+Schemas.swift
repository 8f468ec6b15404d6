import ControlAPI
import JSON
import Supervision

/// The schemas of all documents. A test compares them with what the documents write.
extension OpenAPI {
    static var schemas: JSONObject {
        [
            "Status": status, "Supervisor": supervisor, "Mesh": mesh(with: ["faults": reference("Faults")]),
            "Faults": faults,
            "FaultyLink": faultyLink,
            "FaultContact": object([
                "from": text, "to": text, "effect": words(FaultContact.Effect.allCases.map(\.rawValue)),
            ]),
            "HeldMessage": object(
                ["from": text, "to": text, "type": text, "name": text, "new_file": text],
                optional: ["new_file"]
            ),
            "ReleasedTrap": object(["released": flag, "delayed": reference("FileCall")], optional: ["delayed"]),
            "Node": object(node, optional: occasionalNodeMembers),
            "NodeWithDisk": object(node.adding(["delayed": count, "failed": count]), optional: occasionalNodeMembers),
            "FileCalls": object([
                "calls": list(object(["call": text, "file": text, "count": count, "first": count])),
                "log": list(reference("FileCall")),
            ]),
            "FileCall": object([
                "node": text, "call": text, "file": text, "new_file": optional("string"), "time": count,
            ]),
            "LastExit": lastExit, "NodeState": words(NodeState.allCases.map(\.rawValue)),
            "Nodes": object(["nodes": list(reference("Node"))]),
            "NodeSurroundings": object(["directory": text, "variables": variables]),
            "NodeNames": object(
                [
                    "nodes": list(text), "skipped": list(text), "taken_back": list(text), "restarted": list(text),
                    "kept_pools": list(reference("KeptPool")), "notes": list(text), "skipped_jobs": list(text),
                ],
                optional: ["skipped", "taken_back", "restarted", "kept_pools", "notes", "skipped_jobs"]
            ),
            "KeptPool": object(["node": text, "reason": text, "path": text, "command": text]),
            "NodeResults": results(of: "Node"), "NodeWithDiskResults": results(of: "NodeWithDisk"),
            "NodeSurroundingsResults": results(of: "NodeSurroundings"), "NodeNamesResults": results(of: "NodeNames"),
            "ShellVariables": object(["environment": variables], optional: ["environment"]), "Comparison": comparison,
            "AddNodes": addNodes,
            "DownRequest": object(["keep": flag], optional: ["keep"]),
            "DownResult": object(
                [
                    "stopped": list(text), "left": list(text), "failed": list(text), "killed": list(text),
                    "crashed": list(text), "kept": list(text),
                ],
                optional: ["failed", "killed", "crashed", "kept"]
            ),
            "PageAddress": object(["url": optional("string"), "note": optional("string"), "advice": optional("string")]
            ),
            "Transaction": ["type": "object", "description": "A transaction's data, or a whole TRANSACTION message."],
            "FeedEntry": object(["cursor": text, "id": text, "data": ["type": "object"]]),
            "OtherPool": object(
                [
                    "place": words(OtherPool.Place.allCases.map(\.rawValue)), "node": text, "transactions": count,
                    "path": text, "note": text,
                ],
                optional: ["transactions", "path"]
            ),
            "Submitted": object(
                ["id": text, "node": text, "duplicate": flag, "reply": ["type": "object"]],
                optional: ["duplicate", "reply"]
            ),
            "SubmittedBatch": object(["results": list(["anyOf": [reference("Submitted"), reference("Error")]])]),
            "ResetResult": object(["formed": flag, "message_cursor": count, "event_cursor": count]),
            "HookProgress": object([
                "complete": flag, "started": flag, "hook_running": flag, "failure": optional("string"),
            ]),
            "OtherCommand": object(["command": list(text), "nodes": list(text)]),
            "Wave": object([
                "value": text, "origin": text, "sent_ms": count,
                "seen": list(object(["node": text, "after_seconds": ["type": "number"]])),
            ]),
            "WatchedWave": object(["watched": flag]),
            "WriteBack": object([
                "nodes": list(text), "skipped": list(text), "changed": flag, "synchronous": flag, "notes": list(text),
            ]),
            "PowerCut": object([
                "nodes": list(text), "notes": list(text),
                "lost": list(
                    object(
                        [
                            "node": text, "file": text, "offset": count, "bytes": count, "torn": flag,
                            "text": optional("string"), "truncation": flag,
                            "sectors": object(["changed": count, "kept": count]),
                        ],
                        optional: ["truncation", "sectors"]
                    )
                ),
            ]),
            "LogLine": object(["node": text, "time": time, "line": text]),
            "Message": message, "SkippedMessages": object(["cursor": count, "skipped": count]),
            "UnwatchedTime": object(["cursor": count, "unwatched_since": time, "until": time]),
            "Event": event, "MeshProgress": mesh(with: ["ready": count, "nodes": count]), "Error": error,
        ]
    }

    /// Returns the schema of the answer for a role or a list, given the name of the schema for one node.
    private static func results(of schema: String) -> JSONValue {
        object(["nodes": list(["oneOf": [reference(schema), reference("Error")]])])
    }

    private static var status: JSONValue {
        object(
            [
                "schema": ["const": .integer(ClusterStatus.schema)], "name": text, "directory": text,
                "supervisor": ["anyOf": [reference("Supervisor"), ["type": "null"]]], "mesh": reference("Mesh"),
                "nodes": list(reference("Node")), "notes": list(text), "unreached": list(text), "caveats": list(text),
                "interruptions": list(text),
                "unapplied_configuration": ["anyOf": [text, ["type": "null"]]], "sample": ["type": "object"],
                "maelstrom": object(["messages": count, "stale_answers": count, "changes": count]),
                "lateness": object(["messages": count, "late": count, "late_seconds": ["type": "number"]]),
                "has_pools": flag, "takes_submissions": flag, "wire_pid": count, "client_faults": flag,
                "roles": list(object(["name": text, "after": list(text), "job": flag])),
                "other_pools": list(reference("OtherPool")), "shared_socket": flag,
            ],
            optional: [
                "sample", "maelstrom", "lateness", "wire_pid", "client_faults", "roles", "other_pools", "shared_socket",
            ]
        )
    }

    private static var supervisor: JSONValue {
        object(["pid": count, "version": text, "uptime_seconds": seconds])
    }

    private static func mesh(with more: JSONObject) -> JSONValue {
        let common: JSONObject = [
            "formed": flag, "converged": optional("boolean"), "links": count, "links_expected": count,
            "links_cut": count, "degree": count, "sparse": flag, "hook": text, "blocked": count, "idle": count,
            "lost_links": list(list(text)),
            "crash_loops": [
                "type": "object", "additionalProperties": object(["crashes": count, "uptime_seconds": seconds]),
            ],
        ]
        return object(
            common.adding(more),
            optional: ["degree", "sparse", "hook", "blocked", "idle", "lost_links", "crash_loops"]
        )
    }

    private static var faults: JSONValue {
        let pair: JSONValue = ["type": "array", "items": text, "minItems": 2, "maxItems": 2]
        return object(
            [
                "revision": optional("integer"), "partition": list(list(text)), "partition_silent": flag,
                "down": list(pair), "down_silent": list(pair), "links": list(reference("FaultyLink")), "seed": count,
                "met": list(reference("FaultContact")),
            ],
            optional: ["revision", "partition", "partition_silent", "down", "down_silent", "links", "seed", "met"]
        )
    }

    private static var faultyLink: JSONValue {
        let maxSeconds = Int64(LinkImpairment.maxDelayMilliseconds / 1_000)
        let share: JSONValue = ["type": "number", "minimum": 0, "maximum": 1]
        return object(
            [
                "from": text, "to": text,
                "delay_seconds": ["type": "number", "minimum": 0, "maximum": .integer(maxSeconds)],
                "loss": share, "duplicate": share, "reorder": share,
                "retransmits": flag, "bytes_per_second": optional("integer"),
                "drop": list(object(["type": text, "first": optional("integer")], optional: ["first"])),
            ],
            optional: ["delay_seconds", "loss", "retransmits", "duplicate", "reorder", "bytes_per_second", "drop"]
        )
    }

    private static var socket: JSONValue {
        object(
            ["protocol": ["enum": ["tcp", "udp"]], "host": text, "port": count, "actual": text],
            optional: ["actual"]
        )
    }

    private static var link: JSONValue { object(["peer": text, "bytes_sent": count, "bytes_received": count]) }

    private static let occasionalNodeMembers = [
        "maelstrom_id", "slow_start", "nat", "gateway", "region", "uplink_bytes_per_second",
        "downlink_bytes_per_second", "role", "index",
        "label", "waits_for", "keep_data", "on_request", "job", "done", "published", "catching_up_to", "problems",
        "job_kind", "pending", "edited",
    ]

    private static var jobKind: JSONValue { words(["once", "always", "true"]) }

    private static var node: JSONObject {
        [
            "name": text, "number": count, "state": reference("NodeState"), "pid": optional("integer"),
            "port": ["type": "integer", "minimum": 1, "maximum": 65_535], "public": flag, "host": text,
            "listens": ["type": ["array", "null"], "items": socket],
            "ports": ["type": "object", "additionalProperties": count], "address": optional("string"),
            "peers": ["type": ["array", "null"], "items": text], "transactions": optional("integer"),
            "restarts": count, "last_exit": ["anyOf": [reference("LastExit"), ["type": "null"]]],
            "reason": optional("string"), "updated": list(text), "outdated": list(text), "out_of_date": list(text),
            "next_restart_seconds": optional("number"), "stored_nothing": flag, "slow_start": flag,
            "guarded_pid": optional("integer"),
            "catching_up_to": count, "problems": list(text),
            "uptime_seconds": optional("number"), "cpu_seconds": optional("number"),
            "memory_bytes": optional("integer"), "directory": text, "maelstrom_id": text, "id": optional("string"),
            "role": text, "index": count, "waits_for": list(text), "job": flag, "done": flag, "keep_data": flag,
            "on_request": flag, "label": text, "job_kind": jobKind, "pending": flag, "edited": list(text),
            "published": list(object(["port": count, "to": count])),
            "nat": text, "gateway": text, "region": text, "uplink_bytes_per_second": count,
            "downlink_bytes_per_second": count,
            "bytes_sent": optional("integer"), "bytes_received": optional("integer"),
            "traffic": ["type": ["array", "null"], "items": link],
        ]
    }

    private static var lastExit: JSONValue {
        let more: JSONObject = ["at": time, "hung": optional("string"), "summary": text, "advice": text]
        let details = ["hung", "summary", "advice"]
        return [
            "oneOf": [
                object(more.adding(["code": ["type": "integer"]]), optional: details),
                object(more.adding(["signal": text]), optional: details),
                object(more.adding(["unknown": ["const": true]]), optional: details),
            ]
        ]
    }

    private static var addNodes: JSONValue {
        let amount: JSONValue = ["type": "integer", "minimum": 1, "maximum": .integer(AddNodes.maxCount)]
        let total: JSONValue = ["anyOf": [amount, words(["configured", "present"])]]
        return object(
            ["count": amount, "up_to": total, "role": text, "public": flag, "environment": variables],
            optional: ["count", "up_to", "role", "public", "environment"]
        )
    }

    private static var variables: JSONValue { ["type": "object", "additionalProperties": text] }

    private static var comparison: JSONValue {
        let node = object(
            [
                "name": text, "role": text, "out_of_date": list(text), "changed": list(text), "kept": list(text),
                "old_lists": list(text), "variables": list(text), "changed_variables": list(text),
                "guessed_since_ms": count, "variables_known": flag, "job": flag, "keep_data": flag,
                "job_kind": jobKind, "built_in": flag,
            ],
            optional: [
                "role", "old_lists", "variables", "changed_variables", "guessed_since_ms", "variables_known", "job",
                "keep_data", "job_kind", "built_in",
            ]
        )
        return object(
            [
                "file": text, "problem": optional("string"), "settings": list(text), "configured_nodes": count,
                "template": text, "build": ["type": ["array", "null"], "items": text], "build_seconds": seconds,
                "nodes": list(node), "paths": list(text), "written": list(text), "guesses_sources": flag,
                "sources": list(object(["patterns": list(text)])), "outputs": list(text), "unresolved": list(text),
                "roles": list(object(["name": text, "nodes": count, "template": text])), "linked": list(text),
            ],
            optional: ["roles", "outputs", "unresolved", "linked"]
        )
    }

    private static var event: JSONValue {
        object(
            [
                "cursor": count, "time": time, "event": words(ClusterEvent.Kind.allCases.map(\.rawValue)),
                "message": text, "node": text, "state": reference("NodeState"), "mesh": reference("MeshProgress"),
                "partition": list(list(text)), "crash": text, "mistake": object(["problem": text, "advice": text]),
                "wave": reference("Wave"), "done": flag, "code": words(ClusterEvent.Code.allCases.map(\.rawValue)),
                "exit": object(["code": optional("integer"), "explained": flag]),
            ],
            optional: ["node", "state", "mesh", "partition", "crash", "mistake", "wave", "done", "code", "exit"]
        )
    }

    private static var message: JSONValue {
        object(
            [
                "cursor": count, "time": time, "from": text, "to": text, "type": optional("string"), "bytes": count,
                "text": optional("string"), "lost": flag, "reason": text, "delay_seconds": seconds,
                "latency_seconds": seconds, "count": count,
                "hex": text, "readable": text, "datagram": flag, "duplicated": flag, "reordered": flag,
            ],
            optional: [
                "lost", "reason", "latency_seconds", "delay_seconds", "count", "hex", "readable", "datagram",
                "duplicated", "reordered",
            ]
        )
    }

    private static var error: JSONValue {
        let code = words(APIError.Code.allCases.map(\.rawValue))
        let reason = words(APIError.Reason.allCases.map(\.rawValue))
        let error = object(
            ["code": code, "message": text, "reason": reason, "may_be_stored": flag],
            optional: ["reason", "may_be_stored"]
        )
        return object(["error": error])
    }

    // MARK: Pieces

    private static let text: JSONValue = ["type": "string"]
    private static let flag: JSONValue = ["type": "boolean"]
    private static let count: JSONValue = ["type": "integer", "minimum": 0]
    private static let seconds: JSONValue = ["type": "number", "minimum": 0]
    private static let time: JSONValue = ["type": "string", "format": "date-time"]

    private static func optional(_ type: String) -> JSONValue { ["type": [.string(type), "null"]] }

    private static func list(_ items: JSONValue) -> JSONValue { ["type": "array", "items": items] }

    private static func words(_ words: [String]) -> JSONValue { ["enum": .array(words.map(JSONValue.string))] }

    /// - Parameter optional: the members that can be missing.
    private static func object(_ properties: JSONObject, optional: [String] = []) -> JSONValue {
        let required = properties.members.map(\.key).filter { !optional.contains($0) }
        var schema: JSONObject = ["type": "object", "properties": .object(properties)]
        if !required.isEmpty { schema["required"] = .array(required.map(JSONValue.string)) }
        return .object(schema)
    }
}

extension JSONObject {
    fileprivate func adding(_ more: JSONObject) -> JSONObject {
        var result = self
        for member in more.members { result[member.key] = member.value }
        return result
    }
}
