/// The response to `GET /v1/nodes/{name}/environment`: where a node's program runs, and with which variables.
package struct NodeSurroundings: Equatable, Sendable {
    package var directory: String
    package var variables: [String: String]

    package init(directory: String, variables: [String: String]) {
        self.directory = directory
        self.variables = variables
    }
}

extension NodeSurroundings: APIDocument {
    package static var blank: Self { NodeSurroundings(directory: "", variables: [:]) }

    package mutating func declareFields(_ fields: inout FieldCoder) {
        fields.required("directory", &directory, .text)
        fields.required("variables", &variables, .variables)
    }
}
