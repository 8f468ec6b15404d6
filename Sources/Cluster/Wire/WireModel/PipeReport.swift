import ControlAPI
import JSON

/// What the wire process tells the daemon about the pipes that it has got with a ``PipeOrder``.
package enum PipeReport: Equatable, Sendable {
    /// The wire process has the pipes of a process, which was told of these nodes. It is ready once it has answered.
    case piped(pid: Int, members: [Int], isReady: Bool)
    /// A process has broken Maelstrom's protocol; or it is about to, if that is not certain.
    case mistake(pid: Int, problem: String, advice: String, isCertain: Bool)
    /// Precedes each ``WireReport/synced(request:)``.
    case carried(PipeTraffic)

    init(_ fields: FieldReader) throws(DocumentError) {
        switch try fields.string("type") {
        case "piped":
            let (members, isReady) = (try fields.integers("members"), try fields.bool("ready"))
            self = .piped(pid: try fields.integer("pid"), members: members, isReady: isReady)
        case "mistake":
            let (pid, isCertain) = (try fields.integer("pid"), try fields.bool("certain"))
            let (problem, advice) = (try fields.string("problem"), try fields.string("advice"))
            self = .mistake(pid: pid, problem: problem, advice: advice, isCertain: isCertain)
        default: self = .carried(try PipeTraffic(try fields.object("traffic")))
        }
    }

    var json: JSONValue {
        switch self {
        case .piped(let pid, let members, let isReady):
            [
                "type": "piped", "pid": .integer(pid), "members": .array(members.map(JSONValue.integer)),
                "ready": .bool(isReady),
            ]
        case .mistake(let pid, let problem, let advice, let isCertain):
            [
                "type": "mistake", "pid": .integer(pid), "problem": .string(problem), "advice": .string(advice),
                "certain": .bool(isCertain),
            ]
        case .carried(let traffic): ["type": "carried", "traffic": traffic.json]
        }
    }
}
