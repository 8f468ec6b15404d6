import Basics
import ClusterConfig
import ControlAPI
import JSON

/// The file of a history, as docs/reference/histories.md describes it. Users' commands read it, so the form is a promise.
extension History {
    /// The latest time, in microseconds. It leaves room for times that count from 1970, even in nanoseconds.
    private static let times = 0...Int.max

    /// - Parameters:
    ///   - keep: the name of the promise.
    ///   - breach: marks its witnesses.
    package func json(keep: String, breach: Breach? = nil) -> JSONValue {
        func documents(_ calls: [Call]) -> JSONValue {
            .array(calls.map { $0.json(isWitness: breach?.witnesses.contains($0) == true) })
        }
        var members: JSONObject = [
            "keep": .string(keep), "habits": .strings(habits.map(\.rawValue).sorted()),
            "earlier": .strings(earlier.sorted()), "initial": .optional(initial, JSONValue.string),
            "calls": documents(calls), "faults": .array(faults.map(\.json)), "crashes": .array(crashes.map(\.json)),
            "healed": .optional(healed, JSONValue.microseconds), "after": documents(after),
        ]
        members["breach"] = breach?.json
        return .object(members)
    }

    /// Reads what the checkers need, which is neither the faults nor the crashes.
    package init(_ fields: FieldReader) throws(DocumentError) {
        self.init()
        calls = try fields.objects("calls").map(Call.init)
        after = try fields.optional("after", fields.objects)?.map(Call.init) ?? []
        earlier = Set(try fields.optional("earlier", fields.strings) ?? [])
        // Releases before 0.6.0 wrote no such member.
        initial = try fields.optional("initial", fields.value) ?? (earlier.count == 1 ? earlier.first : nil)
        habits = Set(try fields.optional("habits", fields.strings)?.compactMap(Habit.init) ?? [])
    }

    fileprivate static func time(_ name: String, in fields: FieldReader) throws(DocumentError) -> Duration {
        .microseconds(try fields.integer(name, in: times))
    }
}

extension Call {
    package func json(isWitness: Bool = false) -> JSONValue {
        var members: JSONObject = [
            "kind": .string(operation.name), "key": .string(key), "value": .optional(value ?? found, JSONValue.string),
            "node": .string(node), "outcome": .string(outcome.rawValue),
            "began": .microseconds(began), "ended": .microseconds(ended), "answer": .string(answer.text),
        ]
        members["from"] = operation.expected.map(JSONValue.string)
        if isRead || !answer.values.isEmpty { members["values"] = .strings(answer.values) }
        if answer.isMissingKey { members["missing"] = true }
        if isWitness { members["witness"] = true }
        return .object(members)
    }

    fileprivate init(_ fields: FieldReader) throws(DocumentError) {
        let operation: ClientOperation =
            switch try fields.string("kind") {
            case "read": .read
            case "write": .write(try fields.value("value"))
            case "cas": .cas(from: try fields.value("from"), to: try fields.value("value"))
            default: throw fields.bad("kind", "read, write or cas")
            }
        let outcomes = Outcome.allCases.filter { $0 != .mismatch || operation.expected != nil }
        guard let outcome = Outcome(rawValue: try fields.string("outcome")), outcomes.contains(outcome) else {
            throw fields.bad("outcome", "one of \(outcomes.map(\.rawValue).joined(separator: ", "))")
        }
        let began = try History.time("began", in: fields)
        // A client that has given up may not have noted when.
        let ended = outcome == .unknown && !fields.has("ended") ? began : try History.time("ended", in: fields)
        guard began <= ended else { throw fields.bad("ended", "a time that is not before `began`") }
        let found = operation == .read ? try fields.optional("value", fields.value) : nil
        let values = try fields.optional("values", fields.values) ?? found?.split(separator: " ").map(String.init)
        let text = try fields.optional("answer", fields.string) ?? outcome.rawValue
        var answer = NodeAnswer(outcome, text, values: values ?? [])
        answer.isMissingKey = try fields.optional("missing", fields.bool) ?? false
        self.init(
            operation,
            key: try fields.optional("key", fields.value) ?? ClientRequest.key(1),
            node: try fields.optional("node", fields.value) ?? "a node",
            time: began...ended,
            answer
        )
    }
}

extension History.PastFault {
    fileprivate var json: JSONValue {
        var members: JSONObject = [
            "kind": .string(kind.rawValue), "nodes": .strings(active.nodes.map(nodeName)),
            "began": .microseconds(time.lowerBound), "ended": .microseconds(time.upperBound), "met": .bool(hasMet),
            "text": .string(active.beginning),
        ]
        members["message"] = active.message.map {
            ["from": .string(nodeName($0.from)), "to": .string(nodeName($0.to)), "name": .string($0.name)]
        }
        return .object(members)
    }
}

extension History.Crash {
    fileprivate var json: JSONValue { ["node": .string(node), "at": .microseconds(at), "reason": .string(reason)] }
}

extension Breach {
    fileprivate var json: JSONValue {
        var members: JSONObject = ["promise": .string(promise), "text": .string(text), "values": .strings(values)]
        if !messages.isEmpty { members["messages"] = .array(messages.map(\.json)) }
        return .object(members)
    }
}

extension NodeMessage {
    fileprivate var json: JSONValue {
        [
            "cursor": .integer(cursor), "time": .string(time), "from": .string(from), "to": .string(to),
            "type": .optional(type, JSONValue.string), "bytes": .integer(bytes),
            "text": .optional(text, JSONValue.string),
        ]
    }
}

extension FieldReader {
    /// Returns a text, or a number as it is written: other tools record both as values.
    fileprivate func value(_ name: String) throws(DocumentError) -> String {
        guard let text = json(name)?.scalarText else { throw bad(name, "a string or a number") }
        return text
    }

    fileprivate func values(_ name: String) throws(DocumentError) -> [String] {
        guard let elements = json(name)?.array, case let texts = elements.compactMap(\.scalarText),
            texts.count == elements.count
        else { throw bad(name, "an array of strings or numbers") }
        return texts
    }
}

extension JSONValue {
    fileprivate static func microseconds(_ time: Duration) -> JSONValue {
        .integer(time.attoseconds / 1_000_000_000_000)
    }

    fileprivate var scalarText: String? { string ?? number?.text }
}
