import ControlAPI

extension Fault.Kind {
    package static let silence = Self(
        name: "silence",
        noun: "silent cut",
        isUsual: true,
        needs: [.links],
        targets: .group,
        amount: nil,
        weight: { _ in 1 },
        effect: .partition(silently: true),
        beginning: { cut.beginning($0) + ($0.traffic == .messages ? "" : ", and connection attempts hang") },
        ending: cut.ending
    )
}
