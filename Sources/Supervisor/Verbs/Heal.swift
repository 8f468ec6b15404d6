import ClusterClient
import ControlAPI

extension Verb {
    static let heal = Verb(
        name: "heal",
        summary: "clear faults",
        operands: "[NODE NODE]",
        operandCount: 0...2,
        details:
            "Without nodes, clears the partition and the faults of all links; with two nodes, those of their link.",
        examples: [("heal", "clear everything"), ("heal 1 3", "clear the faults between node-1 and node-3")],
        run: Heal.run
    )
}

enum Heal {
    @Sendable static func run(_ invocation: Invocation) throws(Failure) {
        let operands = invocation.arguments.operands
        if operands.count == 1 { throw .usage("heal takes two nodes, or none", of: invocation.verb) }
        let ends = try operands.isEmpty ? nil : LinkEnds(operands, of: invocation.verb)
        let change = try FaultChange(invocation)
        let (before, faults) = try change.make(between: ends) { faults, status throws(FaultError) in
            guard let ends else { return faults.heal() }
            for (one, other) in ends.pairs(in: status) { try faults.heal(one, other) }
        }
        let healed = ends.map { before.faultLines(between: $0) } ?? before.faultLines
        try change.show(faults, healed.isEmpty ? ["there were no faults"] : healed.map { "healed: \($0)" })
    }
}

/// Changes the faults of a cluster without losing a change that somebody else makes at the same time.
struct FaultChange {
    private static let mostAttempts = 20

    private let client: ControlClient
    private let invocation: Invocation

    init(_ invocation: Invocation) throws(Failure) {
        self.invocation = invocation
        client = try ControlClient(invocation)
    }

    /// Reads the faults, changes them, and returns when the new ones apply on all links.
    ///
    /// - Parameters:
    ///   - ends: the links concerned, whose nodes must exist; nil for all.
    ///   - change: called again if the faults have changed in the meantime.
    /// - Returns: the status before the change, and the new faults.
    func make(
        between ends: LinkEnds? = nil,
        _ change: (inout Faults, ClusterStatus) throws(FaultError) -> Void
    ) throws(Failure) -> (before: ClusterStatus, faults: Faults) {
        var attempts = 0
        while true {
            let status = try client.status()
            try ends?.check(in: status)
            var faults = status.mesh.faults
            do throws(FaultError) {
                try change(&faults, status)
            } catch {
                switch error {
                case .tooFewGroups, .emptyGroup, .inTwoGroups, .linkToItself:
                    throw .usage("\(error)", of: invocation.verb)
                case .keptApart: throw Failure(.failed, "\(error)", advice: "Clear all faults with: supervisor heal")
                }
            }
            do throws(Failure) {
                return (status, try client.setFaults(faults))
            } catch {
                attempts += 1
                guard attempts < Self.mostAttempts, try client.status().mesh.faults.revision != faults.revision else {
                    throw error
                }
            }
        }
    }

    /// Prints the new faults as JSON, or the lines for people.
    func show(_ faults: Faults, _ lines: [String]) throws(Failure) {
        if invocation.wantsJSON { return try invocation.console.print(faults.json) }
        for line in lines { invocation.console.note(line) }
    }
}
