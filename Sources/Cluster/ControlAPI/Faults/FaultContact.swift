import Supervision

/// Something that a fault has done to the traffic from one node to another: an element of `met` in the answer to
/// `PUT /v1/faults`.
package struct FaultContact: Codable, Hashable, Sendable {
    package enum Effect: String, CaseIterable, Codable, Sendable {
        /// A connection was closed, a dial was refused or left hanging, or a datagram was dropped. The sender of a
        /// connection is the node that has dialled.
        case cut
        /// A message had to wait for a delay or a limited rate.
        case delay
        /// A message was lost or dropped by its type, or stalled for a retransmission.
        case loss
        case duplicate
        /// A datagram was held back for the next one to overtake it.
        case reorder
    }

    package private(set) var from: NodeName
    package private(set) var to: NodeName
    package private(set) var effect: Effect

    package init(from: NodeName, to: NodeName, effect: Effect) {
        self.from = from
        self.to = to
        self.effect = effect
    }

    /// Returns the contacts in the answer to `PUT` or `DELETE /v1/faults`.
    package static func list(inAnswer bytes: [UInt8]) throws(DocumentError) -> [FaultContact] {
        let document = try FieldReader(parsing: bytes)
        return document.has("met") ? try document.objects("met").map(FaultContact.init) : []
    }
}

extension FaultContact: APIDocument {
    package static var blank: Self { FaultContact(from: .first, to: .first, effect: .cut) }

    package mutating func declareFields(_ fields: inout FieldCoder) {
        fields.required("from", &from, .node)
        fields.required("to", &to, .node)
        fields.required("effect", &effect, .word(expected: "a known effect"))
    }
}

extension FaultContact: Comparable {
    /// Orders by sender, then by receiver, then by the name of the effect.
    package static func < (one: FaultContact, other: FaultContact) -> Bool {
        if one.from != other.from { return one.from < other.from }
        if one.to != other.to { return one.to < other.to }
        return one.effect.rawValue < other.effect.rawValue
    }
}
