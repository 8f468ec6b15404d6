extension Fault.Kind {
    /// Removes a node as `supervisor remove` does, while the story goes on.
    package static let leave = Self(
        name: "leave",
        noun: "leave",
        isUsual: false,
        needs: [.changingMembers, .nodes(3...Story.nodeCounts.upperBound)],
        targets: .node,
        amount: nil,
        weight: { _ in 4 },
        effect: .members(.leave),
        beginning: { "\($0.who) begins to leave" },
        ending: { "\($0.firstNode) has left" }
    )
}
