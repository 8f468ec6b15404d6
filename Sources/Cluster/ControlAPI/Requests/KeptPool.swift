import Supervision

/// The pool of a removed node, which no other node has taken over. It is kept until `down`.
package struct KeptPool: Equatable, Sendable {
    package private(set) var node: NodeName
    /// Why the node could not hand its transactions over, such as `it was stopped`.
    package private(set) var reason: Sentence
    package private(set) var path: String
    /// The shell command that sends the transactions to the mesh again.
    package private(set) var command: String

    package init(node: NodeName, reason: Sentence, path: String, command: String) {
        self.node = node
        self.reason = reason
        self.path = path
        self.command = command
    }

    package var text: Sentence {
        "\(node: node) could not hand over all its transactions, because \(reason)\n"
            + "The supervisor has saved the transactions of \(node: node) in a file. `supervisor down` deletes that file\n"
            + "Send them to the cluster with: \(command)"
    }
}

extension KeptPool: APIDocument {
    package static var blank: Self { KeptPool(node: .first, reason: "", path: "", command: "") }

    package mutating func declareFields(_ fields: inout FieldCoder) {
        fields.required("node", &node, .node)
        fields.required("reason", &reason, .sentence)
        fields.optional("labelled_reason", &reason.labelledText, .text)
        fields.required("path", &path, .text)
        fields.required("command", &command, .text)
    }
}

extension FieldReader {
    func keptPools() throws(DocumentError) -> [KeptPool] {
        has("kept_pools") ? try objects("kept_pools").map(KeptPool.init) : []
    }
}
