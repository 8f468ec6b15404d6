extension Fault.Kind {
    package static let cut = Self(
        name: "cut",
        noun: "cut",
        isUsual: true,
        needs: [.links],
        targets: .group,
        amount: nil,
        // In the field, crashes and partitions cause the most failures.
        weight: { _ in 2 },
        effect: .partition(silently: false),
        beginning: { "\($0.who) \($0.nodes.count == 1 ? "is" : "are") cut off from the others for \($0.length)" },
        ending: { "\($0.names) can be reached again" }
    )
}
