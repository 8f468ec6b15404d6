import Basics
import JSON
import MaelstromModel

/// Tracks the messages that a client exchanges with a node for one operation: usually one request and its reply.
package struct Conversation {
    /// The errors after which a request has certainly had no effect.
    private static let definiteErrors: Set<Int> = [1, 10, 11, 12, 14, 20, 21, 22, 30]
    /// A node that always has more to tell must not keep its client for ever.
    private static let maxRoundTrips = 10_000

    package let request: Request
    private let workload: any MaelstromWorkload
    private var roundTrips: [RoundTrip] = []
    private var values: [String] = []
    /// The body to send now.
    package private(set) var next: JSONObject

    package init(_ request: Request, _ workload: any MaelstromWorkload) {
        (self.request, self.workload, next) = (request, workload, request.body)
    }

    /// Takes the reply to ``next``. Returns the answer, or nil if there is another message to send.
    package mutating func replied(_ reply: JSONValue) throws(Mistake) -> NodeAnswer? {
        let type = next["type"]?.string ?? ""
        if reply["type"] == "error" {
            roundTrips.append(RoundTrip(request: .object(next), reply: reply))
            let code = reply["code"]?.integer
            let known = code.flatMap { workload.outcome(ofError: $0, to: request) }
            let text =
                "error \(code.map(String.init) ?? "without a code")" + (reply["text"]?.string.map { ": \($0)" } ?? "")
            return answer(known ?? (code.map(Self.definiteErrors.contains) == true ? .refused : .unknown), text)
        }
        try ReplyShape.check(reply, to: type, has: workload.replies[type] ?? [:])
        let trip = RoundTrip(request: .object(next), reply: reply)
        roundTrips.append(trip)
        values += workload.values(in: reply)
        guard roundTrips.count < Self.maxRoundTrips, let further = workload.followUp(to: request, after: trip) else {
            return answer(.acknowledged, "\(type)_ok")
        }
        next = further
        return nil
    }

    /// Returns the answer of a call that has got no usable reply.
    ///
    /// - Parameter mayHaveArrived: whether the node may have received ``next``.
    package mutating func failed(_ reason: String, mayHaveArrived: Bool) -> NodeAnswer {
        let outcome: Outcome = mayHaveArrived || !roundTrips.isEmpty ? .unknown : .refused
        if mayHaveArrived { roundTrips.append(RoundTrip(request: .object(next), reply: nil)) }
        var answer = answer(outcome, reason)
        answer.isFromNode = false
        return answer
    }

    private func answer(_ outcome: Outcome, _ text: String) -> NodeAnswer {
        var answer = NodeAnswer(outcome, text, values: values)
        answer.roundTrips = roundTrips
        answer.gist = request.gist.map { asked in
            NodeAnswer.Gist(asked: asked, told: roundTrips.first?.success.map(workload.gist) ?? answer.text)
        }
        return answer
    }
}

/// The form of a member of a reply.
package indirect enum ReplyShape: Sendable {
    case anything
    case integer
    case list(ReplyShape)
    /// An object with any names.
    case object(ReplyShape)
    /// A list with one element of each shape.
    case tuple([ReplyShape])

    /// Throws unless a reply has the type that answers a request, these members, and no others.
    static func check(_ reply: JSONValue, to request: String, has members: KeyValuePairs<String, ReplyShape>)
        throws(Mistake)
    {
        guard reply["type"]?.string == "\(request)_ok" else { throw .wrongType(of: reply, to: request) }
        guard let flaw = flaw(of: reply, members) else { return }
        let own = members.map { #", "\#($0.key)": \#($0.value.example)"# }.joined()
        let advice =
            #"The body of the reply looks like this, and may also have a msg_id: {"type": "\#(request)_ok", "in_reply_to": 1\#(own)}"#
        throw .wrongReply(reply, to: request, flaw: flaw, advice: advice)
    }

    private static func flaw(of reply: JSONValue, _ members: KeyValuePairs<String, ReplyShape>) -> String? {
        for (name, shape) in members {
            guard let value = reply[name] else { return "lacks \(name)" }
            if !shape.fits(value) { return "has \(name) in another form than \(shape.example)" }
        }
        if let id = reply["msg_id"], id.integer == nil { return "has a msg_id which is no whole number" }
        let stranger = reply.object?.members.first { member in
            !["type", "in_reply_to", "msg_id"].contains(member.key) && !members.contains { $0.key == member.key }
        }
        return stranger.map { "has the extra member \(Mistake.quote($0.key.utf8))" }
    }

    private func fits(_ value: JSONValue) -> Bool {
        switch self {
        case .anything: true
        case .integer: value.integer != nil
        // Go writes an empty list as null, and Maelstrom accepts that.
        case .list(let element): value == .null || value.array?.allSatisfy(element.fits) == true
        case .object(let member): value.object?.members.allSatisfy { member.fits($0.value) } == true
        case .tuple(let shapes):
            value.array.map { $0.count == shapes.count && zip(shapes, $0).allSatisfy { $0.fits($1) } } == true
        }
    }

    private var example: String {
        switch self {
        case .anything: "VALUE"
        case .integer: "INTEGER"
        case .list(let element): "[\(element.example), …]"
        case .object(let member): "{KEY: \(member.example), …}"
        case .tuple(let shapes): "[\(shapes.map(\.example).joined(separator: ", "))]"
        }
    }
}
