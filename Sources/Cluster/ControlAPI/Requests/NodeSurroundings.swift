import Basics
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
        let all = try fields.object("variables")
        directory = try fields.string("directory")
        variables = [:]
        for name in all.names { variables[name] = try all.string(name) }
    }

    package var json: JSONValue {
        var all = JSONObject()
        for (name, value) in variables.sorted(on: \.key) { all[name] = .string(value) }
        return ["directory": .string(directory), "variables": .object(all)]
    }
}
