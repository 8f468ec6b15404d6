import JSON

/// The body of `PUT /v1/copy/command`: a command that some nodes run in place of `worker.command`.
package struct OtherCommand: Equatable, Sendable {
    package let command: [String]
    /// The names of the nodes, which need not exist yet.
    package let nodes: [String]

    package init(_ command: [String], for nodes: [String]) {
        self.command = command
        self.nodes = nodes
    }

    package init(parsing bytes: [UInt8]) throws(DocumentError) {
        let fields = try FieldReader(parsing: bytes, isStrict: true)
        try fields.expect(["command", "nodes"])
        command = try fields.strings("command")
        nodes = try fields.strings("nodes")
        if command.isEmpty { throw fields.bad("command", "a program and its arguments") }
    }

    package var json: JSONValue {
        ["command": .array(command.map(JSONValue.string)), "nodes": .array(nodes.map(JSONValue.string))]
    }
}
