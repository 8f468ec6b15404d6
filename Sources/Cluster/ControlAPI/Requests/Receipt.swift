import JSON

/// The response to `POST /v1/transactions`: a transaction, and the node that has it.
package struct Receipt: Equatable, Sendable {
    package let id: String
    package let node: String
    /// Whether the node has said that it had the transaction before.
    package let isDuplicate: Bool
    /// The body of the node's reply, if it was sent a request of Maelstrom's protocol.
    package let reply: JSONValue?

    package init(id: String, node: String, isDuplicate: Bool = false, reply: JSONValue? = nil) {
        self.id = id
        self.node = node
        self.isDuplicate = isDuplicate
        self.reply = reply
    }

    package init(_ fields: FieldReader) throws(DocumentError) {
        id = try fields.string("id")
        node = try fields.string("node")
        isDuplicate = try fields.has("duplicate") ? fields.bool("duplicate") : false
        reply = fields.json("reply")
    }

    package var json: JSONValue {
        var members: JSONObject = ["id": .string(id), "node": .string(node)]
        if isDuplicate { members["duplicate"] = true }
        members["reply"] = reply
        return .object(members)
    }
}

/// The response to `POST /v1/transactions/batch`: for each line, the response that it would have got alone.
package struct BatchReceipt: Equatable, Sendable {
    /// The most lines of a request. The daemon passes them all on in one turn of its loop.
    package static let maxLines = 1_024

    package let results: [Result<Receipt, APIError>]

    package init(_ results: [Result<Receipt, APIError>]) {
        self.results = results
    }

    package init(parsing bytes: some Sequence<UInt8>) throws(DocumentError) {
        results = try FieldReader(parsing: bytes).objects("results").map { result throws(DocumentError) in
            result.has("error") ? .failure(try APIError(result)) : .success(try Receipt(result))
        }
    }

    package var json: JSONValue {
        let documents = results.map { result in
            switch result {
            case .success(let receipt): receipt.json
            case .failure(let error): error.json
            }
        }
        return ["results": .array(documents)]
    }
}
