import ControlAPI

extension Fault.Kind {
    /// Lets a node's writes and syncs fail. The node may exit or refuse writes from then on, so it is restarted in the end,
    /// as an operator would do. That also reveals a write which it has acknowledged and kept only in memory.
    package static let diskError = Self(
        name: "disk-error",
        noun: "failing disk",
        isUsual: false,
        needs: [.interceptedWrites],
        targets: .node,
        amount: nil,
        weight: { _ in 2 },
        effect: .nodes(
            Fault.NodeEffect(
                process: .untouched,
                evidence: .counter("failed"),
                endsInRestart: true,
                begin: { fault, _ in [APICall(.disk, on: fault.node, ["fail": true])] },
                end: { fault, others in [APICall(.disk, on: fault.node, ["fail": others.twin != nil])] }
            )
        ),
        beginning: {
            "the disk of \($0.who) fails writes and syncs for \($0.length)\($0.moment.isEmpty ? "" : ", from\($0.moment)"); "
                + "then the node is restarted"
        },
        ending: { "the disk of \($0.node) works again" }
    )
}
