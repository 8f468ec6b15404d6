import JSON
import Supervision

/// The response to `POST /v1/transactions`: a transaction, and the node that has it.
package struct Receipt: Equatable, Sendable {
    package private(set) var id: String
    package private(set) var node: NodeName
    /// Whether the node has said that it had the transaction before.
    package private(set) var isDuplicate: Bool
    /// The body of the node's reply, if it was sent a request of Maelstrom's protocol.
    package private(set) var reply: JSONValue?

    package init(id: String, node: NodeName, isDuplicate: Bool = false, reply: JSONValue? = nil) {
        self.id = id
        self.node = node
        self.isDuplicate = isDuplicate
        self.reply = reply
    }
}

extension Receipt: APIDocument {
    package static var blank: Self { Receipt(id: "", node: .first) }

    package mutating func declareFields(_ fields: inout FieldCoder) {
        fields.required("id", &id, .text)
        fields.required("node", &node, .node)
        fields.optional("duplicate", &isDuplicate, .flag, default: false)
        fields.verbatim("reply", &reply)
    }
}

/// The response to `POST /v1/transactions/batch`: for each line, the response that it would have got alone.
package struct BatchReceipt: Equatable, Sendable {
    /// The most lines of a request. The daemon passes them all on in one turn of its loop.
    package static let maxLines = 1_024

    package private(set) var results: [Result<Receipt, APIError>]

    package init(_ results: [Result<Receipt, APIError>]) {
        self.results = results
    }
}

extension BatchReceipt: APIDocument {
    package static var blank: Self { BatchReceipt([]) }

    package mutating func declareFields(_ fields: inout FieldCoder) {
        fields.required("results", &results, .receiptsOrErrors)
    }
}

extension FieldFormat<[Result<Receipt, APIError>]> {
    fileprivate static let receiptsOrErrors = FieldFormat(
        read: { reader, name throws(DocumentError) in
            try reader.objects(name).map { result throws(DocumentError) in
                result.has("error") ? .failure(try APIError(result)) : .success(try Receipt(result))
            }
        },
        write: { results in
            let documents = results.map { result in
                switch result {
                case .success(let receipt): receipt.json
                case .failure(let error): error.json
                }
            }
            return .array(documents)
        },
        schema: { JSONSchema.list(["anyOf": [JSONSchema.reference("Submitted"), JSONSchema.reference("Error")]]) }
    )
}
