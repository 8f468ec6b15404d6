import JSON

/// The pool of a removed node, which no other node has taken over. It is kept until `down`.
package struct KeptPool: Equatable, Sendable {
    package let node: String
    /// Why the node could not hand its transactions over, such as `it was stopped`.
    package let reason: String
    package let path: String
    /// The shell command that sends the transactions to the mesh again.
    package let command: String

    package init(node: String, reason: String, path: String, command: String) {
        self.node = node
        self.reason = reason
        self.path = path
        self.command = command
    }

    init(_ fields: FieldReader) throws(DocumentError) {
        node = try fields.string("node")
        reason = try fields.string("reason")
        path = try fields.string("path")
        command = try fields.string("command")
    }

    package var json: JSONValue {
        ["node": .string(node), "reason": .string(reason), "path": .string(path), "command": .string(command)]
    }

    package var text: String {
        "\(node) could not hand over a pool file, because \(reason). The other nodes may lack some of its transactions, "
            + "so the file is kept until `down`\nSend it again with: \(command)"
    }
}

extension FieldReader {
    func keptPools() throws(DocumentError) -> [KeptPool] {
        has("kept_pools") ? try objects("kept_pools").map(KeptPool.init) : []
    }
}
