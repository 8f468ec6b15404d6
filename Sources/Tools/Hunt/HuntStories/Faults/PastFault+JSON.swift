import ControlAPI
import JSON

extension PastFault {
    /// - Parameters:
    ///   - ids: the names to use for the nodes. For example, `maelstrom test` calls node-1 `n0`.
    ///   - labels: if there are any, the document also has the text for people.
    package func json(ids: NodeLabels, labels: NodeLabels) -> JSONValue {
        var members: JSONObject = [
            "kind": .string(kind.jsonName), "name": .string(kind.name), "effect": .string(kind.effect.name),
            "nodes": .strings(active.nodes.map { ids.label(of: $0) }),
            "began": .microseconds(time.lowerBound), "ended": .microseconds(time.upperBound), "met": .bool(hadEffect),
            "text": .string(beginning.text(with: ids)),
        ]
        members["labelled_text"] = beginning.labelled(with: labels).labelledText.map(JSONValue.string)
        if !active.occasion.isEmpty {
            members["short_text"] = .string(shortBeginning.text(with: labels.isEmpty ? ids : labels))
        }
        if kind.losesWrites { members["lost"] = .array(losses.map(\.json)) }
        members["held"] = race.map { .array($0.holds.map(\.json)) }
        members["passed"] = race.map { .array($0.passes.map { $0.message.json(at: $0.at) }) }
        members["message"] = active.message?.json(at: nil)
        return .object(members)
    }
}

extension HeldMessage {
    fileprivate func json(at time: Duration?) -> JSONValue {
        var members: JSONObject = ["from": .node(from), "to": .node(to), "name": .string(name)]
        members["at"] = time.map(JSONValue.microseconds)
        return .object(members)
    }
}

extension RaceRecord.Hold {
    fileprivate var json: JSONValue {
        [
            "from": .node(from), "to": .node(to), "type": .optional(type, JSONValue.string),
            "began": .microseconds(time.lowerBound), "ended": .microseconds(time.upperBound),
        ]
    }
}
