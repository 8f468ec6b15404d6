import ControlAPI

extension Fault.Kind {
    package static let duplicate = Self(
        name: "duplicate",
        noun: "duplicating link",
        isUsual: true,
        needs: [.links, .datagrams],
        targets: .directionOrAll,
        amount: .share,
        weight: { _ in 1 },
        effect: .impair(.duplicate) { link, fault in link.duplication = max(link.duplication, fault.share) },
        beginning: { "\($0.amount) % of the \($0.datagrams) \($0.way) arrive twice" },
        ending: { $0.linksRecover }
    )
}
