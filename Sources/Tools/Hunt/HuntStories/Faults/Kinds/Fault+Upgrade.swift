extension Fault.Kind {
    /// Moves a node from the old program to the present one, with its data. Only a rollout draws it.
    package static let upgrade = Self(
        name: "upgrade",
        noun: "upgrade",
        isUsual: false,
        needs: [.oldVersion],
        targets: .node,
        amount: nil,
        weight: { _ in 0 },
        effect: .nodes(.stop(comeback: .version(.new))),
        beginning: { "\($0.who) is stopped and upgraded; \($0.versions)" },
        ending: { "\($0.firstNode) starts with the new version" }
    )
}
