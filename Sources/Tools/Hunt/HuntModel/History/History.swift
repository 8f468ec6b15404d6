import Basics
import JSON

/// What has really happened in a life. Times count from the beginning of its story.
package struct History: Sendable {
    /// A request, as its client saw it.
    package struct Call: Equatable, Sendable {
        package let request: ClientRequest
        package let node: Int
        package let time: ClosedRange<Duration>
        package let answer: NodeAnswer
        /// The value that a read has returned.
        package let found: String?

        package init(_ request: ClientRequest, node: Int, time: ClosedRange<Duration>, _ answer: NodeAnswer) {
            (self.request, self.node, self.time, self.answer) = (request, node, time, answer)
            found = request.value != nil || answer.values.isEmpty ? nil : answer.values.joined(separator: " ")
        }

        package var outcome: Outcome { answer.outcome }
    }

    package var calls: [Call] = []
    package var faults: [(active: ActiveFault, time: ClosedRange<Duration>)] = []
    /// The values that were written before the story, to see whether the cluster works.
    package var earlier: Set<String> = []

    /// The last of them, which every node had for the first key when the story began.
    package var initial: String?

    package init() {}

    package var json: JSONValue {
        let calls = calls.map { call -> JSONValue in
            [
                "kind": call.request.value == nil ? "read" : "write", "key": .string(call.request.key),
                "value": .optional(call.request.value ?? call.found, JSONValue.string),
                "node": .string(nodeName(call.node)), "outcome": .string(call.outcome.rawValue),
                "began": Self.json(call.time.lowerBound), "ended": Self.json(call.time.upperBound),
            ]
        }
        let faults = faults.map { active, time -> JSONValue in
            [
                "kind": .string(active.fault.kind.rawValue),
                "nodes": .array(active.nodes.map { .string(nodeName($0)) }),
                "began": Self.json(time.lowerBound), "ended": Self.json(time.upperBound),
            ]
        }
        return [
            "earlier": .array(earlier.sorted().map(JSONValue.string)), "calls": .array(calls), "faults": .array(faults),
        ]
    }

    private static func json(_ time: Duration) -> JSONValue { .integer(time.nanoseconds / 1_000) }
}
