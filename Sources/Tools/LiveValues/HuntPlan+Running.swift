import ClusterFiles
import CommandKit
import ControlAPI
import Posix
import Workload

extension Failure {
    /// The same failure, with advice for a program that takes no transactions.
    package var advisingToDescribe: Failure {
        let example: Sentence = """
            If your program does not use transactions, tell the supervisor how to store and fetch a value.
            To do that, add `write` and `read` to hunt.yaml, such as:
              write: {http: "PUT /values/{value}"}
              read: {http: GET /values}
            """
        return advising((advice.map { $0 + "\n" } ?? "") + example)
    }
}

extension HuntPlan {
    /// Returns the plan of a running cluster; nil unless hunt.yaml or Maelstrom's protocol says how to write.
    package static func describing(_ status: ClusterStatus, in layout: Layout) throws(Failure) -> HuntPlan? {
        guard try exists(in: layout) || !status.takesTransactions else { return nil }
        do {
            let plan = try load(in: layout)
            return plan.cluster.runsOwnPrograms && (plan.traits.isDescribed || !status.takesTransactions) ? plan : nil
        } catch {
            // Nodes with pools need neither file, so a mistake in one must not stop their verbs.
            if status.hasPools { return nil }
            throw error
        }
    }

    package static func exists(in layout: Layout) throws(Failure) -> Bool {
        try reporting(FileInfo.ifExists(at: layout.path(of: "hunt.yaml"))) != nil
    }

    package static func load(in layout: Layout) throws(Failure) -> HuntPlan {
        let cluster = try layout.loadPlan()
        do {
            return try load(layout.path(of: "hunt.yaml"), for: cluster) ?? .usual(for: cluster)
        } catch {
            throw Failure(error)
        }
    }

    /// Whether a read shows what writes have done. The answers to Maelstrom's transactions are not split into values.
    package var showsWrites: Bool {
        traits.canRead && keep.needs.writes != .identify
            && (traits.isDescribed || cluster.maelstrom?.workload != .transactions)
    }

    /// - Parameter question: what the command wants to tell, such as "how values spread".
    package func requireReads(toTell question: String) throws(Failure) {
        if showsWrites { return }
        throw Failure(
            .failed,
            "cannot tell \(question), because the supervisor cannot read the nodes' data. "
                + "Your configuration selects the `\(keep.name)` test, and that test has no way to ask a node for its "
                + "stored values",
            advice: traits.isAdjustable
                ? "If the nodes store values, give hunt.yaml a `read`, and `keep: acknowledged`"
                : "To check by hand, send the same read request to each node, and compare the answers: "
                    + "supervisor send --node NODE REQUEST"
        )
    }
}
