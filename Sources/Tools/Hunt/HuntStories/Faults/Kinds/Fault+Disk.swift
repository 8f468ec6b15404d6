import ControlAPI

extension Fault.Kind {
    package static let disk = Self(
        name: "disk",
        noun: "slow disk",
        isUsual: true,
        needs: [.interceptedSyncs],
        targets: .node,
        amount: .latency,
        weight: { _ in 1 },
        effect: .nodes(
            Fault.NodeEffect(
                process: .untouched,
                evidence: .counter("delayed"),
                begin: { fault, _ in [APICall(.disk, on: fault.node) { $0.delay = .milliseconds(fault.amount) }] },
                end: { fault, others in
                    [APICall(.disk, on: fault.node) { $0.delay = .milliseconds(others.twin?.amount ?? 0) }]
                }
            )
        ),
        beginning: { "the disk of \($0.who) takes \($0.amount) ms for each sync" },
        ending: { "the disk of \($0.names) is fast again" }
    )
}
