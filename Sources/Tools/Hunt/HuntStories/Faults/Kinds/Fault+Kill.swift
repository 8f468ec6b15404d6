import ControlAPI

extension Fault.Kind {
    package static let kill = Self(
        name: "kill",
        noun: "kill",
        isUsual: true,
        needs: [],
        targets: .node,
        amount: nil,
        // In the field, crashes and partitions cause the most failures.
        weight: { _ in 2 },
        effect: .nodes(
            Fault.NodeEffect(
                process: .killed,
                evidence: .acceptance,
                begin: { fault, others in others.dead.contains(fault.nodes[0]) ? [] : [.kill(fault.node)] },
                end: { _, _ in [] }
            )
        ),
        beginning: { "\($0.who) is killed, and starts again after \($0.length)" },
        ending: { "\($0.names) starts again" }
    )
}

extension APICall {
    /// Kills a node, which stays dead until the hunt starts it.
    package static func kill(_ node: String) -> APICall { APICall(.kill, on: node, ["for": Fault.secondsDead]) }
}
