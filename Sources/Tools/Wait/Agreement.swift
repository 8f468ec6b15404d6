import Basics
import CommandKit
import ControlAPI
import HuntModel
import HuntStories
import LiveValues
import Supervision
import Workload

/// Compares one round of reads, for `wait --converged`.
struct Agreement {
    /// A line for each node and key that stands in the way; empty if all nodes show the same.
    private(set) var differences: [String] = []
    let hasValues: Bool
    /// What to write in hunt.yaml if nodes answer reads with errors.
    fileprivate(set) var advice: String?

    /// - Parameter isOrdered: whether the order of the values counts.
    init(_ reads: [Call], _ writes: CheckerNeeds.Writes, isOrdered: Bool, labels: NodeLabels = NodeLabels()) {
        hasValues = reads.contains { $0.found != nil }
        differences = reads.filter { !$0.isAcknowledged && !$0.answer.isMissingKey }
            .map {
                "cannot read from \(labels.label(ofPeer: $0.node)): \($0.answer.sentence.text(with: labels))"
            }
        let byKey = Dictionary(grouping: reads.filter { $0.isAcknowledged || $0.answer.isMissingKey }, by: \.key)
        for (key, reads) in byKey.sorted(on: \.key) {
            let lines =
                writes == .add
                ? Self.compareSets(reads, isOrdered: isOrdered, labels) : Self.compareSingles(reads, labels)
            differences += lines.map { byKey.count > 1 ? "\(key): \($0)" : $0 }
        }
    }

    private static func compareSets(_ reads: [Call], isOrdered: Bool, _ labels: NodeLabels) -> [String] {
        let all = Set(reads.flatMap(\.answer.values))
        let lacks = reads.compactMap { read -> String? in
            let missing = all.subtracting(read.answer.values).sorted().map(shown)
            return missing.isEmpty ? nil : "\(labels.label(ofPeer: read.node)) lacks \(ReadableText.few(missing))"
        }
        guard lacks.isEmpty, isOrdered else { return lacks }
        return reads.filter { $0.answer.values != reads[0].answer.values }
            .map {
                "\(labels.label(ofPeer: $0.node)) has the same values, "
                    + "but in a different order than \(labels.label(ofPeer: reads[0].node))"
            }
    }

    private static func compareSingles(_ reads: [Call], _ labels: NodeLabels) -> [String] {
        let holding = { (read: Call) in "\(labels.label(ofPeer: read.node)) has \(shown(read.found ?? "nothing"))" }
        return reads.filter { $0.found != reads[0].found }.map { "\(holding($0)), but \(holding(reads[0]))" }
    }

    private static func shown(_ value: String) -> String { ReadableText.onOneLine(value.truncated(to: 20)) }
}

extension LiveCluster {
    /// Why equal reads may not mean equal data; nil if a redirect would have been noticed.
    var doubtAboutAgreement: String? {
        if plan.traits.usesClientProgram {
            return
                "all nodes returned the same values. "
                + "Their data may still differ if your client program, when told to read one node, "
                + "gets its answer from another node"
        }
        return plan.dialect.valueTraits.readsByCommand
            ? "all nodes returned the same values. Their data may still differ if the `read` command follows redirects "
                + "to other nodes, as `redis-cli -c` does"
            : nil
    }

    /// Reads the keys of hunt.yaml and some others at all ready nodes; returns nil if the deadline comes first.
    func agreement(in status: ClusterStatus, alsoOn others: [String], until deadline: Instant) throws(Failure)
        -> Agreement?
    {
        try plan.requireReads(toTell: "whether the nodes have converged")
        try reporting(client.follow(members: status.servers.map(\.name), roles: status.roles))
        let nodes = readers(in: status)
        let keys = (1...plan.keys).map(ClientRequest.key) + others
        let answers: [[Call]]? = try wait(until: deadline) { done in
            var byNode: [NodeName: [Call]] = [:]
            if nodes.isEmpty { done([]) }
            for node in nodes {
                client.readEverywhere(keys, among: [node], since: origin) {
                    byNode[node] = $0
                    if byNode.count == nodes.count { done(nodes.compactMap { byNode[$0] }) }
                }
            }
        }
        guard let answers else { return nil }
        for (node, reads) in zip(nodes, answers) {
            for read in reads { try requireTelling(read, askedAt: node) }
            if reads.count > 1, reads.last?.isAcknowledged == false { try learnMissingKey(at: node, until: deadline) }
        }
        var agreement = Agreement(
            answers.flatMap(\.self),
            plan.keep.needs.writes,
            isOrdered: plan.keep.name == "ordered",
            labels: NodeLabels(status)
        )
        let error = answers.joined().map(\.answer).first {
            !$0.blamesConnection && !$0.isAcknowledged && !$0.isMissingKey
        }
        let successes = answers.joined().filter { $0.found != nil }.map(\.answer)
        if plan.traits.isAdjustable, let line = error?.matchingLine("missing", unlike: successes) {
            agreement.advice =
                "Every node has to answer the `read` of hunt.yaml. "
                + "If this error only means that the value is missing, add `\(line)` to `read`"
        }
        return agreement
    }

    /// Finds out whether the program answers with an error for a key that nobody has written.
    private func learnMissingKey(at node: NodeName, until deadline: Instant) throws(Failure) {
        guard client.missingKeyAnswer == nil else { return }
        let key = ClientRequest.key(Story.maxValue + 1)
        let answer: NodeAnswer? = try wait(until: deadline) { client.ask(.read, key: key, at: node, done: $0) }
        if let answer, !answer.blamesConnection, !answer.isAcknowledged { client.missingKeyAnswer = answer }
    }
}
