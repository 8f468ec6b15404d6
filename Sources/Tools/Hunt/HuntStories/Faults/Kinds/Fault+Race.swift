import ControlAPI

extension Fault.Kind {
    /// Holds all messages of a type, and lets them through in the order of a ``Race``.
    package static let race = Self(
        name: "race",
        noun: "race",
        isUsual: true,
        needs: [.links, .nodes(Race.nodeCounts)],
        targets: .race,
        amount: nil,
        weight: { $0.hasContestedMessages ? 1 : 0 },
        effect: .race,
        beginning: { active in
            "all \(active.fault.race?.type.map { "\($0) " } ?? "")messages are held"
                + (active.nodes.isEmpty ? "" : ", and so is everything from \(active.who)")
        },
        ending: { _ in "any messages that are still held are released" }
    )
}
