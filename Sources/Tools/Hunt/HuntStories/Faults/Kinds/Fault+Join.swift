import ControlAPI

extension Fault.Kind {
    /// Adds a node as `supervisor add` does, while the story goes on.
    package static let join = Self(
        name: "join",
        noun: "join",
        isUsual: false,
        needs: [.changingMembers],
        targets: .nobody,
        amount: nil,
        weight: { _ in 4 },
        effect: .members(.join),
        beginning: { "\($0.firstNode) begins to join" + ($0.version.map { ", with the \($0) version" } ?? "") },
        ending: { "\($0.firstNode) has joined" }
    )
}
