import JSON

/// The text of a test's report. Each test saves it for `maelstrom serve`.
struct TestSummary {
    enum Verdict: String {
        case valid, invalid, unknown
        /// The folder has no verdict.
        case missing

        init(isValid: Bool?) { self = isValid.map { $0 ? .valid : .invalid } ?? .unknown }

        var label: String {
            switch self {
            case .valid: "✓ valid"
            case .invalid: "✗ not valid"
            case .unknown: "? unknown"
            case .missing: "– no verdict"
            }
        }
    }

    let verdict: Verdict
    let reason: String
    var remarks: [String] = []
    var figures: [(name: String, text: String)] = []
    /// Empty if it is not known.
    var command = ""

    var json: JSONValue {
        let members = figures.map { JSONObject.Member(key: $0.name, value: .string($0.text)) }
        return [
            "verdict": .string(verdict.rawValue), "reason": .string(reason), "remarks": .strings(remarks),
            "figures": .object(JSONObject(uniqueMembers: members)), "command": .string(command),
        ]
    }
}

extension TestSummary {
    init?(_ json: JSONValue) {
        guard let verdict = json["verdict"]?.string.flatMap(Verdict.init(rawValue:)),
            let reason = json["reason"]?.string
        else { return nil }
        self.init(
            verdict: verdict,
            reason: reason,
            remarks: json["remarks"]?.array?.compactMap(\.string) ?? [],
            figures: json["figures"]?.object?.members.map { ($0.key, $0.value.string ?? "") } ?? [],
            command: json["command"]?.string ?? ""
        )
    }
}
