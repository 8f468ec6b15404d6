import ControlAPI

extension Fault.Kind {
    /// Makes a node's writes and syncs fail. A correct node may then exit or refuse writes, so the hunt restarts it
    /// afterwards, as an operator would. If the node kept an acknowledged write only in memory, the restart loses it.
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
                begin: { fault, _ in [APICall(.disk, on: fault.node) { $0.failsDisk = true }] },
                end: { fault, others in [APICall(.disk, on: fault.node) { $0.failsDisk = others.twin != nil }] }
            )
        ),
        beginning: {
            let start: Sentence = $0.moment.isEmpty ? "" : ", from\($0.moment)"
            return "the disk of \($0.who) fails writes and syncs for \($0.length)\(start); then the node is restarted"
        },
        ending: { "the disk of \($0.firstNode) works again" }
    )
}
