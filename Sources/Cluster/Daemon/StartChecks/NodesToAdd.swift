import Basics
import ClusterConfig
import ClusterFiles
import ControlAPI

/// Selects the nodes for a request to add nodes.
struct NodesToAdd: Equatable, Sendable {
    /// Existing nodes, to be started if they are not running.
    var existing: [Int] = []
    /// The numbers of nodes to create.
    var new: [Int] = []
    /// Numbers that are skipped because a foreign file or folder has the node's name.
    var skipped: [Int] = []

    /// - Parameters:
    ///   - known: the numbers of the cluster's nodes.
    ///   - foreign: the numbers of foreign files and folders with a node's name.
    ///   - expected: nodes that an `up` without a number adds in any case.
    ///   - obstacles: why foreign folders cannot run as clones of the user's node-1.
    /// - Throws: if there are not enough node numbers, or if a foreign file or folder is in the way.
    init(
        _ amount: AddNodes.Amount,
        known: Set<Int>,
        foreign: Set<Int>,
        expected: Set<Int> = [],
        obstacles: [Int: String] = [:],
        plan: ClusterPlan,
        layout: Layout
    ) throws(APIError) {
        let total: Int
        switch amount {
        case .more(let count):
            new = nextFreeNumbers(count: count, taken: known.union(foreign))
            skipped = foreign.filter { number in new.contains { $0 > number } }.sorted()
            try checkNumbers(plan)
            return
        case .upTo(let wanted): total = wanted
        case .configured:
            total = plan.nodes
            new = Array(expected.subtracting(known))
            if let original = plan.original, known.isEmpty, !new.contains(original) { new.append(original) }
        }
        existing = known.sorted()
        new = (new + nextFreeNumbers(count: max(0, total - known.count - new.count), taken: known.union(new))).sorted()
        let taken = new.filter(foreign.contains).map { layout.nodePath(NodeName.name(of: $0)) }
        if !taken.isEmpty {
            let (exist, them) = taken.count == 1 ? ("exists", "it") : ("exist", "them")
            let isUsers = taken.allSatisfy { FolderOrigin(of: $0) == .user }
            let origin =
                isUsers
                ? "the supervisor did not make \(them)"
                : "this cluster has no record of \(them), as with a copy or a folder of an earlier cluster"
            let problem = "\(ReadableText.few(taken)) \(exist), but \(origin); move \(them) away"
            let advice = OriginalNode.advice(in: layout).map { ". \($0)" } ?? ""
            throw APIError(
                .conflict,
                problem + advice + Self.text(of: obstacles.filter { new.contains($0.key) }, layout)
            )
        }
        try checkNumbers(plan)
    }

    private static func text(of obstacles: [Int: String], _ layout: Layout) -> String {
        if obstacles.isEmpty { return "" }
        let all = obstacles.sorted(on: \.key).map { (name: NodeName.name(of: $0), reason: $1) }
        let paths = all.map { ReadableText.forShell(layout.nodePath($0.name)) }.joined(separator: " ")
        return all.map { "\n\($0.name) cannot run as a clone: \($0.reason)" }.joined()
            + "\nIf you need nothing in there, `up` makes new clones after: rm -r \(paths)"
    }

    private func checkNumbers(_ plan: ClusterPlan) throws(APIError) {
        if let last = new.last, last > plan.nodeNumbers.upperBound {
            throw APIError(
                .badRequest,
                "node-\(last) is out of range: node numbers go up to \(plan.nodeNumbers.upperBound) "
                    + "with base_port \(plan.basePort); ask for fewer nodes, or change base_port"
            )
        }
    }
}
