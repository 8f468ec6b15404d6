import Basics
import ClusterConfig
import ControlAPI
import JSON
import Posix
import Supervision

/// Writes `state.json`.
extension ClusterRecord {
    package var json: JSONValue {
        // Nodes rarely differ in their configuration, so each text is written once.
        var configurations: [String] = []
        for case let text? in nodes.lazy.map(\.configuration) where !configurations.contains(text) {
            configurations.append(text)
        }
        // The same holds for their inputs, apart from each node's own `.env`.
        var inputs: [RecordedInputs] = []
        for case let shared? in nodes.lazy.map(\.sharedInputs) where !inputs.contains(shared) { inputs.append(shared) }
        return [
            "schema": .integer(Self.schema), "version": .string(version), "compatibility": .integer(compatibility),
            "directory": .string(directory),
            "boot_id": .string(bootID), "name": .string(name),
            "nodes": .array(nodes.map { $0.json(among: configurations, inputs) }), "faults": faults.json,
            "page": page?.json ?? .null,
            "hosts": .optional(hosts?.base, JSONValue.integer), "configurations": .strings(configurations),
            "set_up": .bool(isSetUp), "created": .bool(isCreated), "variables": .variables(variables),
            "inputs": .array(
                inputs.map { .variables(Dictionary($0.map { ($0.text, $1.text) }) { first, _ in first }) }
            ),
        ]
    }
}

extension PageRecord {
    fileprivate var json: JSONValue { ["port": .integer(Int(port)), "key": .string(key)] }
}

extension NodeRecord {
    fileprivate var sharedInputs: RecordedInputs? { inputs?.filter { $0.key != .dotEnv } }

    fileprivate func json(among configurations: [String], _ shared: [RecordedInputs]) -> JSONValue {
        var members: JSONObject = [
            "name": .node(name), "number": .integer(name.number), "port": .integer(port),
            "private": .bool(isPrivateByRequest), "folder": folder.json, "process": process?.json ?? .null,
            "intent": .string(intent.word), "reason": intent.reason?.json ?? .null,
            "last_spawn": .integer(lastSpawn.rawValue), "restarts": .integer(restarts),
            "last_exit": lastExit?.json ?? .null, "keeps_folder": .bool(keepsFolder),
            "membership": .string(membership.rawValue),
            "configuration": .optional(configuration.flatMap(configurations.firstIndex), JSONValue.integer),
            "inputs": .optional(sharedInputs.flatMap(shared.firstIndex), JSONValue.integer),
            "dot_env": .optional(inputs?[.dotEnv]?.text, JSONValue.string),
        ]
        members["working_directory"] = workingDirectory.map(JSONValue.string)
        if isMarked { members["keep_data"] = true }
        if clockOffsetSeconds != 0 { members["clock_offset_seconds"] = .integer(clockOffsetSeconds) }
        if isDone { members["done"] = true }
        if !succeededOn.isEmpty { members["succeeded_on"] = .strings(succeededOn.sorted()) }
        members["command_of_last_run"] = commandOfLastRun.map(JSONValue.strings)
        return aliases.json(addedTo: members)
    }
}

extension FolderIdentity {
    fileprivate var json: JSONValue {
        switch self {
        case .id(let id): .string(id)
        case .original: ["original": true]
        case .inode(let place): ["device": .integer(place.device), "inode": .integer(place.inode)]
        }
    }
}

extension NodeRecord.Process {
    fileprivate var json: JSONValue {
        ["pid": .integer(pid), "start_ticks": .integer(startTicks), "started_at": .string("\(startedAt)")]
    }
}

extension RecordedExit {
    fileprivate var json: JSONValue {
        var members = status.members
        members["at"] = .string("\(at)")
        return .object(members)
    }
}

extension ExitStatus {
    fileprivate var members: JSONObject {
        switch self {
        case .code(let code): ["code": .integer(code)]
        case .signal(let signal): ["signal": .integer(signal.rawValue)]
        case .unknown: ["unknown": true]
        }
    }
}

extension LifecycleRecord.Intent {
    fileprivate var word: String {
        switch self {
        case .created: "created"
        case .running: "running"
        case .paused: "paused"
        case .stopped: "stopped"
        case .failed: "failed"
        case .removed: "removed"
        }
    }

    fileprivate var reason: FailureReason? {
        if case .failed(let reason) = self { reason } else { nil }
    }
}

extension FailureReason {
    fileprivate var json: JSONValue {
        switch self {
        case .cannotStart(let message): ["cannot_start": .string(message)]
        case .crashLoop(let restarts, let within):
            ["restarts": .integer(restarts), "within_nanoseconds": .integer(within.nanoseconds)]
        case .exited(let status): .object(status.members)
        }
    }
}

/// Parses `state.json`. Every field is required and checked, since half a record would lose nodes.
extension ClusterRecord {
    package init(parsing bytes: [UInt8]) throws(DocumentError) {
        let reader = try FieldReader(parsing: bytes)
        let schema = try reader.integer("schema", in: 1...Self.schema)
        version = try reader.optional("version", reader.string) ?? "0.1.0"
        compatibility = try reader.optionalInteger("compatibility") ?? 0
        directory = schema == 1 ? "" : try reader.string("directory")
        bootID = try reader.string("boot_id")
        name = try reader.string("name")
        isSetUp = try reader.optional("set_up", reader.bool) ?? false
        isCreated = try reader.optional("created", reader.bool) ?? false
        variables = try reader.optional("variables", reader.object)?.variables() ?? [:]
        nodes = []
        let configurations = try reader.optional("configurations", reader.strings) ?? []
        let inputs = try (reader.optional("inputs", reader.objects) ?? []).map { files throws(DocumentError) in
            RecordedInputs(
                uniqueKeysWithValues: try files.variables().map { (InputName(text: $0), InputState(text: $1)) }
            )
        }
        for node in try reader.objects("nodes") { nodes.append(try NodeRecord(node, configurations, inputs)) }
        if !reader.has("created") { convertJobsOfEarlierRelease() }
        if reader.has("faults") { faults = try Faults(try reader.object("faults")) }
        if reader.has("page") { page = try PageRecord(try reader.object("page")) }
        if reader.has("hosts") {
            hosts = HostBlock(base: UInt32(try reader.integer("hosts", in: 0x7F00_0000...0x7FFF_FFFF)))
        }
    }

    /// Releases before 0.30.0 had `job: true`, and recorded the values of a job's variables among its inputs.
    private mutating func convertJobsOfEarlierRelease() {
        for (index, node) in nodes.enumerated() where node.role != nil {
            nodes[index].configuration = node.configuration?.replacing("\n    job: true\n", with: "\n    job: once\n")
            if node.isDone { nodes[index].inputs = nil }
        }
    }
}

extension PageRecord {
    fileprivate init(_ reader: FieldReader) throws(DocumentError) {
        port = UInt16(try reader.integer("port", in: 1...65_535))
        key = try reader.string("key")
        // Check the key's characters, because the key becomes part of a header field.
        guard UInt128(key, radix: 36) != nil else { throw reader.bad("key", "letters and digits") }
    }
}

extension NodeRecord {
    fileprivate init(_ reader: FieldReader, _ configurations: [String], _ shared: [RecordedInputs])
        throws(DocumentError)
    {
        name = NodeName(try reader.integer("number", in: 1...ConfigLimits.nodes))
        guard try reader.string("name") == name.text else { throw reader.bad("name", name.text) }
        aliases = try NodeAliases(reader)
        workingDirectory = try reader.optional("working_directory", reader.string)
        isDone = try reader.optional("done", reader.bool) ?? false
        succeededOn = Set(try reader.optional("succeeded_on", reader.strings) ?? [])
        commandOfLastRun = try reader.optional("command_of_last_run", reader.strings)
        isMarked = try reader.optional("keep_data", reader.bool) ?? false
        port = try reader.integer("port", in: 1...65_535)
        isPrivateByRequest = try reader.bool("private")
        folder = try FolderIdentity(ofNode: reader)
        process = reader.has("process") ? try Process(try reader.object("process")) : nil
        let offsets = -Route.maxClockOffsetSeconds...Route.maxClockOffsetSeconds
        clockOffsetSeconds = try reader.optionalInteger("clock_offset_seconds", in: offsets) ?? 0
        intent = try LifecycleRecord.Intent(reader)
        lastSpawn = SpawnID(try reader.unsigned("last_spawn"))
        restarts = try reader.integer("restarts", in: 0...Int.max)
        lastExit = reader.has("last_exit") ? try RecordedExit(try reader.object("last_exit")) : nil
        keepsFolder = reader.has("keeps_folder") ? try reader.bool("keeps_folder") : false
        membership = try reader.optional("membership", reader.string).flatMap(Membership.init) ?? .member
        configuration = try reader.optionalInteger("configuration").flatMap {
            configurations.dropFirst($0).first
        }
        inputs = try reader.optionalInteger("inputs").flatMap { shared.dropFirst($0).first }
        inputs?[.dotEnv] = try reader.optional("dot_env", reader.string).map(InputState.init)
    }
}

extension FolderIdentity {
    fileprivate init(ofNode reader: FieldReader) throws(DocumentError) {
        guard let folder = try? reader.object("folder") else {
            self = .id(try reader.string("folder"))
            return
        }
        self =
            folder.has("original")
            ? .original
            : .inode(FileInfo.Identity(device: try folder.unsigned("device"), inode: try folder.unsigned("inode")))
    }
}

extension NodeRecord.Process {
    fileprivate init(_ reader: FieldReader) throws(DocumentError) {
        pid = Int32(try reader.integer("pid", in: 2...Int(Int32.max)))
        startTicks = try reader.unsigned("start_ticks")
        startedAt = try reader.time("started_at")
    }
}

extension RecordedExit {
    fileprivate init(_ reader: FieldReader) throws(DocumentError) {
        status = try ExitStatus(reader)
        at = try reader.time("at")
    }
}

extension ExitStatus {
    fileprivate init(_ reader: FieldReader) throws(DocumentError) {
        if reader.has("code") {
            self = .code(Int32(try reader.integer("code", in: 0...255)))
        } else if reader.has("signal") {
            self = .signal(Signal(rawValue: Int32(try reader.integer("signal", in: 1...64))))
        } else {
            self = .unknown
        }
    }
}

extension LifecycleRecord.Intent {
    fileprivate init(_ reader: FieldReader) throws(DocumentError) {
        switch try reader.string("intent") {
        case "created": self = .created
        case "running": self = .running
        case "paused": self = .paused
        case "stopped": self = .stopped
        case "removed": self = .removed
        case "failed": self = .failed(try FailureReason(try reader.object("reason")))
        default: throw reader.bad("intent", "created, running, paused, stopped, failed or removed")
        }
    }
}

extension FailureReason {
    fileprivate init(_ reader: FieldReader) throws(DocumentError) {
        if reader.has("cannot_start") {
            self = .cannotStart(try reader.string("cannot_start"))
        } else if reader.has("restarts") {
            let span = try reader.integer("within_nanoseconds", in: 0...Int.max)
            self = .crashLoop(restarts: try reader.integer("restarts", in: 0...Int.max), within: .nanoseconds(span))
        } else {
            self = .exited(try ExitStatus(reader))
        }
    }
}

extension FieldReader {
    fileprivate func time(_ name: String) throws(DocumentError) -> Timestamp {
        guard let time = Timestamp(try string(name)) else { throw bad(name, "an RFC 3339 time") }
        return time
    }
}
