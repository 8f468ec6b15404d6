import JSON

/// Something that a fault has done to the traffic from one node to another: an element of `met` in the answer to
/// `PUT /v1/faults`.
package struct FaultContact: Hashable, Sendable {
    package enum Effect: String, CaseIterable, Sendable {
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

    package let from: String
    package let to: String
    package let effect: Effect

    package init(from: String, to: String, effect: Effect) {
        self.from = from
        self.to = to
        self.effect = effect
    }

    /// Returns the contacts in the answer to `PUT` or `DELETE /v1/faults`.
    package static func list(inAnswer bytes: [UInt8]) throws(DocumentError) -> [FaultContact] {
        try list(in: FieldReader(parsing: bytes))
    }

    /// Returns the member `met`; empty if it is missing.
    package static func list(in document: FieldReader) throws(DocumentError) -> [FaultContact] {
        var contacts: [FaultContact] = []
        for fields in try document.optional("met", document.objects) ?? [] {
            guard let effect = Effect(rawValue: try fields.string("effect")) else {
                throw fields.bad("effect", "a known effect")
            }
            contacts.append(FaultContact(from: try fields.string("from"), to: try fields.string("to"), effect: effect))
        }
        return contacts
    }

    package var json: JSONValue { ["from": .string(from), "to": .string(to), "effect": .string(effect.rawValue)] }
}

extension FaultContact: Comparable {
    /// Orders by sender, then by receiver, then by the name of the effect.
    package static func < (one: FaultContact, other: FaultContact) -> Bool {
        if one.from != other.from { return NodePair.isBefore(one.from, other.from) }
        if one.to != other.to { return NodePair.isBefore(one.to, other.to) }
        return one.effect.rawValue < other.effect.rawValue
    }
}
