import ControlAPI
import Supervision

extension Fault.Kind {
    package static let kill = Self(
        name: "kill",
        noun: "kill",
        isUsual: true,
        needs: [],
        targets: .nodesOrAll,
        amount: nil,
        // In the field, crashes and partitions cause the most failures.
        weight: { _ in 2 },
        effect: .nodes(
            Fault.NodeEffect(
                process: .killed,
                evidence: .acceptance,
                begin: { fault, others in Set(fault.nodes).subtracting(others.dead).sorted().map { .kill($0) }
                },
                end: { _, _ in [] }
            )
        ),
        beginning: { kill in
            let (are, start) = kill.nodes.count == 1 ? ("is", "starts") : ("are", "start")
            return "\(kill.who) \(are) killed\(kill.moment), and \(start) again after \(kill.length)"
        },
        ending: { "\($0.names) \($0.nodes.count == 1 ? "starts" : "start") again" }
    )
}

extension APICall {
    /// Kills a node, which stays dead until the hunt starts it.
    package static func kill(_ node: NodeName) -> APICall {
        APICall(.kill, on: node) { $0.downtime = .seconds(Fault.secondsDead) }
    }
}
