import Supervision

/// The body of `PUT /v1/copy/command`: a command that some nodes run in place of `worker.command`.
package struct OtherCommand: Equatable, Sendable {
    package private(set) var command: [String]
    /// The names of the nodes, which need not exist yet.
    package private(set) var nodes: [NodeName]

    package init(_ command: [String], for nodes: [NodeName]) {
        self.command = command
        self.nodes = nodes
    }
}

extension OtherCommand: APIDocument {
    package static var blank: Self { OtherCommand([], for: []) }
    package static var unknownFields: UnknownFields { .refused }

    package mutating func declareFields(_ fields: inout FieldCoder) {
        fields.required("command", &command, .texts)
        fields.required("nodes", &nodes, .nodes)
        fields.check(!command.isEmpty, "command", expected: "a program and its arguments")
    }
}
