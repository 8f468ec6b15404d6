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
        let lists = try workload.lists(in: reply, to: request)
        let trip = RoundTrip(request: .object(next), reply: reply)
        roundTrips.append(trip)
        values += workload.values(in: reply)
        guard roundTrips.count < Self.maxRoundTrips, let further = workload.followUp(to: request, after: trip) else {
            var answer = answer(.acknowledged, "\(type)_ok")
            if let lists { answer.enter(lists, of: request.operation) }
            return answer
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
