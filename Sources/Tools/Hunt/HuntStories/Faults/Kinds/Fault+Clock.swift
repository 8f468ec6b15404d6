import ControlAPI

extension Fault.Kind {
    package static let clock = Self(
        name: "clock",
        noun: "wrong clock",
        isUsual: true,
        needs: [.clocks],
        targets: .node,
        amount: Fault.Amount(unit: .seconds, range: -86_400...86_400, option: nil) { _, profile in
            [-3_600, -30, -2, 1, 4, 30].filter { .seconds($0) <= profile.maxClockLead }
        },
        weight: { _ in 1 },
        effect: .nodes(
            Fault.NodeEffect(
                process: .altered,
                evidence: .acceptance,
                begin: { fault, _ in [APICall(.clock, on: fault.node) { $0.clockOffsetSeconds = fault.amount }] },
                end: { fault, others in
                    [APICall(.clock, on: fault.node) { $0.clockOffsetSeconds = others.twin?.amount ?? 0 }]
                }
            )
        ),
        beginning: { "the clock of \($0.who) jumps \(abs($0.amount)) s \($0.amount < 0 ? "back" : "ahead")" },
        ending: { "the clock of \($0.names) is right again" }
    )
}
