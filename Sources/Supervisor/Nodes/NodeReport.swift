import CommandKit
import ControlAPI
import JSON
import Supervision

/// The result of a command for each of several nodes.
struct NodeReport {
    /// The past participle for the report, such as `stopped`.
    private let participle: String
    private(set) var done: [NodeName]
    private(set) var failures: [(node: NodeName, failure: Failure)] = []
    /// The cluster after a start or a restart.
    var status: ClusterStatus?
    /// The pools that removed nodes could not hand over.
    var keptPools: [KeptPool] = []
    /// The nodes for which `start` had nothing to do. They succeed, but the report does not call them started.
    var alreadyRunning: Set<NodeName> = []
    private var news: ChangeNotes?

    init(_ done: [NodeName], _ participle: String) {
        self.done = done
        self.participle = participle
    }

    /// Runs `body`, and records its success or failure for the node. Throws only if the daemon has exited, because the
    /// requests for the remaining nodes would then fail too.
    mutating func note(_ node: NodeName, _ body: () throws(Failure) -> Void) throws(Failure) {
        do {
            try body()
            done.append(node)
        } catch {
            if error.exitCode == .noCluster { throw error }
            failures.append((node, error))
        }
    }

    /// Sends one request for all the nodes, so that the daemon can order them by `after`. Records the result of each.
    ///
    /// - Parameters:
    ///   - ignoringTimeout: true if the caller goes on to report the nodes' states, which tell the user more.
    ///   - call: returns the request for the list of the nodes.
    mutating func request(
        for nodes: [NodeName],
        among status: @autoclosure () throws(Failure) -> ClusterStatus,
        _ client: ControlClient,
        lacking lack: Sentence? = nil,
        ignoringTimeout: Bool = false,
        call: (String) -> APICall
    ) throws(Failure) {
        // The daemon would refuse a whole list because of one node that it does not know.
        let known = Set(nodes.count > 1 ? try status().nodes.map(\.name) : nodes)
        let listed = nodes.filter(known.contains).distinct
        var results: [Failure?] = []
        do throws(Failure) {
            if !listed.isEmpty {
                let list = listed.map { String($0.number) }.joined(separator: ",")
                let bytes = try client.request(call(list), lacking: lack ?? "not all nodes are \(participle)")
                let answer = try ControlClient.read(ListAnswer(parsing: bytes, isList: listed.count > 1))
                keptPools += answer.keptPools
                results = answer.errors.map { $0.map { Failure($0) } }
            }
        } catch {
            results = listed.map { _ in ignoringTimeout && error.exitCode == .timedOut ? nil : error }
        }
        for (node, failure) in zip(listed, results) {
            try note(node) { () throws(Failure) in if let failure { throw failure } }
        }
        for node in nodes where !known.contains(node) { fail(node, Failure(APIError.noNode(node.text))) }
    }

    /// Adds the nodes that the daemon has started before the named ones.
    mutating func add(earlier nodes: [NodeName]) { done = nodes + done }

    /// Replaces a node's success by a failure.
    mutating func fail(_ node: NodeName, _ failure: Failure) {
        done.removeAll { $0 == node }
        failures.append((node, failure))
    }

    /// Finds out what the started nodes have got, and what is out of date.
    mutating func compare(_ client: ControlClient, _ console: Console) throws(Failure) {
        news = ChangeNotes(try client.compare(.nodes), console)
    }

    /// Prints the successes, and throws the failures as one.
    func show(_ invocation: Invocation) throws(Failure) {
        let console = invocation.console
        if invocation.wantsJSON {
            try console.print(json)
        } else if !done.isEmpty, !console.isQuiet {
            console.note(successes(console.labels))
        }
        for note in notes { console.note(note) }
        for pool in keptPools { console.note(sentence: pool.text) }
        guard let first = failures.first?.failure else { return }
        if done.isEmpty, failures.allSatisfy({ $0.failure.text == first.text }) { throw first }
        let lines = failures.map { node, failure -> Sentence in
            // Put the node's name before the message, unless the message already contains it. Compare whole words, so
            // that a message about node-12 is not mistaken for one about node-1.
            let words = failure.message.plain.split { !$0.isLetter && !$0.isNumber && $0 != "-" }
            return words.contains(node.text[...]) ? failure.message : "\(node: node): \(failure.message)"
        }
        let code = done.isEmpty ? first.exitCode : .someOnly
        throw Failure(code, lines.joined(separator: "\n"), advice: first.advice)
    }

    private func successes(_ labels: NodeLabels) -> String {
        let changed = done.filter { !alreadyRunning.contains($0) }
        if changed.isEmpty { return "\(labels.list(done)) \(done.count == 1 ? "is" : "are") already running" }
        return "\(participle) \(labels.list(changed))\(news?.suffix(for: changed) ?? "")"
    }

    private var notes: [String] {
        guard let status else { return [] }
        guard let news else {
            let isBehind = status.unappliedConfiguration != nil || status.nodes.contains { !$0.skippedFiles.isEmpty }
            return isBehind
                ? ["your latest changes have not been applied to the nodes. To apply them: supervisor up --update"] : []
        }
        return news.newVariables(of: done + failures.map(\.node)) + news.keptFiles(of: done + failures.map(\.node))
            + news.unapplied(paused: status.pausedNodes)
    }

    private var json: JSONValue {
        let failed = failures.map { failure -> JSONValue in
            ["node": .node(failure.node), "message": .string(failure.failure.message.plain)]
        }
        let named = Set(done + failures.map(\.node))
        let updated = status?.nodes.filter { named.contains($0.name) }.flatMap(\.updated)
        var members: JSONObject = [
            "nodes": .nodes(done), "failed": .array(failed),
            "updated": .strings(Set(updated ?? []).sorted()),
            "unapplied_configuration": .optional(status?.unappliedConfiguration, JSONValue.string),
        ]
        if !keptPools.isEmpty { members["kept_pools"] = .array(keptPools.map(\.json)) }
        return .object(members)
    }
}
