import CommandKit
import ControlAPI

extension Verb {
    static let heal = Verb(
        name: "heal",
        summary: "remove the network faults that `partition` and `link` have set",
        operands: "[NODE NODE]",
        operandCount: 0...2,
        details: """
            Without arguments, removes the partition and the faults of all links. With two nodes, removes only the
            faults of the link between them.
            """,
        examples: [("heal", "remove all network faults"), ("heal 1 3", "remove the faults between node-1 and node-3")],
        run: Heal.run
    )
}

enum Heal {
    @Sendable static func run(_ invocation: Invocation) throws(Failure) {
        let operands = invocation.arguments.operands
        if operands.count == 1 { throw .usage("heal takes two nodes, or none", of: invocation.verb) }
        let ends = try operands.isEmpty ? nil : LinkEnds(invocation.expandingRoles(in: operands), of: invocation.verb)
        let change = try FaultChange(invocation)
        let (before, faults) = try change.make(between: ends) { faults, status throws(FaultError) in
            guard let ends else { return faults.heal() }
            for (one, other) in ends.pairs(in: status) { try faults.heal(one, other) }
        }
        let healed = ends.map { before.faultLines(between: $0) } ?? before.faultLines
        try change.show(faults, healed.isEmpty ? ["there were no faults"] : healed.map { "healed: \($0)" })
    }
}
