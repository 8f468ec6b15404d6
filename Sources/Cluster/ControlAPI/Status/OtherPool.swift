import Supervision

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

    package private(set) var place: Place
    /// The node whose pool it is, or was.
    package private(set) var node: NodeName
    /// How many transactions the node was last seen with; nil if that is unknown.
    package private(set) var transactions: Int?
    /// The path of a kept file.
    package private(set) var path: String?
    /// What this means and what to do, for people.
    package private(set) var note: Sentence

    package init(_ place: Place, of node: NodeName, transactions: Int? = nil, path: String? = nil, note: Sentence) {
        self.place = place
        self.node = node
        self.transactions = transactions
        self.path = path
        self.note = note
    }
}

extension OtherPool: APIDocument {
    package static var blank: Self { OtherPool(.handover, of: .first, note: "") }

    package mutating func declareFields(_ fields: inout FieldCoder) {
        fields.required("place", &place, .word())
        fields.required("node", &node, .node)
        fields.required("note", &note, .sentence)
        fields.optional("labelled_note", &note.labelledText, .text)
        fields.optional("transactions", &transactions, .count)
        fields.optional("path", &path, .text)
    }
}
