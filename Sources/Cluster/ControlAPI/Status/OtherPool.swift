import JSON

/// A place outside the ready nodes that may have transactions which those lack.
package struct OtherPool: Equatable, Sendable {
    package enum Place: String, CaseIterable, Sendable {
        /// A removed node's pool, which another node is taking over.
        case handover
        /// A node that is stopped, paused or has failed.
        case restingNode = "resting_node"
        /// A removed node's pool that no other node has taken over.
        case keptFile = "kept_file"
    }

    package let place: Place
    /// The node whose pool it is, or was.
    package let node: String
    /// How many transactions the node was last seen with; nil if that is unknown.
    package let transactions: Int?
    /// The path of a kept file.
    package let path: String?
    /// What this means and what to do, for people.
    package let note: String

    package init(_ place: Place, of node: String, transactions: Int? = nil, path: String? = nil, note: String) {
        self.place = place
        self.node = node
        self.transactions = transactions
        self.path = path
        self.note = note
    }

    init(_ fields: FieldReader) throws(DocumentError) {
        guard let place = Place(rawValue: try fields.string("place")) else {
            throw fields.bad("place", "one of \(Place.allCases.map(\.rawValue).joined(separator: ", "))")
        }
        self.place = place
        node = try fields.string("node")
        transactions = try fields.optionalInteger("transactions")
        path = try fields.optional("path", fields.string)
        note = try fields.string("note")
    }

    package var json: JSONValue {
        var members: JSONObject = ["place": .string(place.rawValue), "node": .string(node), "note": .string(note)]
        members["transactions"] = transactions.map(JSONValue.integer)
        members["path"] = path.map(JSONValue.string)
        return .object(members)
    }
}
