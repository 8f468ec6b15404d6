extension Fault.Kind {
    /// Keeps a message back, so that those on other links overtake it.
    package static let hold = Self(
        name: "hold",
        noun: "late message",
        isUsual: true,
        needs: [.links],
        targets: .message,
        amount: nil,
        weight: { _ in 1 },
        effect: .hold,
        beginning: { "\($0.subject) is \($0.length) late" },
        ending: { "\($0.subject) arrives" }
    )
}
