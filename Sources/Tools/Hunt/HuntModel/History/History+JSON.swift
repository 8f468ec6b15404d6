import ControlAPI
import HuntStories
import JSON

/// The file of a history, as docs/reference/histories.md describes it. Users' commands read it, so the form is a promise.
extension History {
    /// The latest time, in microseconds. It leaves room for times that count from 1970, even in nanoseconds.
    private static let times = 0...Int.max

    /// - Parameters:
    ///   - keep: the name of the promise.
    ///   - breach: marks its witnesses.
    ///   - ids: the names to use for the nodes in the faults. For example, `maelstrom test` calls node-1 `n0`.
    ///   - labels: only for a page, whose faults then have a `labelled_text`.
    package func json(
        keep: String,
        breach: Breach? = nil,
        ids: NodeLabels = NodeLabels(),
        labels: NodeLabels = NodeLabels()
    ) -> JSONValue {
        // A counter has thousands of witnesses.
        let witnesses = Dictionary(grouping: breach?.witnesses ?? [], by: \.began)
        func documents(_ calls: [Call]) -> JSONValue {
            .array(
                calls.map { call in call.json(isWitness: witnesses[call.began]?.contains(where: call.isSame) == true) }
            )
        }
        var members: JSONObject = [
            "keep": .string(keep), "habits": .strings(habits.map(\.rawValue).sorted()),
            "earlier": .strings(earlier.sorted()), "initial": .optional(initial, JSONValue.string),
            "calls": documents(calls), "faults": .array(faults.map { $0.json(ids: ids, labels: labels) }),
            "crashes": .array(crashes.map(\.json)),
            "healed": .optional(healed, JSONValue.microseconds), "after": documents(after),
        ]
        members["forbidden"] = forbidden?.json
        if holdsLists { members["lists"] = true }
        if !clientErrors.isEmpty {
            members["client_errors"] = .array(
                clientErrors.map { ["node": .string($0.node), "text": .string($0.text)] }
            )
        }
        if !roles.isEmpty { members["roles"] = .variables(roles) }
        members["version"] = version.map { .string($0.rawValue) }
        if !excused.isEmpty { members["excused"] = .strings(excused.sorted()) }
        members["removals"] = removals.map {
            ["began": .microseconds($0.lowerBound), "ended": .microseconds($0.upperBound)]
        }
        members["breach"] = breach?.json
        return .object(members)
    }

    /// Reads what the checkers need, which is not the crashes, and of the faults only who has joined or was wiped.
    ///
    /// - Parameter writes: only those that store values have to name one.
    package init(_ fields: FieldReader, writes: CheckerNeeds.Writes) throws(DocumentError) {
        self.init()
        earlier = Set(try fields.optional("earlier", fields.values) ?? [])
        excused = Set(try fields.optional("excused", fields.values) ?? [])
        if let period = try fields.optional("removals", fields.object) {
            let began = try Self.time("began", in: period)
            removals = began...max(began, try Self.time("ended", in: period))
        }
        // Releases before 0.6.0 wrote no such member.
        initial = try fields.optional("initial", fields.value) ?? (earlier.count == 1 ? earlier.first : nil)
        if let initial { earlier.insert(initial) }
        for name in try fields.optional("habits", fields.strings) ?? [] {
            guard let habit = Habit(rawValue: name) else {
                throw fields.bad("habits", "some of \(Habit.allCases.map(\.rawValue).joined(separator: ", "))")
            }
            habits.insert(habit)
        }
        // Other tools may describe their faults in any form.
        for fault in fields.json("faults")?.array ?? [] {
            guard let kind = [Fault.Kind.join, .wipe].first(where: { $0.jsonName == fault["kind"]?.string }),
                let node = fault["nodes"]?.array?.first?.string, startedEmpty[node] == nil
            else { continue }
            startedEmpty[node] = kind
        }
        forbidden = try fields.optional("forbidden", fields.object).map(ForbiddenEvent.init)
        let story = try fields.objects("calls")
        let end = try fields.optional("after", fields.objects) ?? []
        let written = earlier.union(
            (story + end).filter { $0.json("kind") != "read" }.compactMap { $0.json("value")?.scalarText }
        )
        func call(_ fields: FieldReader) throws(DocumentError) -> Call { try Call(fields, writes, written: written) }
        calls = try story.map(call)
        after = try end.map(call)
        holdsLists = fields.json("lists") == true || (calls + after).contains(where: \.operation.isTransaction)
        // A write that the final reads can have seen belongs to the story.
        let lastRead = after.filter(\.isRead).map(\.ended).max() ?? .seconds(-1)
        calls += after.filter { !$0.isRead && $0.began < lastRead }
        after.removeAll { !$0.isRead && $0.began < lastRead }
    }

    fileprivate static func time(_ name: String, in fields: FieldReader) throws(DocumentError) -> Duration {
        .microseconds(try fields.integer(name, in: times))
    }
}

extension Call {
    /// Returns whether both are one request, whatever step they are counted to.
    fileprivate func isSame(as other: Call) -> Bool {
        (operation, key, node, time, answer) == (other.operation, other.key, other.node, other.time, other.answer)
    }

    package func json(isWitness: Bool = false) -> JSONValue {
        var members: JSONObject = [
            "kind": .string(operation.name), "key": .string(key), "value": .optional(value ?? found, JSONValue.string),
            "node": .string(node), "outcome": .string(outcome.rawValue),
            "began": .microseconds(began), "ended": .microseconds(ended), "answer": .string(answer.text),
        ]
        members["from"] = operation.expected.map(JSONValue.string)
        if isRead || !answer.values.isEmpty { members["values"] = .strings(answer.values) }
        if answer.isMissingKey { members["missing"] = true }
        members["client"] = client.map(JSONValue.integer)
        members["asked"] = answer.gist.map { .string($0.asked) }
        members["told"] = answer.gist.map { .string($0.told) }
        if operation.isTransaction { members["steps"] = stepList.json() }
        if !answer.roundTrips.isEmpty {
            members["bodies"] = .array(answer.roundTrips.map { ["request": $0.request, "reply": $0.reply ?? .null] })
        }
        if isOfBurst { members["burst"] = true }
        if isWitness { members["witness"] = true }
        return .object(members)
    }

    /// - Parameter written: the values of all writes. One with blanks is not split when it is read.
    fileprivate init(_ fields: FieldReader, _ writes: CheckerNeeds.Writes, written: Set<String>) throws(DocumentError) {
        let transaction = StepList(fields.json("steps"))
        let operation: ClientOperation =
            switch try fields.string("kind") {
            case "read": .read
            case "write": .write(writes.storesValues || fields.has("value") ? try fields.value("value") : "1")
            case "cas":
                .cas(from: fields.json("from") == .null ? "" : try fields.value("from"), to: try fields.value("value"))
            case "txn":
                if let transaction {
                    .transaction(transaction.steps)
                } else {
                    throw fields.bad("steps", StepList.expectation)
                }
            default: throw fields.bad("kind", "`read`, `write`, `cas` or `txn`")
            }
        let outcomes = Outcome.allCases.filter { $0 != .mismatch || operation.expected != nil }
        guard let outcome = Outcome(rawValue: try fields.string("outcome")), outcomes.contains(outcome) else {
            throw fields.bad("outcome", "one of \(outcomes.map(\.rawValue).joined(separator: ", "))")
        }
        let began = try History.time("began", in: fields)
        // A client that has given up may not have noted when.
        let ended = outcome == .unknown && !fields.has("ended") ? began : try History.time("ended", in: fields)
        guard began <= ended else { throw fields.bad("ended", "a time that is not before `began`") }
        let values: [String]
        if operation != .read || outcome != .acknowledged || fields.has("values") {
            values = try fields.optional("values", fields.values) ?? []
        } else if fields.json("value")?.array != nil {
            values = try fields.values("value")
        } else {
            let found = fields.json("value") == .null ? "" : try fields.value("value")
            values = written.contains(found) ? [found] : found.split(separator: " ").map(String.init)
        }
        let text = try fields.optional("answer", fields.string) ?? outcome.rawValue
        var answer = NodeAnswer(outcome, text, values: values)
        answer.lists = transaction?.lists ?? []
        answer.isMissingKey = try fields.optional("missing", fields.bool) ?? false
        answer.roundTrips = try (fields.optional("bodies", fields.objects) ?? []).map { bodies throws(DocumentError) in
            guard let request = bodies.json("request") else { throw bodies.bad("request", "the body of a request") }
            return RoundTrip(request: request, reply: bodies.has("reply") ? bodies.json("reply") : nil)
        }
        self.init(
            operation,
            key: try fields.optional("key", fields.value) ?? ClientRequest.key(1),
            node: try fields.optional("node", fields.value) ?? Self.unnamedNode,
            time: began...ended,
            answer
        )
        client = try fields.optional("client") { name throws(DocumentError) in try fields.integer(name) }
    }
}

extension History.Crash {
    fileprivate var json: JSONValue {
        ["node": .string(node), "at": .microseconds(at), "reason": .string(reason.plain)]
    }
}

extension ForbiddenEvent {
    fileprivate var json: JSONValue {
        ["kind": .string(kind.rawValue), "node": .string(node), "at": .microseconds(at), "text": .string(text.plain)]
    }

    fileprivate init(_ fields: FieldReader) throws(DocumentError) {
        guard let kind = Kind(rawValue: try fields.string("kind")) else { throw fields.bad("kind", "line or crash") }
        let at = Duration.microseconds(try fields.integer("at", in: Int.min...Int.max))
        self.init(kind, of: try fields.string("node"), at: at, text: Sentence(try fields.string("text")))
    }
}

extension Breach {
    fileprivate var json: JSONValue {
        var members: JSONObject = [
            "promise": .string(promise), "text": .string(text.plain), "values": .strings(values),
        ]
        members["anomaly"] = anomaly?.json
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
    /// Returns a text, or a number as a text: other tools record both as values.
    fileprivate func value(_ name: String) throws(DocumentError) -> String {
        guard let text = json(name)?.scalarText else { throw bad(name, "a string or a number") }
        return text
    }

    fileprivate func values(_ name: String) throws(DocumentError) -> [String] {
        guard has(name), let texts = json(name)?.scalarTexts else { throw bad(name, "an array of strings or numbers") }
        return texts
    }
}

extension JSONValue {
    /// A string, or a number as a text.
    var scalarText: String? {
        guard let number else { return string }
        // Some recorders write 1 as 1.0.
        return number.integer.map { "\($0)" } ?? number.double.flatMap(Int32.init(exactly:))?.description ?? number.text
    }

    /// The elements of an array of strings and numbers. Null counts as an empty array, as Go writes one.
    var scalarTexts: [String]? {
        guard let array else { return self == .null ? [] : nil }
        let texts = array.compactMap(\.scalarText)
        return texts.count == array.count ? texts : nil
    }
}
