import HuntModel
import ClusterConfig

/// The contents of hunt.yaml: how clients use a node, and what the nodes promise them.
package struct HuntPlan {
    /// The plan for nodes that take TRANSACTION messages and keep transactions.json.
    package static var gossip: HuntPlan { HuntPlan() }
    static let defaultKeys = 3

    /// Returns the plan for a cluster whose requests hunt.yaml does not describe.
    package static func usual(for cluster: ClusterPlan) -> HuntPlan {
        var plan = HuntPlan(cluster: cluster)
        guard let workload = cluster.maelstrom?.makeWorkload(.story) else { return plan }
        (plan.workload, plan.keep, plan.faults) = (workload, workload.checker, workload.usualFaults)
        if plan.writesKeys { plan.keys = defaultKeys }
        return plan
    }

    /// The checker of the promise that `keep` names.
    package var keep = Checkers.named[0]
    /// The number of keys; 1 unless the requests contain `{key}`.
    package var keys = 1
    /// How long the nodes may take to agree after healing.
    package var settle: Duration = .seconds(10)
    /// Whether the user has chosen ``settle``.
    package var isSettleFixed = false
    /// How long faults go on; nil if that is to be measured.
    package var life: Duration?
    /// The kinds of fault to use; nil for the default ones.
    package var faults: [Fault.Kind]?
    /// The checkers of further promises, such as those of `one_sender`.
    var furtherCheckers: [any Checker] = []
    /// The place of each key in the file, such as `hunt.yaml:3`.
    package var places: [String: String] = [:]

    /// Makes the requests of nodes that speak Maelstrom's protocol, unless hunt.yaml has its own.
    package private(set) var workload: (any MaelstromWorkload)?
    /// All are nil for ``gossip`` and for a ``workload``.
    var write: RequestPlan?
    var read: RequestPlan?
    var cas: RequestPlan?
    /// Has the lists to which the variables of a command may refer.
    var cluster = ClusterPlan()

    package var checkers: [any Checker] { [keep] + furtherCheckers }
    package var needsMessages: Bool { checkers.contains(where: \.needs.messages) }
    package var isGossip: Bool { write == nil && workload == nil }
    package var canRead: Bool { isGossip || read != nil || workload != nil && keep.needs.finalReads }
    package var canCompare: Bool { cas != nil || workload != nil && keep.needs.writes == .replace }
    /// Whether the requests name a key. A read without one shows the values of all keys.
    package var writesKeys: Bool { write?.uses("key") ?? hasKeyedWorkload }
    package var readsKeys: Bool { read?.uses("key") ?? hasKeyedWorkload }

    /// Tells how the names and values of a story appear in messages; nil if they are the same there.
    package var legend: String? {
        cluster.maelstrom.map {
            "in messages, node-1 is \($0.id(of: 1))" + (workload == nil ? "" : ", and the value v5 is 5")
        }
    }

    /// Returns a note on the usual faults that this plan skips, and on how to add them.
    ///
    /// - Returns: nil if the hunt leaves out no usual fault, or if the user has chosen the faults in `kinds`.
    package func omission(from kinds: [Fault.Kind]) -> String? {
        guard kinds == Self.usual(for: cluster).faults else { return nil }
        return "kills, duplicates and other faults that Maelstrom never makes; add them with --faults usual,drop"
    }

    private var hasKeyedWorkload: Bool {
        let other = ClientRequest.key(2)
        return workload?.request(for: .read, key: other).key == other
    }

    func request(for operation: ClientOperation) -> RequestPlan? {
        switch operation {
        case .read: read
        case .write: write
        case .cas: cas
        }
    }

    /// Returns a line for hunt.yaml that matches this answer, such as `no: [503]`; nil if the answer has neither fixed
    /// words nor a status.
    ///
    /// - Parameter key: `no`, `missing` or `mismatch`.
    package static func line(_ key: String, matching answer: NodeAnswer) -> String? {
        let words = answer.text.split(separator: " ")
        let codeAt = answer.text.hasPrefix("HTTP ") ? 1 : answer.text.hasPrefix("exit code ") ? 2 : nil
        let code = codeAt.flatMap { words.dropFirst($0).first }.flatMap { Int($0.prefix(while: \.isNumber)) }
        // Other texts begin with our own words, up to a colon.
        let said =
            codeAt == 1
            ? words.dropFirst(2) : answer.text.split(separator: ": ").dropFirst().last?.split(separator: " ")[...]
        // Signs would need care in an expression, and words with digits change.
        let plain = (said ?? []).map { $0.contains(where: \.isNumber) ? "0" : $0 }.joined(separator: " ")
        let phrases = plain.split { !$0.isLetter && $0 != " " }.map { $0.split(separator: " ").prefix(4) }
        let phrase = phrases.max { $0.count < $1.count }?.joined(separator: " ") ?? ""
        return phrase.isEmpty ? code.map { "\(key): [\($0)]" } : "\(key): '\(phrase)'"
    }
}

/// The section `write`, `read` or `cas`.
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
