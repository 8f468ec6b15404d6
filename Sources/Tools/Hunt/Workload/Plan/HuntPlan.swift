import HuntModel
import ClusterConfig

/// The contents of hunt.yaml: how clients use a node, and what the nodes promise them.
package struct HuntPlan {
    /// The plan for nodes that take TRANSACTION messages and keep transactions.json.
    package static var gossip: HuntPlan { HuntPlan() }

    /// The checker of the promise that `keep` names.
    package var keep = Checkers.named[0]
    /// The number of keys; 1 unless the requests contain `{key}`.
    package var keys = 1
    /// How long the nodes may take to agree after healing.
    package var settle: Duration = .seconds(10)
    /// How long faults go on; nil if that is to be measured.
    package var life: Duration?
    /// The kinds of fault to use; nil for the default ones.
    package var faults: [Fault.Kind]?
    /// The checkers of further promises, such as those of `one_sender`.
    var furtherCheckers: [any Checker] = []
    /// Places in the file, such as `hunt.yaml:3`; nil for defaults.
    package var writePlace: String?
    package var readPlace: String?
    package var keepPlace: String?

    /// Both are nil for ``gossip``.
    var write: RequestPlan?
    var read: RequestPlan?
    /// Has the lists to which the variables of a command may refer.
    var cluster = ClusterPlan()

    package var checkers: [any Checker] { [keep] + furtherCheckers }
    package var needsMessages: Bool { checkers.contains(where: \.needs.messages) }
}

/// The section `write` or `read`.
struct RequestPlan {
    enum Form {
        case http(method: String, target: RequestText, body: RequestText)
        case line(RequestText)
        case webSocket(RequestText, path: RequestText)
        case command([RequestText])
    }

    var form: Form
    /// The name of a port in `worker.ports`; nil for the node's first port.
    var port: String?
    var timeout: Duration
    var rules: AnswerRules

    /// Whether any text of the request contains this placeholder.
    func uses(_ name: String) -> Bool {
        let texts =
            switch form {
            case .http(_, let target, let body): [target, body]
            case .line(let text): [text]
            case .webSocket(let text, let path): [text, path]
            case .command(let words): words
            }
        return texts.contains { $0.uses(name) }
    }
}
