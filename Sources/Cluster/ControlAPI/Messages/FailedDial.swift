import Supervision

/// An attempt of one node to open a TCP connection to another node, which has failed.
package struct FailedDial: Equatable, Sendable {
    package enum Outcome: String, CaseIterable, Sendable {
        /// The other node does not listen at the address, usually because it has no process.
        case refused
        /// A fault has cut the link, and has refused the connection.
        case cut
        /// A fault has left the attempt without an answer.
        case unanswered
    }

    /// RFC 3339 in UTC, with microseconds.
    package var time: String
    package var from: NodeName
    package var to: NodeName
    /// The address as the program has given it.
    package var address: String
    package var outcome: Outcome
    /// How many attempts the entry stands for: more than 1 if the node has tried again at once.
    package var count: Int

    package init(time: String, from: NodeName, to: NodeName, address: String, outcome: Outcome, count: Int) {
        self.time = time
        self.from = from
        self.to = to
        self.address = address
        self.outcome = outcome
        self.count = count
    }
}

extension FailedDial: APIDocument {
    package static var blank: Self {
        FailedDial(time: "", from: .first, to: .first, address: "", outcome: .refused, count: 1)
    }

    package mutating func declareFields(_ fields: inout FieldCoder) {
        fields.required("time", &time, .time)
        fields.required("from", &from, .node)
        fields.required("to", &to, .node)
        fields.required("address", &address, .text)
        fields.required("outcome", &outcome, .word())
        fields.required("count", &count, .count)
    }
}

/// The answer to `GET /v1/failed-dials`.
package struct FailedDials: Sendable {
    /// The oldest first.
    package var dials: [FailedDial]

    package init(dials: [FailedDial]) {
        self.dials = dials
    }
}

extension FailedDials: APIDocument {
    package static var blank: Self { FailedDials(dials: []) }

    package mutating func declareFields(_ fields: inout FieldCoder) {
        fields.required("dials", &dials, .objects())
    }
}
