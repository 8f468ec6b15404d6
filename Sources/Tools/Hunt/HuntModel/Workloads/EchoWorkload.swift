import Basics
import ControlAPI
import HuntStories
import JSON
import MaelstromModel

/// `echo`: a node returns what it is sent.
struct EchoWorkload: MaelstromWorkload {
    let checker: any Checker = EchoChecker()
    let replies: [String: KeyValuePairs<String, ReplyShape>] = ["echo": ["echo": .anything]]
    let usualFaults: [Fault.Kind] = [.pause]

    func draw(for client: Int, using random: inout SeededGenerator) -> Request {
        request(for: .write(String(Int.random(in: 0..<1_000, using: &random))), key: ClientRequest.key(1))
    }

    func request(for operation: ClientOperation, key: String) -> Request {
        let text = JSONValue.string("hello \(operation.value ?? "")")
        return Request(operation: operation, body: ["type": "echo", "echo": text], gist: "echo \(text.text())")
    }

    func gist(of reply: JSONValue) -> String { reply["echo"]?.text() ?? "" }
}

struct EchoChecker: Checker {
    let name = "echo"
    let promise = "every node replies with the value that the client has sent"
    let needs = CheckerNeeds(writes: .identify)

    func verdict(on observation: Observation) -> Verdict {
        let calls = observation.history.calls.filter(\.isAcknowledged)
        for call in calls {
            guard let trip = call.answer.roundTrips.first, let sent = trip.request["echo"],
                let echo = trip.success?["echo"], echo != sent
            else { continue }
            let text: Sentence =
                "\(node: call.node) returns \(echo.text().prefix(NodeAnswer.maxTextLength)) for \(sent.text())"
            return .broken(Breach(of: name, .safety, text, witnesses: [call]))
        }
        return calls.isEmpty ? .unknown("no request was answered") : .kept
    }
}
