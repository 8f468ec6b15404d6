import CommandKit
import ControlAPI
import Supervision

/// Changes the faults of a cluster without losing a change that somebody else makes at the same time.
struct FaultChange {
    private static let maxAttempts = 20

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
                case .keptApart:
                    throw Failure(.failed, error.message, advice: "Clear all faults with: supervisor heal")
                }
            }
            do throws(Failure) {
                return (status, try client.setFaults(faults))
            } catch {
                attempts += 1
                guard attempts < Self.maxAttempts, try client.status().mesh.faults.revision != faults.revision else {
                    throw error
                }
            }
        }
    }

    /// Ends every fault, and returns the status before that and the new faults of links.
    func healAll() throws(Failure) -> (before: ClusterStatus, faults: Faults) {
        let before = try client.status()
        return (before, try client.heal())
    }

    /// Returns what the new faults do not reach. The status names servers outside the cluster only once there is a fault.
    func limits(after before: ClusterStatus) throws(Failure) -> [Sentence] {
        guard before.wirePID != nil, before.mesh.faults.isEmpty else { return before.unreached }
        let after = try client.status()
        return after.unreached.isEmpty && !after.mesh.faults.nodes.contains(NodeName.client)
            ? before.limitsOfFaults : after.unreached
    }

    /// Prints the new faults as JSON, or the lines for people. Then warns of the traffic that they do not reach.
    func show(_ faults: Faults, _ lines: [String], unreached: [Sentence] = []) throws(Failure) {
        if invocation.wantsJSON { try invocation.console.print(faults.json) }
        for line in invocation.wantsJSON ? [] : lines { invocation.console.note(line) }
        for warning in unreached { invocation.console.note(sentence: "warning: \(warning)") }
    }
}

extension ClusterStatus {
    /// What a fault does not reach. Nodes without any link may talk in a way that the wire cannot see.
    var limitsOfFaults: [Sentence] {
        let isSilent = wirePID != nil && sample == nil && members.allSatisfy { $0.state == .ready && $0.peers == nil }
        guard isSilent, unreached.isEmpty, mesh.faults.isEmpty else { return unreached }
        return ["no TCP or UDP between the nodes has been seen so far; faults affect only TCP and UDP"]
    }
}
