import JSON

/// The response to `GET /v1/nodes/{name}/environment`: where a node's program runs, and with which variables.
package struct NodeSurroundings: Equatable, Sendable {
    package var directory: String
    package var variables: [String: String]

    package init(directory: String, variables: [String: String]) {
        self.directory = directory
        self.variables = variables
    }

    package init(parsing bytes: some Sequence<UInt8>) throws(DocumentError) {
        let fields = try FieldReader(parsing: bytes)
        directory = try fields.string("directory")
        variables = try fields.object("variables").variables()
    }

    package var json: JSONValue { ["directory": .string(directory), "variables": .variables(variables)] }
}
