extension Fault.Kind {
    /// Moves a node back to the old program, with its data. Only a rollout draws it.
    package static let downgrade = Self(
        name: "downgrade",
        noun: "downgrade",
        isUsual: false,
        needs: [.oldVersion],
        targets: .node,
        amount: nil,
        weight: { _ in 0 },
        effect: .nodes(.stop(comeback: .version(.old))),
        beginning: { "\($0.who) is stopped and downgraded; \($0.versions)" },
        ending: { "\($0.firstNode) starts with the old version" }
    )
}
