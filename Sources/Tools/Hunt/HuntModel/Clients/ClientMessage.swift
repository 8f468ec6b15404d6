import Basics
import JSON

/// A request to the user's own client as a line of JSON, and the rules for its answer. See docs/reference/clients.md.
package struct ClientMessage {
    /// What is wrong with an answer, as the rest of a sentence that begins with "the answer".
    package struct Violation: Error, Equatable {
        package let problem: String
    }

    private static let limits = JSONLimits(bytes: 8 << 20, entries: 4 << 20)

    private let operation: ClientOperation
    private let key: String
    private let needs: CheckerNeeds

    package init(_ operation: ClientOperation, key: String, _ needs: CheckerNeeds) {
        self.operation = operation
        self.key = key
        self.needs = needs
    }

    private var steps: [TransactionStep] { operation.steps(at: key) }
    private var needsValues: Bool { operation == .read || needs.writes == .identify }

    /// Under an isolation level every request is a transaction, so that a client has to understand only one kind.
    package var request: JSONValue {
        if needs.transactions { return ["kind": "txn", "steps": StepList(steps).json()] }
        var members: JSONObject = ["kind": .string(operation.name), "key": .string(key)]
        members["from"] = operation.expected.map(JSONValue.string)
        members["value"] = operation.value.map(JSONValue.string)
        return .object(members)
    }

    /// An answer that acknowledges the request.
    package var example: JSONValue {
        var members: JSONObject = ["outcome": "acknowledged"]
        if needs.transactions {
            members["steps"] = StepList(steps, lists: steps.map { _ in ["v1", "v2"] }).json()
        } else if needsValues {
            members["values"] = needs.writes.storesValues ? ["v1"] : [7]
        }
        return .object(members)
    }

    package func answer(in line: [UInt8]) throws(Violation) -> NodeAnswer {
        let json: JSONValue
        do {
            json = try JSONValue(parsing: line, limits: Self.limits)
        } catch {
            throw Violation(problem: "is not a JSON object (\(error))")
        }
        guard json.object != nil else { throw Violation(problem: "is not a JSON object") }
        let outcomes = Outcome.allCases.filter { $0 != .mismatch || operation.expected != nil }
        guard let outcome = outcomes.first(where: { $0.rawValue == json["outcome"]?.string }) else {
            throw Violation(
                problem: "lacks a valid `outcome`; the valid ones are \(ReadableText.list(outcomes.map(\.rawValue)))"
            )
        }
        let remark = json["answer"]?.string ?? json["error"]?.string
        guard outcome == .acknowledged else { return NodeAnswer(outcome, remark ?? json.text()) }
        var answer = NodeAnswer(outcome, remark ?? (needsValues ? json.text() : outcome.rawValue))
        if needs.transactions {
            answer.enter(try lists(in: json), of: operation)
        } else if needsValues {
            answer.values = try values(in: json)
        }
        return answer
    }

    private func lists(in json: JSONValue) throws(Violation) -> [[String]] {
        guard let done = StepList(json["steps"]) else {
            throw Violation(problem: "lacks `steps`, \(StepList.expectation)")
        }
        guard done.steps == steps else { throw Violation(problem: "has `steps` that differ from those of the request") }
        try refuseEmptyValue(among: done.lists.joined())
        return done.lists
    }

    private func values(in json: JSONValue) throws(Violation) -> [String] {
        guard let values = json["values"]?.scalarTexts else {
            throw Violation(problem: "lacks `values`, a list of strings or numbers")
        }
        try refuseEmptyValue(among: values)
        return values
    }

    /// Splitting an empty text gives one empty value in most languages. The server must not be accused of inventing it.
    private func refuseEmptyValue(among values: some Sequence<String>) throws(Violation) {
        if values.contains("") {
            throw Violation(problem: "has an empty string as a value; a key without values is []")
        }
    }
}
