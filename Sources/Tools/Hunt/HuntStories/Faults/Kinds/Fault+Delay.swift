import ControlAPI

extension Fault.Kind {
    package static let delay = Self(
        name: "delay",
        noun: "delay",
        isUsual: true,
        needs: [.links],
        targets: .directionOrAll,
        amount: .latency,
        weight: { _ in 1 },
        effect: .impair(.delay) { link, fault in link.delayMilliseconds = max(link.delayMilliseconds, fault.amount) },
        beginning: { "messages \($0.way) take \($0.amount) ms" },
        ending: { $0.linksRecover }
    )
}
