import ControlAPI

extension Fault.Kind {
    /// Kills a node, which returns with the folder of a new one. No hook tells the others.
    package static let wipe = Self(
        name: "wipe",
        noun: "wipe",
        isUsual: false,
        needs: [.changingMembers, .nodes(2...Story.nodeCounts.upperBound)],
        targets: .node,
        amount: nil,
        weight: { _ in 4 },
        effect: .nodes(
            Fault.NodeEffect(
                process: .killed,
                evidence: .acceptance,
                comeback: .empty,
                begin: { fault, others in others.dead.contains(fault.nodes[0]) ? [] : [.kill(fault.node)] },
                end: { fault, _ in [APICall(.stop, on: fault.node), APICall(.wipe, on: fault.node)] }
            )
        ),
        beginning: { "\($0.who) is killed, and returns with an empty folder" },
        ending: { "\($0.firstNode) starts again" }
    )
}
