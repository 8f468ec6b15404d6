import ClusterConfig
import ControlAPI
import Supervision

/// Says what nodes and hooks wait for.
extension Admission {
    /// Returns why a node that should start has no process yet; nil if neither `setup` nor an earlier role is the reason.
    package func reasonToWait(of node: Candidate) -> Sentence? {
        guard node.state == .starting, !node.hasProcess, !node.wanted.awaitsID else { return nil }
        if awaitsSetup(node) { return "waits for the hook `setup`" }
        let awaited = awaited(by: node)
        // The earliest role holds up the others.
        guard
            let role = awaited.min(by: { $0.wanted.prerequisites.count < $1.wanted.prerequisites.count })?.wanted
                .role
        else { return nil }
        let late = awaited.filter { $0.wanted.role?.name == role.name && !staysReady($0) }
        if late.isEmpty { return "waits for the hook `ready` of \(role.name)" }
        let halted = late.first { !$0.isWanted }
        if let halted { return "waits for \(role.name) (\(node: halted.wanted.name) \(halted.state.predicate))" }
        return "waits for \(role.name) (\(nodes: late.map(\.wanted.name)))"
    }

    /// Names a hook that has not run yet, because the running nodes may need it.
    var notesOnPendingHooks: [Sentence] {
        guard let first = nodes.first else { return [] }
        if first.wanted.hooks.commands[.setup] != nil, !isSetUp, hasMembers {
            return [
                "the hook `setup` has not run: it runs only in a new cluster, "
                    + "and this cluster was created before you added the hook"
            ]
        }
        let late = nodes.filter { $0.hasRun && !$0.isReadyOrDone && $0.membership != .member }
        let ofRole = late.first(where: awaitsHookOfRole)
        guard ofRole != nil || !late.isEmpty && !hasMembers && first.wanted.hooks.commands[.ready] != nil else {
            return []
        }
        let role = ofRole?.wanted.role?.name
        let names = late.filter { role == nil || $0.wanted.role?.name == role }.map(\.wanted.name)
        return [
            "the hook `ready`\(role.map { " of \($0)" } ?? "") has not run, because it waits for \(nodes: names). "
                + "If a node cannot get ready until the hook has run, move that node to another role, "
                + "and start that role later with `after`"
        ]
    }
}
